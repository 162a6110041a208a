# CONTRIBUTING.md says which command each kind of update needs.
version: 2
updates:
  - package-ecosystem: gomod
    # test and test/tools depend on the root module, so one pull request must update them together.
    directories: [/, /test, /test/tools, /deploy/lego-dns]
    schedule:
      interval: weekly
    groups:
      firewall: # these change which requests are blocked, so they get their own review
        patterns: [github.com/corazawaf/*, github.com/tidwall/gjson]
      modules:
        patterns: ["*"]
        exclude-patterns: [github.com/corazawaf/*, github.com/tidwall/gjson]
    ignore:
      - dependency-name: modernc.org/libc # it must have the version that modernc.org/sqlite requires

  - package-ecosystem: npm
    directories: [/node/admin/ui, /test/tools/site]
    schedule:
      interval: weekly
    groups:
      npm:
        update-types: [minor, patch]

  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: weekly
    groups:
      actions:
        patterns: ["*"]
