#!/usr/bin/env bash
# Checks the Helm chart, and writes deploy/kubernetes/sluice.yaml from it. make chart runs it in the root of the
# checkout. It builds Helm in bin/, which takes many minutes, unless HELM names the program.
#
#   deploy/chart.sh           check the chart and write the manifest
#   deploy/chart.sh current   only fail if the chart has changed since the manifest was written
set -euo pipefail
readonly chart=deploy/helm/sluice manifest=deploy/kubernetes/sluice.yaml values=deploy/kubernetes/values.yaml

# The manifest names the state of the chart from which it was made.
state=$(printf '%s\0' "$chart"/*.yaml "$chart"/templates/* | LC_ALL=C sort -z | xargs -0 cat | cat - "$values" |
  sha256sum | cut -c1-16)

if [[ ${1:-} == current ]]; then
  grep -qF "(chart $state" "$manifest" && exit
  echo "The Helm chart has changed since $manifest was made: run make chart." >&2
  exit 1
fi

helm=${HELM:-bin/helm}
if [[ -z ${HELM:-} && ! -x $helm ]]; then
  GOBIN=$PWD/bin "${GO:-go}" install helm.sh/helm/v4/cmd/helm@v4.3.2
fi
"${GO:-go}" build -C deploy/helm/check -o "$PWD/bin/check-objects" .
for tried in "$chart/values.yaml" deploy/helm/check/everything.yaml; do
  "$helm" lint --strict "$chart" --values "$tried"
  "$helm" template sluice "$chart" --values "$tried" | bin/check-objects
done
{
  sed "/^---/,\$d; s/(chart [0-9a-f]*/(chart $state/" "$manifest"
  "$helm" template sluice "$chart" --values "$values"
} >"$manifest.new"
bin/check-objects -over deploy/helm/check/released.yaml <"$manifest.new"
mv "$manifest.new" "$manifest"
