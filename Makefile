# Tasks for the development of sluice. `make` lists the main ones, and `make help-all` all of them.
SHELL := /bin/bash
.SHELLFLAGS := -eu -o pipefail -c
.DEFAULT_GOAL := help
.DELETE_ON_ERROR:

GO      ?= go
BIN     := bin
VERSION ?= $(shell deploy/version.sh)
LDFLAGS := -s -w -X main.version=$(VERSION)
REPOSITORY := git.example/sluice
PREFIX  ?= /usr/local
DIST    := out/dist
MODULES := node/admin/ui/node_modules/.package-lock.json
K6      := $(BIN)/k6
FUZZTIME ?= 20s
DEMO_FLAGS ?=
UPGRADES ?= 50
SEEDS ?= 2000
SECONDS ?= 600
SEED ?= $(shell date +%s)000000
TENANTS ?= 40
TAIL ?= 1m
PARTITION ?= available
DECISIONS ?= 10000000

# The long generated runs. Each is also a target.
SUITES := sim lives ledger failovers access differ released crowd bystander mcp growth
TIMED_SUITES := access differ released

# group TITLE,TARGETS: a command that prints these targets with the texts after their ##.
group = printf '\n%s\n' '$(1)'; for target in $(2); do \
  printf '  %-18s %s\n' $$target "$$(sed -n "s/^$$target:.*\#\# //p" $(MAKEFILE_LIST))"; done

.PHONY: help
help: ## List the main targets.
	@echo 'sluice: make TARGET'
	@$(call group,Build and try,build demo install)
	@$(call group,Test,test test-all check lint long nightly)
	@$(call group,Write generated files,generate ui chart)
	@$(call group,More,help-all)

.PHONY: help-all
help-all: help ## List the other targets, too.
	@$(call group,Parts of make test-all,unit integration slowest)
	@$(call group,Suites of make long,$(SUITES))
	@$(call group,Faults and upgrades,drills drills-long storm upgrade-test systemd-test soak fuzz)
	@$(call group,Tests with other programs,conformance conformance-drills login-providers k6-test)
	@$(call group,Measure,bench bench-waf compare overhead limits loadtest logs-size pgo)
	@$(call group,Manual and admin UI,site site-preview screenshots)
	@$(call group,Maintain and release,fmt tidy vuln dist clean help)

.PHONY: build
build: ## Build bin/sluice (static, with the recorded profile).
	$(RELEASE) -o $(BIN)/sluice ./cmd/sluice

RELEASE = CGO_ENABLED=0 GOFLAGS= $(GO) build -trimpath -ldflags '$(LDFLAGS)'

$(BIN)/sluice:
	$(MAKE) build

.PHONY: install
install: $(BIN)/sluice ## Install it with manual pages, completions and a systemd unit in DESTDIR and PREFIX (/usr/local).
	@grep -qa $$'^build\t-pgo=' $(BIN)/sluice || { echo '$(BIN)/sluice was built without the profile: run make build.' >&2; exit 1; }
	PREFIX='$(PREFIX)' DESTDIR='$(DESTDIR)' deploy/install.sh $(BIN)/sluice

.PHONY: dist
dist: dist-amd64 dist-arm64 ## Build packages, archives, OCI images, bills of materials and licences in out/dist. SIGN_KEY=FILE signs their checksums.
	rm -f $(DIST)/SHA256SUMS.sig
	cd $(DIST) && sha256sum sluice-* >SHA256SUMS
	$(if $(SIGN_KEY),ssh-keygen -Y sign -n sluice-release -f $(SIGN_KEY) $(DIST)/SHA256SUMS)

# The times of all files are that of the commit, so that the same commit gives the same files.
dist-%: export SOURCE_DATE_EPOCH = $(shell git log -1 --format=%ct)
dist-%: build $(MODULES)
	$(GO) build -C test/tools -o $(CURDIR)/$(BIN)/dist ./dist
	rm -rf $(DIST)/$* $(DIST)/*-$*.*
	GOARCH=$* $(RELEASE) -o $(DIST)/$*/sluice ./cmd/sluice
	PREFIX=/usr DESTDIR=$(DIST)/$*/package deploy/install.sh $(DIST)/$*/sluice $(BIN)/sluice
	PREFIX=/usr/local DESTDIR=$(DIST)/$*/archive deploy/install.sh $(DIST)/$*/sluice $(BIN)/sluice
	name=$(DIST)/sluice-$(VERSION)-linux-$*; pack="$(BIN)/dist -version $(VERSION) -arch $* -time $$SOURCE_DATE_EPOCH"; \
	  $$pack $(DIST)/$*/package $$name.deb $$name.rpm $$name.oci.tar $$name.cdx.json $$name.licenses.txt; \
	  $$pack $(DIST)/$*/archive/usr/local $$name.tar.gz
	rm -r $(DIST)/$*

