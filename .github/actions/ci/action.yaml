name: Run .ci/run
description: Runs one group of .ci/run with cached downloads, and uploads its logs.
inputs:
  group:
    description: The arguments of .ci/run
    required: true
runs:
  using: composite
  steps:
    - uses: mamba-org/setup-micromamba@v3
      with:
        micromamba-version: 2.9.0-0
        micromamba-binary-path: /usr/local/bin/micromamba
        init-shell: none
    # The end-to-end groups download nearly the same files, so they share one cache.
    # micromamba stores its archives in SCHEME/HOST/CHANNEL/PLATFORM, next to their much larger contents.
    - uses: actions/cache@v5
      with:
        key: ${{ inputs.group == 'checks' && 'checks' || 'e2e' }}-${{ hashFiles('.ci/run', 'deno.lock', 'tests/e2e/deno.lock') }}
        path: |
          ~/.npm
          ~/.cache/deno
          ~/.cache/pip
          ~/.cache/conda/*/*/*/*/*.conda
    - run: CONDA_PKGS_DIRS="$HOME/.cache/conda" CI_LOGS=/tmp/logs .ci/run $GROUP
      shell: bash
      env:
        GROUP: ${{ inputs.group }}
    - uses: actions/upload-artifact@v6
      if: always()
      with:
        name: logs-${{ inputs.group }}-${{ github.run_attempt }}
        path: /tmp/logs
        retention-days: 14
