# Publishes a release for a tag such as v1.2.3, and a pre-release for a tag such as v1.2.3-rc.1.
# The output of `make release` is signed with GitHub build provenance.
# To verify a file, run `gh attestation verify FILE --repo nodefence/nodefence`. For the image, use oci://IMAGE as FILE.
name: release
on:
  push:
    tags: ["v*"]
permissions: {}
jobs:
  # This includes make vulncheck.
  ci:
    permissions:
      contents: read
    uses: ./.github/workflows/ci.yaml
  test-release:
    permissions:
      contents: read
    uses: ./.github/workflows/job.yaml
    with: {command: make test-release}
  race:
    permissions:
      contents: read
    uses: ./.github/workflows/job.yaml
    with: {command: make nightly PART=race, cache: race}
  release:
    needs: [ci, test-release, race]
    runs-on: ubuntu-24.04
    permissions:
      contents: write # to create the release and upload its files
      packages: write # to push the image and the chart
      id-token: write # to sign as this workflow
      attestations: write # to store the attestations
    env:
      VERSION: ${{ github.ref_name }}
      IMAGE: ghcr.io/${{ github.repository }}
      CHARTS: oci://ghcr.io/${{ github.repository_owner }}/charts
      GH_TOKEN: ${{ github.token }}
    steps:
    - uses: actions/checkout@v5
      with:
        persist-credentials: false
    - uses: ./.github/actions/go
    - run: make --silent release-notes > notes.md
    - run: make release PUSHED_IMAGE="$IMAGE:$VERSION"
    - uses: actions/attest-build-provenance@v3
      with:
        subject-checksums: dist/SHA256SUMS
    - id: image
      run: |
        mkdir layout
        tar -xf "dist/nodefence_${VERSION}_image.tar" -C layout
        go install github.com/google/go-containerregistry/cmd/crane@v0.22.1
        echo "$GH_TOKEN" | crane auth login ghcr.io --username "$GITHUB_ACTOR" --password-stdin
        crane push layout "$IMAGE:$VERSION"
        digest=$(crane digest "$IMAGE:$VERSION")
        echo "digest=$digest" >> "$GITHUB_OUTPUT"
    - uses: actions/attest-build-provenance@v3
      with:
        subject-name: ${{ env.IMAGE }}
        subject-digest: ${{ steps.image.outputs.digest }}
        push-to-registry: true
    - name: Push the chart
      run: |
        go install helm.sh/helm/v4/cmd/helm@v4.3.0
        echo "$GH_TOKEN" | helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin
        helm push "dist/nodefence-${VERSION#v}.tgz" "$CHARTS"
    - name: Create the release
      env:
        PRERELEASE: ${{ contains(github.ref_name, '-') }}
      run: gh release create "$VERSION" dist/* --verify-tag --title "$VERSION" --notes-file notes.md --prerelease="$PRERELEASE"
