#!/usr/bin/env bash
# Runs ShellCheck and Ruff on .ci/run and on the scripts that 0.8.0 did not have, also if they are not committed yet.
# make lint runs it in the root of the checkout.
set -euo pipefail

readonly release=7d16e93

PATH=$PWD/bin/env/linters/bin:$PATH
for linter in shellcheck ruff; do
  if ! type -P "$linter" >/dev/null; then
    echo "make lint-scripts needs $linter: install it, or install micromamba and run make env-linters." >&2
    exit 1
  fi
done
if ! git cat-file -e "$release^{commit}" 2>/dev/null; then
  echo "make lint-scripts needs the history of git, back to $release: run git fetch --unshallow." >&2
  exit 1
fi

shell=(.ci/run) python=()
while IFS= read -r -d '' file; do
  [[ -f $file ]] || continue
  IFS= read -r -n 100 first <"$file" || true
  if [[ $file == *.py || $first == '#!'*python* ]]; then
    python+=("$file")
  elif [[ $file == *.sh || $first =~ ^#!.*[/\ ](ba|da)?sh( |$) ]]; then
    shell+=("$file")
  fi
done < <(git diff -z --name-only --diff-filter=A "$release" && git ls-files -z --others --exclude-standard)

failed=0
shellcheck "${shell[@]}" || failed=1
if ((${#python[@]} > 0)); then
  ruff check --isolated --no-cache --quiet "${python[@]}" || failed=1
fi
echo "Checked ${#shell[@]} shell scripts and ${#python[@]} Python scripts."
exit "$failed"
