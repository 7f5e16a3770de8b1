name: Checks
on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
permissions:
  contents: read
defaults:
  run:
    shell: bash # Sets pipefail.
jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      groups: ${{ steps.list.outputs.groups }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      # The test node has never run with cgroup v2, which GitHub's runners use, so only nightly.yaml runs it.
      - id: list
        run: .ci/run --list | jq -Rnr '"groups=\([inputs] - ["node"])"' >> "$GITHUB_OUTPUT"
  run:
    name: ${{ matrix.group }}
    needs: list
    strategy:
      fail-fast: false
      matrix:
        group: ${{ fromJSON(needs.list.outputs.groups) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    # .ci/run installs Debian packages.
    container:
      image: node:22-bookworm
      options: --init
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: ./.github/actions/ci
        with:
          group: ${{ matrix.group }}
  build:
    runs-on: ubuntu-24.04 # Has Docker, kind and kubectl.
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: denoland/setup-deno@v2
        with:
          deno-version: 2.9.6
      - uses: azure/setup-helm@v5
        with:
          version: v4.2.0
      - name: Build the chart, install.yaml and the SBOM
        run: |
          deno run -A tools/release/assets.ts "ghcr.io/${GITHUB_REPOSITORY,,}" dist/release
          deno run -A tools/release.ts > dist/release/sbom.json
      - name: Build the kubectl plugin
        run: |
          for platform in linux-amd64:x86_64-unknown-linux-gnu linux-arm64:aarch64-unknown-linux-gnu \
            darwin-amd64:x86_64-apple-darwin darwin-arm64:aarch64-apple-darwin; do
            # shellcheck disable=SC2046 # Each flag is a separate word.
            deno compile --target "${platform#*:}" --output dist/plugin/kubectl-edb \
              $(deno task -q plugin-flags) src/plugin/main.ts
            deno run -A tools/release/plugin.ts dist/plugin
            tar -czf "dist/release/kubectl-edb-${platform%:*}.tar.gz" -C dist/plugin \
              kubectl-edb kubectl_complete-edb LICENSE LICENSE.deno third_party
            rm -r dist/plugin
          done
      - run: kind create cluster --wait 5m
      - name: Follow the quickstart, which builds the image
        run: bash -exc "$(awk '/^## Clean up/ { exit } /^```/ { code = !code; next } code' docs/quickstart.md)"
      - name: Check that the application connects
        run: timeout 120 bash -c 'until kubectl logs deployment/orders-app | grep "Connected to"; do sleep 2; done'
      - name: Check that the compiled plugin works
        run: |
          tar -xzf dist/release/kubectl-edb-linux-amd64.tar.gz -C "$RUNNER_TEMP" kubectl-edb
          PATH="$RUNNER_TEMP:$PATH" kubectl edb status orders
      - name: Check that the plugin's image works on its official base images
        run: |
          docker build --target plugin --tag kubectl-edb .
          docker run --rm --read-only --network none kubectl-edb sh -c 'kubectl edb version && psql --version'
      - name: Clean up as the quickstart does
        timeout-minutes: 5
        run: bash -exc "$(sed '1,/^## Clean up/d' docs/quickstart.md | awk '/^```/ { code = !code; next } code')"
      - name: Show the state of the cluster
        if: failure()
        run: |
          kubectl get pods,events --all-namespaces
          kubectl -n externaldatabase-system logs --selector app=externaldatabase-operator --tail 200
      # release.yaml publishes these files.
      - uses: actions/upload-artifact@v6
        if: github.ref_type == 'tag'
        with:
          name: release
          path: dist/release
          overwrite: true # For a job that is run again.
