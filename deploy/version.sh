#!/bin/sh
# Prints the version of this source: its tag, or else a development version of the next release, such as
# v0.6.0-dev.20261227103000.g0123456. A build without make gets the same one from telemetry/buildinfo.go.
set -eu
cd "$(dirname "$0")/.."

dirty=$(git status --porcelain 2>/dev/null | head -n 1)
if [ -z "$dirty" ] && git describe --tags --exact-match --match 'v[0-9]*' 2>/dev/null; then
  exit
fi
next=$(sed -n 's/^const nextVersion = "\(.*\)"$/\1/p' telemetry/buildinfo.go)
commit=$(TZ=UTC git log -1 --abbrev=7 --date=format-local:%Y%m%d%H%M%S --format=.%cd.g%h 2>/dev/null || true)
echo "$next-dev$commit${dirty:+-dirty}"
