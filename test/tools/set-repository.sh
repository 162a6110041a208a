#!/bin/bash
# Moves the project to the address of its repository: the path of the Go modules, all imports, and every place that
# names the repository.
#
#   test/tools/set-repository.sh github.com/OWNER/sluice
#
# The type of errors (docs.sluice.example) and the Kubernetes group (sluice.dev) stay: clients compare them.
set -euo pipefail
cd "$(dirname "$0")/../.."

new=${1:-}
if [[ ! $new =~ ^[a-z0-9-]+(\.[a-z0-9-]+)+(/[A-Za-z0-9_][A-Za-z0-9._-]*)+$ ]]; then
  echo "usage: $0 HOST/OWNER/NAME, such as github.com/example/sluice" >&2
  exit 2
fi
module=$(sed -n 's/^module //p' go.mod)
address=$(sed -n 's|^  url: https://||p' test/external/conformance/report.yaml)
folders=$(git ls-files '*.go' | cut -d/ -f1 | sort -u | paste -sd'|')

git grep -lzF "$address" | xargs -0 perl -pi -e "s#\Q$address\E#$new#g"
git ls-files -z '*.go' | xargs -0 perl -pi -e "s#\"\Q$module\E/(?=($folders)[/.\"])#\"$new/#g"
perl -pi -e "s#\"\Q$module\E/#\"$new/#g" internal/archtest/*_test.go
git ls-files -z '*go.mod' | xargs -0 perl -pi -e "s#^(module |replace |require |\\t)\Q$module\E(?=[/\\s])#\$1$new#"
git ls-files -z '*.go' | xargs -0 gofmt -w

echo "The module is $new now. Run make pgo, because the profile has the old names of functions."
