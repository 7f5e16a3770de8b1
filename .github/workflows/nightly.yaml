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
