name: Nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  long:
    runs-on: ubuntu-24.04
    timeout-minutes: 330
    # The same container as in checks.yaml.
    container:
      image: node:22-bookworm
      options: --privileged --init --cgroupns=host
      volumes: [/tmp]
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: ./.github/actions/ci
        with:
          group: long
