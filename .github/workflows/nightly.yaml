name: Nightly

on:
  schedule:
    - cron: "0 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    outputs:
      suites: ${{ steps.list.outputs.suites }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27" # make vuln checks the Go that releases are built with
          check-latest: true
          cache: false
      - id: list
        run: |
          suites=$(go tool -C test/tools long -matrix)
          echo "suites=$suites" >>"$GITHUB_OUTPUT"
      - run: make vuln

  suite:
    needs: list
    if: ${{ !cancelled() && needs.list.outputs.suites != '' }} # also if make vuln has failed
    strategy:
      fail-fast: false
      matrix:
        suite: ${{ fromJSON(needs.list.outputs.suites) }}
    name: ${{ matrix.suite }}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container:
      image: golang:1.27-bookworm
      # The tests make namespaces and mount file systems, and a crowd needs many descriptors.
      options: --privileged --ulimit nofile=65536:65536
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # tests build released versions
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: git config --global --add safe.directory "$PWD"
      - run: .ci/run prepare
      - run: make long SUITE="$SUITE"
        env:
          SUITE: ${{ matrix.suite }}
