name: CI

on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:

permissions:
  contents: read

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        phase: [test, lint, unit, timed, e2e]
    name: ${{ matrix.phase }}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container:
      image: golang:1.27-bookworm
      options: --privileged # the tests make namespaces and mount file systems
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the upgrade tests build released versions
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v3 # .ci/run installs FastAPI and two linters with it
        with:
          init-shell: none
      - run: git config --global --add safe.directory "$PWD"
      - run: .ci/run "$PHASE"
        env:
          PHASE: ${{ matrix.phase }}
      - if: matrix.phase == 'lint'
        run: make vuln

  site:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: read
      pages: read
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - if: vars.PUBLISH_SITE == 'true' && github.event_name == 'push'
        id: pages
        uses: actions/configure-pages@v6
      - run: make site
        env:
          SITE_BASE: ${{ steps.pages.outputs.base_path }}
          SITE_SOURCE: ${{ github.server_url }}/${{ github.repository }}/blob/${{ github.sha }}
      - uses: actions/upload-pages-artifact@v5
        with:
          path: out/site

  publish-site:
    if: vars.PUBLISH_SITE == 'true' && github.event_name == 'push' && github.ref == 'refs/heads/main'
    needs: [test, site]
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    concurrency: pages
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deploy.outputs.page_url }}
    steps:
      - id: deploy
        uses: actions/deploy-pages@v5

  release:
    if: startsWith(github.ref, 'refs/tags/v')
    needs: test # each of its phases
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27" # its newest patch; go.mod names only the oldest Go that can build sluice
          check-latest: true
          cache: false
      - run: make vuln # again, because it checks the standard library of the Go that runs it
      - name: Build, and sign if the repository has the secret RELEASE_KEY
        env:
          RELEASE_KEY: ${{ secrets.RELEASE_KEY }}
        run: |
          key=
          if [ -n "$RELEASE_KEY" ]; then
            key=$(mktemp)
            printf '%s\n' "$RELEASE_KEY" >"$key"
          fi
          unset RELEASE_KEY
          make dist VERSION="$GITHUB_REF_NAME" SIGN_KEY="$key"
      - name: Draft the release
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes 'See CHANGELOG.md.' out/dist/*