HELM ?= $(BIN)/helm
$(BIN)/helm:
	GOBIN=$(CURDIR)/$(BIN) $(GO) install helm.sh/helm/v4/cmd/helm@v4.3.2

CHART := deploy/helm/sluice
MANIFEST := deploy/kubernetes/sluice.yaml
MANIFEST_VALUES := deploy/kubernetes/values.yaml
# The manifest names the state of the chart from which it was made.
CHART_STATE = $$(cat $(sort $(wildcard $(CHART)/*.yaml $(CHART)/templates/*)) $(MANIFEST_VALUES) | sha256sum | cut -c1-16)

.PHONY: chart
chart: $(HELM) ## Check the Helm chart, and write deploy/kubernetes/sluice.yaml from it. The first time takes many minutes.
	$(GO) build -C deploy/helm/check -o $(CURDIR)/$(BIN)/check-objects .
	for values in $(CHART)/values.yaml deploy/helm/check/everything.yaml; do \
	  $(HELM) lint --strict $(CHART) --values $$values; \
	  $(HELM) template sluice $(CHART) --values $$values | $(BIN)/check-objects; done
	@{ sed "/^---/,\$$d; s/(chart [0-9a-f]*/(chart $(CHART_STATE)/" $(MANIFEST); \
	  $(HELM) template sluice $(CHART) --values $(MANIFEST_VALUES); } >$(MANIFEST).new
	$(BIN)/check-objects -over deploy/helm/check/released.yaml <$(MANIFEST).new
	mv $(MANIFEST).new $(MANIFEST)

# KUBE_BIN is a folder with the programs of Kubernetes, if they are not on PATH. The tests say which they need.
conformance conformance-drills: export PATH := $(if $(KUBE_BIN),$(abspath $(KUBE_BIN)):)$(PATH):/usr/sbin:/sbin
conformance conformance-drills: export SLUICE_TEST_BINARY = $(TESTED)
IN_CLUSTER = $(GO) test -C test/external/conformance -count=1 -v -timeout 40m

.PHONY: conformance
conformance: tested ## Run the Gateway API's official suite in a Kubernetes cluster on this machine, and write its report (needs root).
	$(IN_CLUSTER) -run TestConformance . -report-output $(CURDIR)/test/external/conformance/report.yaml -version $(VERSION) \
	  -organization sluice -project sluice -url https://$(REPOSITORY) -contact CONTRIBUTING.md

.PHONY: conformance-drills
conformance-drills: tested ## In such a cluster: the chart's rights and policies, a pod that stops, and faults under load with 1,000 routes.
	$(IN_CLUSTER) -skip TestConformance .

# The node modules of the web UI, in the versions of its lock file.
$(MODULES): node/admin/ui/package.json node/admin/ui/package-lock.json
	npm ci --prefix node/admin/ui --no-audit --no-fund
	@touch $@

.PHONY: modules
modules: $(MODULES)

.PHONY: ui
ui: $(MODULES) ## Build the web UI's types and bundle from its sources (needs Node; make build does not).
	$(GO) run -C test/tools ./ui
	cd node/admin/ui && node_modules/.bin/tsc --noEmit

.PHONY: screenshots
screenshots: tested $(MODULES) ## Screenshots of every page of the web UI, light and dark, desktop and phone, in out/screenshots; PAGES="overview tenants" for some.
	SLUICE_TEST_BINARY=$(TESTED) $(GO) test -C test -tags 'integration screenshots' -count=1 -run 'Screenshots|UIJobs' .

SITE_MODULES := test/tools/site/node_modules/.package-lock.json
$(SITE_MODULES): test/tools/site/package.json test/tools/site/package-lock.json
	npm ci --prefix test/tools/site --ignore-scripts --no-audit --no-fund
	@touch $@

.PHONY: site
site: $(SITE_MODULES) ## Build the manual as a static site with search in out/site (needs Node). A dead link fails the build.
	test/tools/site/node_modules/.bin/vitepress build test/tools/site --outDir $(CURDIR)/out/site

.PHONY: site-preview
site-preview: site ## Build the site, and serve it at http://127.0.0.1:4173.
	test/tools/site/node_modules/.bin/vite preview --outDir $(CURDIR)/out/site --host 127.0.0.1 --port 4173

# The demo, the checks and the tests share these flags, and so compile each package once. The code is optimised, but
# without the recorded profile and without what only debuggers read. With -trimpath, a build cache also serves a clone
# in another folder, and the released versions that tests build. go-redis is the slowest package to compile and not on
# the path of a request, so its functions are not inlined.
PLAIN := -pgo=off -trimpath -gcflags=all=-dwarf=false '-gcflags=github.com/redis/...=-l -dwarf=false'
PLAIN_TARGETS := tested check test lint lint-go lint-helpers lint-macos lint-ui vet unit unit-race unit-plain \
  unit-computing integration integration-windows integration-rest prebuilt older-releases nightly $(SUITES) k6-test upgrade-test systemd-test login-providers drills drills-long \
  limits storm soak bench fuzz generate ui screenshots
$(PLAIN_TARGETS): export GOFLAGS := $(PLAIN)
$(PLAIN_TARGETS): export CGO_ENABLED := 0

# The race detector needs each package a second time. Without inlining, that takes half the compiler's time. It skips
# SQLite, a fifth of all source, which is C that was translated to Go and has locks of its own.
RACE_GCFLAGS := '-gcflags=all=-l -dwarf=false' '-gcflags=modernc.org/...=-l -dwarf=false -race=false'

# progress: reads the output of go build -v. It prints errors, and a line for every fortieth package.
progress = { n=0; while IFS= read -r line; do \
  if [[ ! $$line =~ ^[[:alnum:]_./-]+$$ ]]; then echo "$$line"; \
  elif ((++n % 40 == 0)); then echo "  $$n packages, now $$line"; fi; done; }

# The compiler spends a quarter of its time on garbage collection, unless it may use more memory.
ROOMY := GOGC=400 GOMEMLIMIT=1GiB

TESTED := $(CURDIR)/$(BIN)/dev/sluice
.PHONY: tested
tested: # The binary for the demo and the tests.
	@echo 'Compiling sluice. The first time, its 670 packages take about two minutes on two cores.'
	@$(ROOMY) $(GO) build -v -ldflags '$(LDFLAGS)' -o $(TESTED) ./cmd/sluice 2>&1 | $(progress)

.PHONY: demo
demo: tested ## Run three gateways, a service and a token issuer on this machine; Ctrl-C stops all.
	$(BIN)/dev/sluice demo $(DEMO_FLAGS)

.PHONY: check
check: formatted ## Format, vet, the layer rules and the short tests. It needs only Go.
	$(GO) vet ./...
	$(SHORT_TESTS)

# Many tests wait, and the race detector lets each package wait a second at its end. So test more packages at once than
# there are processors.
PACKAGES := $(shell echo $$((2 * $$(getconf _NPROCESSORS_ONLN))))
SHORT_TESTS = $(GO) test -vet=off -short -p $(PACKAGES) $(TEST_FLAGS) ./...

.PHONY: test
test: tested ## The short tests of every package, and one story on three real nodes. It needs only Go, and installs nothing.
	$(SHORT_TESTS)
	SLUICE_TEST_BINARY=$(TESTED) $(GO) test -C test -vet=off -tags story -count=1 ./story
	@printf '\n%s\n' 'The short tests and the story have passed.'
	@printf '%s\n' 'make test-all adds lint, the race detector, and tests with the real Redis, PostgreSQL, FastAPI and Chromium.' \
	  'It installs their packages, on Debian or Ubuntu.'

.PHONY: test-all
test-all: test ## make test, lint and all other tests but the nightly ones. It installs the packages that they need (Debian, Ubuntu).
	@# One phase after the other, also with -j.
	@$(MAKE) --no-print-directory needs
	@$(MAKE) --no-print-directory unit-race
	@$(MAKE) --no-print-directory integration-windows
	@# The remaining tests wait a lot. What only computes uses what they leave of the processors, and prints at the end.
	@log=$$(mktemp); nice -n 19 $(MAKE) -j 3 -O --no-print-directory lint unit-computing >"$$log" 2>&1 & others=$$!; failed=0; \
	  $(MAKE) --no-print-directory -k unit-plain integration-rest || failed=1; \
	  wait $$others || failed=1; cat "$$log"; rm "$$log"; \
	  $(MAKE) --no-print-directory slowest || true; exit $$failed

# timed NAME: goes before a go test with -json. It prints a line for each package and then the output of the tests that
# failed, exits as go test does, and keeps the times of all tests in a file.
GOTESTSUM := $(BIN)/gotestsum
TIMES := $(BIN)/test-times
timed = $(GOTESTSUM) --format pkgname --format-icons text --format-hide-empty-pkg --hide-summary skipped \
  --jsonfile $(TIMES)/$(1).json --raw-command --

$(GOTESTSUM): test/tools/go.mod
	CGO_ENABLED=0 GOFLAGS="$(PLAIN)" $(GO) build -C test/tools -o $(CURDIR)/$@ gotest.tools/gotestsum
	@touch $@

.PHONY: slowest
slowest: $(GOTESTSUM) ## Print the twenty slowest tests of the latest unit and integration tests, as make test-all does at its end.
	@test -d $(TIMES) || { echo 'There are no times yet: run make test-all first.' >&2; exit 1; }
	@printf '\nThe twenty slowest tests:\n'
	@cat $(TIMES)/*.json | $(GOTESTSUM) tool slowest --num 20

.PHONY: needs
needs:
	@.ci/run prepare

# Debian has servers in /usr/sbin, which is not in every user's PATH.
unit unit-race unit-plain integration-windows integration-rest nightly differ bystander soak: export PATH := $(PATH):/usr/sbin:/sbin

# The order of tests depends on the git tree: the same tree has the same order everywhere, and the next
# change has another one. SHUFFLE=on uses a new order each time.
SHUFFLE ?= $(shell echo $$((0x$$(git rev-parse --short=12 'HEAD^{tree}' 2>/dev/null || echo 1))))

# The tests run without vet, because make lint has run it with more checks.
.PHONY: unit
unit: unit-race unit-plain unit-computing ## All unit tests: under the race detector, and without it where that would disturb them.

# The tests of these packages compute in one goroutine. The race detector would find nothing, and take ten times as long.
COMPUTING := ./loadtest/sim ./waf/crs ./internal/testkit/benign ./limiter/core ./limiter/lease ./conf ./cmd/importer/... \
  ./node/kube/translate ./proxy/router ./telemetry/redact ./waf/prefilter ./waf/transform ./internal/archtest

# tests-in PATTERN,PACKAGES: the arguments of go test for the tests in the files of these packages that match a pattern.
# A test thus states in its own file how it must run. internal/archtest checks that every test runs in some target.
files-with = $(filter %_test.go,$(shell git grep -lE '$(1)' -- $(foreach p,$(subst /...,,$(2)),'$(p)') ':!test'))
names-in = '^($(shell grep -ohE '^func Test[[:alnum:]_]+' $(1) </dev/null | cut -c 6- | sort -u | paste -sd '|' -))$$'
tests-of = -run $(call names-in,$(1)) $(sort $(addprefix ./,$(dir $(1))))
tests-in = $(call tests-of,$(call files-with,$(1),$(2)))

.PHONY: unit-race
unit-race: tested $(GOTESTSUM)
	CGO_ENABLED=1 SLUICE_TEST_BINARY=$(TESTED) $(call timed,race) \
	  $(GO) test -json -vet=off -timeout 30m -p $(PACKAGES) -race $(RACE_GCFLAGS) -shuffle=$(SHUFFLE) \
	  $(patsubst sluice/%,./%,$(filter-out $(shell $(GO) list $(COMPUTING)),$(shell $(GO) list ./...)))
	CGO_ENABLED=1 $(call timed,race-only) \
	  $(GO) test -json -vet=off -race $(RACE_GCFLAGS) $(call tests-in,^//go:build race,$(COMPUTING))

# The files with tests that the race detector disturbs, such as those that count allocations.
.PHONY: unit-plain
unit-plain: $(GOTESTSUM)
	$(call timed,plain) \
	  $(GO) test -json -vet=off -timeout 30m $(call tests-in,^//go:build !race|race\.(Enabled|Skip),. $(addprefix :!,$(COMPUTING)))

# Nothing here depends on time, so it may run while others need the processors.
.PHONY: unit-computing
unit-computing: $(GOTESTSUM)
	$(call timed,computing) $(GO) test -json -vet=off -timeout 30m -shuffle=$(SHUFFLE) $(COMPUTING)
	$(call timed,tools) $(GO) test -C test/tools -json -vet=off ./...

.PHONY: long
long: ## One long generated run: make long SUITE=access SEED=17 SECONDS=600. Without SUITE, list them.
ifeq ($(words $(SUITE)) $(filter $(SUITES),$(SUITE)),1 $(SUITE))
	@$(if $(and $(filter command,$(origin SECONDS)),$(filter-out $(TIMED_SUITES),$(SUITE))), \
	  echo 'SECONDS has no effect on this suite: it plays a number of cases.' >&2; $(call group,,$(SUITE)) >&2; echo >&2)
	@seed=$(SEED); echo "To repeat this run: make long $(filter-out SEED=%,$(MAKEOVERRIDES)) SEED=$$seed"; \
	  $(MAKE) --no-print-directory $(SUITE) SEED=$$seed
else
	@{ echo '$(if $(SUITE),There is no suite "$(SUITE)". )Usage: make long SUITE=NAME [SEED=NUMBER] [SECONDS=NUMBER]'; \
	  echo 'The default SEED is a new one. A suite that does not mention SECONDS below plays a fixed number of cases.'; \
	  $(call group,Suites,$(SUITES)); exit 2; } >&2
endif

# These two begin with seed 0, unless the caller gives a SEED.
GIVEN_SEED = $(if $(filter-out file,$(origin SEED)),-seed $(SEED))

.PHONY: sim
sim: ## Simulate SEEDS (2000) schedules of faults and as many lives of a cluster, every sequence of three operations, and months of PROCESSES (2000).
	$(GO) test -count 1 -timeout 0 ./loadtest/sim -seeds $(SEEDS) -lives $(SEEDS) -one-in 1 -processes $(or $(PROCESSES),2000) $(GIVEN_SEED)

.PHONY: lives
lives: older-releases ## Play LIVES (20) generated lives of a cluster of real processes, and some with nodes of the releases since 0.4.0.
	SLUICE_TEST_BINARY=$(TESTED) $(GO) test -tags drills -count 1 -v -timeout 0 -parallel 3 ./loadtest/limits/life -lives $(or $(LIVES),20) $(GIVEN_SEED)

.PHONY: integration
integration: integration-windows ## Test the built binary with FastAPI on uvicorn and real clients.
	@$(MAKE) --no-print-directory integration-rest

# The last release and the other programs that tests run, so that no compiler competes with a test.
.PHONY: prebuilt
prebuilt: tested $(MODULES) $(GOTESTSUM)
	$(ROOMY) $(GO) run ./internal/testkit/prebuild

# Tests with the build tag drills also run the releases before the last one.
.PHONY: older-releases
older-releases: tested
	$(ROOMY) $(GO) run ./internal/testkit/prebuild $$(grep '^var releases' test/generated/released/steps_test.go | grep -oE '[0-9a-f]{7}')

# These tests wait out real windows, or keep the example's Redis timeout of 50 ms. Nothing runs beside them.
WINDOW_TESTS = $(call names-in,$(shell grep -lE 'waitsOutWindows[(]t[)]' test/*_test.go) $(wildcard test/timed/bystander/*_test.go))

.PHONY: integration-windows
integration-windows: prebuilt
	SLUICE_TEST_BINARY=$(TESTED) $(call timed,windows) \
	  $(GO) test -C test -json -vet=off -tags integration -count=1 -timeout 30m -p 1 -parallel 12 -run $(WINDOW_TESTS) . ./bystander

.PHONY: integration-rest
integration-rest: prebuilt
	SLUICE_TEST_BINARY=$(TESTED) $(call timed,integration) \
	  $(GO) test -C test -json -vet=off -tags integration -count=1 -timeout 45m -parallel 4 -skip $(WINDOW_TESTS) ./...

# Long tests, and those that build other programs, have the build tag drills, search or k6.
.PHONY: nightly
nightly: ## All tests at their full length and beside every release, a macOS build, and the generators from new seeds (several hours).
	$(MAKE) -k SEED=$(SEED) lint-macos nightly-unit nightly-integration sim ledger failovers differ access released crowd bystander growth upgrade-test mcp fuzz soak

.PHONY: nightly-unit
nightly-unit: older-releases
	SLUICE_TEST_BINARY=$(TESTED) $(GO) test -vet=off -tags 'drills search' -count=1 -timeout 0 -p 1 ./...

# conda FOLDER: begins a command that installs programs which Debian lacks into a new folder.
conda = command -v micromamba >/dev/null || { echo "This needs micromamba: https://mamba.readthedocs.io"; exit 1; }; \
  rm -rf $(1); micromamba create -q -y -p $(1) --override-channels -c conda-forge

AUTHORIZERS := $(CURDIR)/$(BIN)/authorizers
$(AUTHORIZERS)/installed:
	$(call conda,$(AUTHORIZERS)) traefik oauth2-proxy opa
	@touch $@

.PHONY: nightly-integration
nightly-integration: export PATH := $(PATH):/usr/sbin:/sbin:$(AUTHORIZERS)/bin
nightly-integration: older-releases $(MODULES) $(K6) $(AUTHORIZERS)/installed
	SLUICE_TEST_BINARY=$(TESTED) $(GO) test -C test -vet=off -tags 'integration drills k6' -count=1 -timeout 0 -p 1 -parallel 3 ./...

.PHONY: differ
differ: tested ## Play generated exchanges, then histories of replicas, each for SECONDS (600) through nginx, HAProxy and sluice, and show where sluice differs.
	SLUICE_TEST_BINARY=$(TESTED) $(GO) test -C test -tags integration -count=1 -v -timeout 0 ./differ -seconds $(SECONDS) -seed $(SEED)

.PHONY: access
access: tested ## Play generated configurations, objects and callers for SECONDS (600), and show who reaches a service against the manual.
	SLUICE_TEST_BINARY=$(TESTED) $(GO) test -C test -tags integration -count=1 -v -timeout 0 ./access -seconds $(SECONDS) -seed $(SEED) -shrink 3m

.PHONY: crowd
crowd: tested ## Flood a node of 512 MiB with ROUNDS (30) generated crowds and with STREAMS (10000) metered streams, which need ulimit -n 20000.
	SLUICE_TEST_BINARY=$(TESTED) $(GO) test -C test -tags integration -count=1 -v -timeout 0 ./crowd -limit 512 -clients 8000 -rounds $(or $(ROUNDS),30) -compare -recovery 10s -streams $(or $(STREAMS),10000) -seed $(SEED)

.PHONY: bystander
bystander: tested ## Disturb the production example in each way alone, in PAIRS (40) pairs and with deploys, and check that good customers lose no request.
	SLUICE_TEST_BINARY=$(TESTED) $(GO) test -C test -tags integration -count=1 -v -timeout 0 ./bystander -pairs $(or $(PAIRS),40) -seed $(SEED)

.PHONY: soak
soak: tested ## Run the production example for MINUTES (60) under an ordinary day's load, with reloads and changes, and fail if a node keeps growing.
	SLUICE_TEST_BINARY=$(TESTED) $(GO) test -C test -tags soak -count=1 -v -timeout 0 ./soak -minutes $(or $(MINUTES),60)

.PHONY: growth
growth: ## Run operations and periodic jobs at one size and at ten times it, print their costs, and fail for those that grow too much.
	SLUICE_GROWTH=full $(GO) test -vet=off -count=1 -v -timeout 0 -p 1 $(call tests-in,^func TestGrowthWith,.)

.PHONY: released
released: older-releases ## Play generated scripts for SECONDS (600) with each release and with this tree, and show where they differ.
	SLUICE_TEST_BINARY=$(TESTED) $(GO) test -C test -tags integration -count=1 -v -timeout 0 -run ReleasedScripts . -releases all -seconds $(SECONDS) -seed $(SEED)

.PHONY: ledger
ledger: tested ## Play MONTHS (200) generated months of usage and billing from SEED on, and check every invoice; then generated customers on three nodes.
	$(GO) test -count=1 -timeout 0 -run Ledger ./tenant/consumption -months $(or $(MONTHS),200) -scenes 60 -seed $(SEED) $(LEDGER_FLAGS)
	SLUICE_TEST_BINARY=$(TESTED) $(GO) test -C test -tags integration -count=1 -timeout 0 -parallel 3 -run CustomersPay . -ledger-steps 600 -seed $(SEED)

.PHONY: failovers
failovers: ## Play FAILOVERS (100) failovers of PostgreSQL that lose writes, and check what every node enforces.
	$(GO) test -count=1 -timeout 0 -run Failovers ./tenant/store -failovers $(or $(FAILOVERS),100) -seed $(SEED)

.PHONY: k6-test
k6-test: tested $(K6) ## Test the k6 scripts against good and bad gateways. make test-all leaves them out, because k6 takes minutes to build.
	SLUICE_TEST_BINARY=$(TESTED) $(GO) test -C test -vet=off -tags 'integration k6' -count=1 -run LoadScripts .

.PHONY: upgrade-test
upgrade-test: older-releases ## Test UPGRADES (50) upgrades at full load; make test-all makes four.
	SLUICE_UPGRADES=$(UPGRADES) SLUICE_TEST_BINARY=$(TESTED) $(GO) test -C test -tags 'integration drills' -count=1 -v -timeout 30m -run Upgrade .

.PHONY: systemd-test
systemd-test: tested ## Stops, upgrades and crashes with the shipped unit under the real systemd (needs root and cgroup v2).
	SLUICE_TEST_BINARY=$(TESTED) $(GO) test -C test -tags 'integration drills' -count=1 -v -run UnderSystemd .

.PHONY: drills
drills: older-releases $(MODULES) ## Fault tests with a cluster of real processes in the mode PARTITION (available or strict; about 40 minutes; make test-all has some of them).
	$(GO) test -tags drills -count=1 -v -run Bugs ./loadtest/limits
	SLUICE_DRILL_PARTITION=$(PARTITION) SLUICE_TEST_BINARY=$(TESTED) $(GO) test -C test -tags 'integration drills' -count=1 -v -timeout 60m -parallel 3 -run 'Drills|Strict|Available|TenNodes|CustomerDomains|Upgrade|Gossip|Container|NotBuffered' .

.PHONY: login-providers
login-providers: tested ## The log-in of browsers at real providers: npm's oidc-provider, and the example server of zitadel/oidc.
	SLUICE_TEST_BINARY=$(TESTED) $(GO) test -C test -tags 'integration drills' -count=1 -v -run 'CertifiedProvider|LoginOnThreeNodes' .

# Node and Python for the judges of MCP. The suite needs a newer Node than Debian has.
MCP_TOOLS := $(CURDIR)/$(BIN)/mcp
$(MCP_TOOLS)/installed: test/testdata/mcp/environment.yml test/testdata/mcp/package.json
	$(call conda,$(MCP_TOOLS)) -f $<
	cp test/testdata/mcp/package.json $(MCP_TOOLS)
	PATH=$(MCP_TOOLS)/bin:$$PATH npm install --prefix $(MCP_TOOLS) --ignore-scripts --no-audit --no-fund
	@touch $@

.PHONY: mcp
mcp: tested $(MCP_TOOLS)/installed ## MCP's official conformance suite, its Go, TypeScript and Python clients, and SPELLINGS (5000) generated messages (needs micromamba).
	SLUICE_MCP_TOOLS=$(MCP_TOOLS) SLUICE_TEST_BINARY=$(TESTED) $(GO) test -C test -vet=off -tags 'integration mcp' -count=1 -v -timeout 20m -run MCP . \
	  -spellings $(or $(SPELLINGS),5000) -seed $(SEED)

.PHONY: drills-long
drills-long: tested ## The fault tests with TENANTS (40) at three times their quota, until TAIL (1m) after each fault: about a million decisions in all.
	SLUICE_DRILL_PARTITION=$(PARTITION) SLUICE_DRILL_TENANTS=$(TENANTS) SLUICE_DRILL_TAIL=$(TAIL) SLUICE_TEST_BINARY=$(TESTED) \
	  $(GO) test -C test -tags 'integration drills' -count=1 -v -timeout 0 -parallel 1 -run 'Drills' .

.PHONY: lint
lint: lint-go lint-helpers lint-ui ## vet, staticcheck, dead code, format, layers, modules, the admin UI and k6 scripts.

# vet and staticcheck read compiled packages. With the race detector on, these are the packages of the unit tests, so
# that each is compiled once for both.
TAGS := story integration drills search k6 mcp soak
.PHONY: vet
vet:
	CGO_ENABLED=1 $(GO) vet -race $(RACE_GCFLAGS) -tags '$(TAGS)' ./...

# The integration tests and the tools are modules of their own, so that go.mod has only what the product needs.
HELPERS := test test/tools

.PHONY: tidy
tidy: ## Tidy go.mod, and carry its versions over to the modules of the tests and tools.
	for module in . $(HELPERS); do $(GO) mod tidy -C $$module; done

.PHONY: lint-helpers
lint-helpers:
	staticcheck=$$($(GO) tool -C test/tools -n staticcheck); for module in $(HELPERS); do \
	  (cd $$module && $(GO) vet -tags '$(TAGS)' ./... && $$staticcheck -tags '$(TAGS)' ./... && $(GO) mod tidy -diff); done

# Without optimisation, this takes half the time.
.PHONY: lint-macos
lint-macos:
	GOOS=darwin GOARCH=arm64 $(GO) build '-gcflags=all=-N -l -dwarf=false' -o /dev/null ./cmd/sluice

# deadcode sees one module, and test/tools/ui calls these functions.
FOR_TOOLS := ^node/admin/.* func: (Document|HandlerOf)$$

# A source archive has no git.
GO_FILES = $$(find * -name node_modules -prune -o -path $(BIN) -prune -o -name '*.go' -print)

.PHONY: formatted
formatted:
	@unformatted=$$(gofmt -l $(GO_FILES)); test -z "$$unformatted" || { echo "gofmt would change: $$unformatted"; exit 1; }

.PHONY: lint-go
lint-go: vet formatted
	staticcheck=$$($(GO) tool -C test/tools -n staticcheck); CGO_ENABLED=1 GOFLAGS="$$GOFLAGS -race $(RACE_GCFLAGS)" $$staticcheck -tags '$(TAGS)' ./...
	@deadcode=$$($(GO) tool -C test/tools -n deadcode); dead=$$($$deadcode -tags not_for_release ./...); \
	  dead=$$(grep -vE '^(internal/testkit|cluster/simnet|loadtest/sim|loadtest/limits/life)/|/(issuer|provider|journal|redis|conf)test/|$(FOR_TOOLS)' <<<"$$dead" || true); \
	  test -z "$$dead" || { echo "only tests call:"; echo "$$dead"; exit 1; }
	$(GO) test -vet=off -count=1 ./internal/archtest
	$(GO) mod tidy -diff
	@grep -qF "(chart $(CHART_STATE)" $(MANIFEST) || { echo "the Helm chart has changed since $(MANIFEST) was made: run make chart"; exit 1; }

.PHONY: lint-ui
lint-ui: $(MODULES)
	cd node/admin/ui && node_modules/.bin/tsc --noEmit && node_modules/.bin/eslint --max-warnings 0 .
	node/admin/ui/node_modules/.bin/eslint --max-warnings 0 --config loadtest/k6/eslint.config.js loadtest/k6
	$(GO) run -C test/tools ./ui -check

.PHONY: fmt
fmt: ## Format all Go files.
	gofmt -w $(GO_FILES)

.PHONY: bench
bench: ## Benchmarks of the hot path: ns/op, B/op, allocs/op.
	$(GO) test -run '^$$' -bench . -benchmem ./tenant/auth ./limiter/... ./telemetry ./proxy/...

.PHONY: overhead
overhead: ## CPU time per request with and without logs, metrics, live series and traces of 1 %, in one run.
	$(GO) run ./loadtest/compare --only sluice-observed,sluice-unobserved

.PHONY: logs-size
logs-size: ## Size of 10 million log lines on disk, and the time of searches (about 2 minutes, 2 GiB of disk).
	$(GO) run ./loadtest/logs

.PHONY: compare
compare: build ## An ordinary day beside HAProxy, Traefik and nginx, then saturation beside nginx, HAProxy, Caddy and ReverseProxy, as Markdown tables (about 16 minutes).
	$(GO) run ./loadtest/compare --sluice $(BIN)/sluice

.PHONY: limits
limits: ## How exactly sluice and others keep limits, with and without faults, as Markdown tables (about 6 minutes).
	$(GO) run ./loadtest/limits

.PHONY: storm
storm: ## Repeated faults on clusters that decide 150,000 times a second; checks DECISIONS (10000000) under each fault (about 30 minutes).
	$(GO) run ./loadtest/limits -storm $(DECISIONS) -partition $(PARTITION)

.PHONY: pgo
pgo: build ## Record the profile that optimises builds, half on the ordinary day and half under saturation (about 6 minutes).
	$(GO) run ./loadtest/compare --sluice $(BIN)/sluice --only day-cluster,day-redis,day-cluster-h2,sluice-full,sluice-plain,sluice-tls,sluice-h2,sluice-default,sluice-default-h2,sluice-newtokens --pgo cmd/sluice/default.pgo

# By default, a worker spends up to a minute on shrinking each new input, which is longer than the whole run.
.PHONY: fuzz
fuzz: ## Run every fuzz target for FUZZTIME (20s).
	@failed=; for found in $$(grep -HoE '^func Fuzz[[:alnum:]_]+' $(GO_FILES) | sed 's/:func /:/'); do \
	  pkg=./$$(dirname $${found%:*}) target=$${found#*:}; echo "== $$pkg $$target"; \
	  $(GO) test -vet=off -run '^$$' -fuzz "^$$target$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 100x $$pkg || failed+=" $$target"; \
	done; test -z "$$failed" || { echo "These have failed:$$failed"; exit 1; }

$(K6):
	GOBIN=$(CURDIR)/$(BIN) $(GO) install go.k6.io/k6@v1.8.1

.PHONY: loadtest
loadtest: build $(K6) ## Run k6 against the demo: added latency, exact quotas of every tier.
	loadtest/run.sh

.PHONY: bench-waf
bench-waf: ## Compare the firewall with its engine alone, with the same rules, in one run.
	$(GO) test -run '^$$' -bench . -benchmem ./waf/crs

.PHONY: generate
generate: ## Rewrite generated documents (configuration, metrics).
	$(GO) test ./conf ./telemetry ./proxy/reject -run 'Doc|Reference|Generated' -update

.PHONY: vuln
vuln: ## List known vulnerabilities in linked code (needs the vulnerability database).
	$(GO) run golang.org/x/vuln/cmd/govulncheck@v1.10.0 ./cmd/sluice

.PHONY: clean
clean: ## Remove all build results.
	rm -rf $(BIN) out
