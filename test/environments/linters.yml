# The linters of make lint-scripts. Debian has no Ruff.
channels: [conda-forge]
dependencies:
  - ruff=0.16.9
  - shellcheck=0.11.0
