#!/usr/bin/env bash
# Runs ShellCheck and Ruff on all scripts but those listed here, also if they are not committed yet.
# make lint runs it in the root of the checkout.
set -euo pipefail

# These scripts do not pass. Most of the Python ones are services for tests and examples, in their frameworks' own style.
readonly unchecked=(
  examples/cluster/up
  examples/fastapi/app/context.py
  examples/firewall/try
  examples/own-login/main.py
  examples/production/prepare
  loadtest/faults/replica.py
  loadtest/faults/run.sh
  loadtest/run.sh
  test/generated/handlers/testdata/on_{django,fastapi,flask}.py
  test/testdata/{described,leaky,mcp/guide,models}.py
  test/testdata/packages/systemd
  test/testdata/released/make.sh
)

PATH=$PWD/bin/env/linters/bin:$PATH
for linter in shellcheck ruff; do
  if ! type -P "$linter" >/dev/null; then
    echo "make lint-scripts needs $linter: install it, or install micromamba and run make env-linters." >&2
    exit 1
  fi
done

shell=() python=()
while IFS= read -r -d '' file; do
  [[ -f $file ]] || continue
  IFS= read -r -n 100 first <"$file" || true
  if [[ $file == *.py || $first == '#!'*python* ]]; then
    python+=("$file")
  elif [[ $file == *.sh || $first =~ ^#!.*[/\ ](ba|da)?sh( |$) ]]; then
    shell+=("$file")
  fi
done < <(git ls-files -z --cached --others --exclude-standard -- "${unchecked[@]/#/:!}")

failed=0
shellcheck "${shell[@]}" || failed=1
if ((${#python[@]} > 0)); then
  ruff check --isolated --no-cache --quiet "${python[@]}" || failed=1
fi
echo "Checked ${#shell[@]} shell scripts and ${#python[@]} Python scripts."
exit "$failed"
