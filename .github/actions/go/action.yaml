name: Install Go
description: Installs the Go version that the Dockerfile names.
runs:
  using: composite
  steps:
  - id: go
    run: |
      version=$(make --silent go-version)
      echo "version=$version" >> "$GITHUB_OUTPUT"
    shell: bash
  - uses: actions/setup-go@v6
    with:
      go-version: ${{ steps.go.outputs.version }}
      cache: false # so that no output of another run ends up in a release
