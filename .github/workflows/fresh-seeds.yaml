# Searches for unknown faults with new seeds. It is separate from the workflow nightly, because a failure here does not imply
# a regression. See docs/development/testing.md.
name: fresh-seeds
on:
  schedule: [{cron: "17 4 * * *"}]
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
