# Checks each environment, and runs the configuration's tests. It needs no secret.
name: check

on: [push, pull_request]

permissions:
  contents: read

jobs:
  check:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Install sluice
        env:
          # A variable of the repository: the URL of sluice-VERSION-linux-amd64.tar.gz, in the version of your nodes.
          SLUICE_ARCHIVE: ${{ vars.SLUICE_ARCHIVE }}
        run: |
          curl -fsSL -o "$RUNNER_TEMP/sluice.tar.gz" "${SLUICE_ARCHIVE:?set this variable in the repository}"
          tar -C "$RUNNER_TEMP" --strip-components=1 -xzf "$RUNNER_TEMP/sluice.tar.gz"
          echo "$RUNNER_TEMP/bin" >>"$GITHUB_PATH"
      - run: ./check
