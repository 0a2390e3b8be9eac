# Checks every push to a branch and every pull request. The workflow release calls it for a tag.
name: ci
on:
  push:
    branches: ["**"]
  pull_request:
  workflow_call:
permissions:
  contents: read
concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}
jobs:
  lint:
    uses: ./.github/workflows/job.yaml
    with: {command: .ci/run lint, cache: lint}
  unit:
    uses: ./.github/workflows/job.yaml
    with: {command: .ci/run unit, cache: unit}
  oldest-go:
    uses: ./.github/workflows/job.yaml
    with: {command: "GOTOOLCHAIN=go$(go list -m -f '{{.GoVersion}}') .ci/run unit"}
  integration:
    uses: ./.github/workflows/job.yaml
    with: {command: .ci/run integration, cache: integration}
  compile-macos:
    uses: ./.github/workflows/job.yaml
    with: {command: make compile-macos}
  vulncheck:
    uses: ./.github/workflows/job.yaml
    with: {command: make vulncheck}
