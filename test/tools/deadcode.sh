#!/usr/bin/env bash
# Fails if the product has a function that only tests call. make lint runs it in the root of the checkout.
set -euo pipefail

readonly for_tests='^(internal/testkit|cluster/simnet|loadtest/sim|loadtest/limits/life)/|/(issuer|provider|journal|redis|conf)test/'
readonly for_tools='^node/admin/.* func: (Document|HandlerOf)$' # deadcode sees one module, and test/tools/ui calls these
readonly for_simulation='^limiter/driven\.go:' # loadtest/sim runs the limiter's unexported code through this file

deadcode=$(go tool -C test/tools -n deadcode)
dead=$("$deadcode" -tags not_for_release ./...)
if dead=$(grep -vE "^$|$for_tests|$for_tools|$for_simulation" <<<"$dead"); then
  printf 'Only tests call:\n%s\n' "$dead" >&2
  exit 1
fi
