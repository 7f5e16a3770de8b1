name: Release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
jobs:
  checks:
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
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: denoland/setup-deno@v2
        with:
          deno-version: 2.9.6
      # This comes first, because any other Deno command could add the missing hashes.
      - name: Check that the lock file pins JSR
        run: deno run --no-prompt --no-config --allow-read tools/release/lock.ts pinned
      - uses: azure/setup-helm@v4
        with:
          version: v4.2.0
      - uses: docker/setup-buildx-action@v3
      - uses: sigstore/cosign-installer@v3
      - name: Name the image after the repository
        run: echo "IMAGE=ghcr.io/${GITHUB_REPOSITORY,,}" >> "$GITHUB_ENV"
      - name: Build the chart, install.yaml and the SBOM
        run: |
          deno run -A --frozen tools/release/assets.ts "$IMAGE" "$GITHUB_REF_NAME" dist/release
          deno run -A --frozen tools/release.ts > dist/release/sbom.json
      - name: Build the kubectl plugin
        run: |
          for platform in linux-amd64:x86_64-unknown-linux-gnu linux-arm64:aarch64-unknown-linux-gnu \
            darwin-amd64:x86_64-apple-darwin darwin-arm64:aarch64-apple-darwin; do
            deno compile --target "${platform#*:}" --output dist/plugin/kubectl-edb --no-config --no-check --no-prompt \
              --allow-run=kubectl,psql,mysql,mariadb --allow-write=/tmp --allow-env='PG*,LD_*,DYLD_*' --ignore-env \
              src/plugin/main.ts
            deno run -A --frozen tools/release/plugin.ts dist/plugin
            tar -czf "dist/release/kubectl-edb-${platform%:*}.tar.gz" -C dist/plugin \
              kubectl-edb kubectl_complete-edb LICENSE LICENSE.deno third_party
            rm -r dist/plugin
          done
      - name: Log in to the registry
        env:
          TOKEN: ${{ github.token }}
        run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$TOKEN"
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$TOKEN"
      # Each signature names the digest that was pushed, because a tag can move.
      - name: Publish and sign the image
        run: |
          docker buildx build --push --platform linux/amd64,linux/arm64 --tag "$IMAGE:${GITHUB_REF_NAME#v}" \
            --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" \
            --metadata-file "$RUNNER_TEMP/image.json" .
          cosign sign --yes "$IMAGE@$(jq -r '."containerimage.digest"' "$RUNNER_TEMP/image.json")"
      - name: Publish and sign the chart
        shell: bash # Sets pipefail.
        run: |
          helm push dist/release/*.tgz "oci://$IMAGE/charts" 2>&1 | tee "$RUNNER_TEMP/chart.txt"
          cosign sign --yes "$IMAGE/charts/externaldatabase-operator@$(sed -n 's/^Digest: //p' "$RUNNER_TEMP/chart.txt")"
      - name: Publish the release
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh release create "$GITHUB_REF_NAME" --verify-tag --generate-notes dist/release/*
