name: Release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
defaults:
  run:
    shell: bash # Sets pipefail.
jobs:
  preflight:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: denoland/setup-deno@v2
        with:
          deno-version: 2.9.6
      - name: Check that the tag names the version in deno.json
        run: diff <(echo "$GITHUB_REF_NAME") <(jq -r '"v" + .version' deno.json)
      # This is the first Deno command, because another could add the missing hashes.
      - name: Check that the lock file pins JSR
        run: deno run --no-prompt --no-config --allow-read tools/release/lock.ts pinned
      - name: Check that all versions agree, and that the lock file is complete
        run: deno run -A --frozen tools/release.ts > /dev/null
  checks:
    needs: preflight
    uses: ./.github/workflows/checks.yaml
  publish:
    needs: checks
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
      packages: write
      id-token: write # For keyless signatures.
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v7
        with:
          name: release
          path: dist/release
      - uses: azure/setup-helm@v5
        with:
          version: v4.2.0
      - uses: docker/setup-buildx-action@v4
      - uses: sigstore/cosign-installer@v4.1.2
      - name: Name the image after the repository
        run: echo "IMAGE=ghcr.io/${GITHUB_REPOSITORY,,}" >> "$GITHUB_ENV"
      - name: Log in to the registry
        env:
          TOKEN: ${{ github.token }}
        run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$TOKEN"
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$TOKEN"
      # Each signature names the digest that was pushed, because a tag can move.
      - name: Publish and sign the images of the operator and the plugin
        run: |
          publish() {
            docker buildx build --push --platform linux/amd64,linux/arm64 --tag "$1:${GITHUB_REF_NAME#v}" \
              --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" \
              --label "org.opencontainers.image.url=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" \
              --metadata-file "$RUNNER_TEMP/image.json" "${@:2}" .
            cosign sign --yes "$1@$(jq -r '."containerimage.digest"' "$RUNNER_TEMP/image.json")"
          }
          publish "$IMAGE"
          publish "$IMAGE/kubectl-edb" --target plugin
      - name: Publish and sign the chart
        run: |
          helm push dist/release/*.tgz "oci://$IMAGE/charts" 2>&1 | tee "$RUNNER_TEMP/chart.txt"
          cosign sign --yes "$IMAGE/charts/externaldatabase-operator@$(sed -n 's/^Digest: //p' "$RUNNER_TEMP/chart.txt")"
      - name: Publish the release
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          gh release create "$GITHUB_REF_NAME" dist/release/* --verify-tag \
            --notes "See the [changelog]($GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/CHANGELOG.md)."
