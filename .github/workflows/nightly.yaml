name: Nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  long:
    name: ${{ matrix.part }}
    # Together, the parts of tests/long/run can take longer than GitHub allows for one job.
    strategy:
      fail-fast: false
      matrix:
        part: [unit, bugs, simulation, e2e, workload, node, old_kubernetes, old_mysql, new_mysql]
    runs-on: ubuntu-24.04
    timeout-minutes: 330
    # .ci/run installs Debian packages, and the test node creates namespaces, mounts and cgroups.
    container:
      image: node:22-bookworm
      options: --privileged --init --cgroupns=host
      # The test node's overlay mounts cannot be stored on the container's own overlay.
      volumes: [/tmp]
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: ./.github/actions/ci
        with:
          group: long ${{ matrix.part }}
  macos:
    runs-on: macos-15
    timeout-minutes: 45
    defaults:
      run:
        shell: zsh -f -e {0}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: npx --yes deno@2.9.6 task test
      - name: Move a database in the demo
        if: ${{ !cancelled() }}
        run: |
          brew install postgresql@17
          demo() { npx --yes deno@2.9.6 task -q demo "$@"; }
          demo &
          for _ in {1..120}; do demo kubectl apply -f examples/database.yaml && break; sleep 5; done
          demo kubectl wait --for=condition=Ready edb/my-database --timeout=120s
          demo psql my-database "CREATE TABLE t AS SELECT 100000 + n AS n, repeat('x', 19) FROM generate_series(1, 100000) n"
          demo edb move my-database --yes
          demo psql my-database "SELECT count(*) FROM t" | grep -x 100000
