name: Install Go
description: Installs the Go version that the Dockerfile names.
runs:
  using: composite
  steps:
  - id: go
    # This repeats `make go-version`, because Windows may lack make.
    run: |
      version=$(sed -nE 's|^FROM .*/golang:([0-9.]+)-.*|\1|p' Dockerfile | grep .)
      echo "version=$version" >> "$GITHUB_OUTPUT"
    shell: bash
  - uses: actions/setup-go@v6
    with:
      go-version: ${{ steps.go.outputs.version }}
      cache: false # so that no output of another run ends up in a release
