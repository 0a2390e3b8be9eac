name: Cache the builds
description: Restores and saves the Go modules, Go's build cache and the Kubernetes binaries, in a golang container.
inputs:
  name:
    description: Jobs that compile the same packages with the same flags share a name.
    required: true
runs:
  using: composite
  steps:
  - uses: actions/cache@v5
    with:
      path: |
        /go/pkg/mod
        ~/.cache/go-build
        ~/.cache/nodefence/controlplane
      # The dependencies take most of the build time. The Dockerfile names the Go version.
      key: ${{ inputs.name }}-${{ hashFiles('**/go.sum', 'test/controlplane/goflags', 'Dockerfile') }}
      restore-keys: ${{ inputs.name }}-
  # Go cannot tell that a third-party program has changed, or that a test draws a new seed.
  - run: go clean -testcache
    shell: bash
