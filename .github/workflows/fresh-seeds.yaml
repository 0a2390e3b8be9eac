# Searches for unknown faults with new seeds. It runs only on request, because it is expected to fail, and a failure does not
# imply a regression. See docs/development/testing.md.
name: fresh-seeds
on:
  workflow_dispatch:
permissions: {}
jobs:
  search:
    runs-on: ubuntu-24.04
    permissions:
      contents: read
    steps:
    - uses: actions/checkout@v5
      with:
        persist-credentials: false
    - uses: ./.github/actions/go
    - run: make nightly PART=fresh
