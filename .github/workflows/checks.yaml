name: Checks
on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
permissions:
  contents: read
jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      groups: ${{ steps.list.outputs.groups }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - id: list
        shell: bash
        run: .ci/run --list | jq -Rnr '"groups=\([inputs])"' >> "$GITHUB_OUTPUT"
  run:
    name: ${{ matrix.group }}
    needs: list
    strategy:
      fail-fast: false
      matrix:
        group: ${{ fromJSON(needs.list.outputs.groups) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    # .ci/run installs Debian packages, and the test node creates namespaces, mounts and cgroups.
    container:
      image: node:22-bookworm
      options: --privileged --init --cgroupns=host
      # The test node's overlay mounts cannot be stored on the container's own overlay.
      volumes: [/tmp]
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: ./.github/actions/ci
        with:
          group: ${{ matrix.group }}
