# Tasks for the development of sluice. make lists them, and CONTRIBUTING.md explains them.
SHELL := /bin/bash
.SHELLFLAGS := -eu -o pipefail -c
.DEFAULT_GOAL := help
.DELETE_ON_ERROR:
MAKEFLAGS += --no-print-directory

GO      ?= go
VERSION ?= $(shell deploy/version.sh)
PREFIX  ?= /usr/local
LDFLAGS := -s -w -X main.version=$(VERSION)
RELEASE := CGO_ENABLED=0 GOFLAGS= $(GO) build -trimpath -ldflags '$(LDFLAGS)'
MODULES := node/admin/ui/node_modules/.package-lock.json

# The demo, the checks and the tests share these flags, and so compile each package once. The code is optimised, but
# without the recorded profile and without what only debuggers read. With -trimpath, a build cache also serves a clone
# in another folder, and the released versions that tests build. go-redis is the slowest package to compile and not on
# the path of a request, so its functions are not inlined.
export GOFLAGS := -pgo=off -trimpath -gcflags=all=-dwarf=false '-gcflags=github.com/redis/...=-l -dwarf=false'
export CGO_ENABLED := 0
compare overhead pgo logs-size bench-waf: export GOFLAGS :=
export SLUICE_TEST_BINARY := $(CURDIR)/bin/dev/sluice
# Debian has servers in /usr/sbin, which is not in every user's PATH. It is added only once, however deeply
# make is nested, because Go's cache of results depends on PATH.
export PATH := $(subst :/usr/sbin:/sbin:/usr/sbin:/sbin,:/usr/sbin:/sbin,$(PATH):/usr/sbin:/sbin)
# Go's cache of results never serves a test that reads this variable: see source.Uncached in internal/testkit.
export SLUICE_TEST_RUN := $(shell date +%s)-$(shell echo $$$$)
# The compiler spends a quarter of its time on garbage collection, unless it may use more memory.
ROOMY := GOGC=400 GOMEMLIMIT=1GiB
# Without inlining, the race detector's build takes half the time. It skips SQLite, a fifth of all source, which is C
# that was translated to Go and has locks of its own.
RACE := -race '-gcflags=all=-l -dwarf=false' '-gcflags=modernc.org/...=-l -dwarf=false -race=false'
# Without the detector, SQLite would call allocators that do not tell it of reused memory. The linker may take SQLite's
# copy of generic code, such as sync.Map's, for all packages, and the detector would then report races that are none.
RACE_ENV := CGO_ENABLED=1 GOEXPERIMENT=nosizespecializedmalloc

.PHONY: help
help:
	@awk -F ':.*## ' '/^##/ { print "\n" substr($$0, 4) } NF == 2 && !/^\t/ { printf "  %-13s %s\n", $$1, $$2 }' Makefile

## Build and try
.PHONY: demo build install dist tested clean
demo: tested ## Run three gateways, a service and a token issuer on this machine; Ctrl-C stops all.
	bin/dev/sluice demo $(DEMO_FLAGS)
build: ## Build bin/sluice (static, with the recorded profile).
	$(RELEASE) -o bin/sluice ./cmd/sluice
install: bin/sluice ## Install it with manual pages, completions and a systemd unit in DESTDIR and PREFIX (/usr/local).
	@grep -qa $$'^build\t-pgo=' bin/sluice || { echo 'bin/sluice was built without the profile: run make build.' >&2; exit 1; }
	PREFIX='$(PREFIX)' DESTDIR='$(DESTDIR)' deploy/install.sh bin/sluice
dist: dist-amd64 dist-arm64 ## Build packages, archives and OCI images in out/dist. SIGN_KEY=FILE signs their checksums.
	deploy/dist.sh sums $(SIGN_KEY)
dist-%: build $(MODULES)
	GOARCH=$* $(RELEASE) -o out/dist/$*/sluice ./cmd/sluice
	deploy/dist.sh pack $(VERSION) $*
clean: ## Remove all build results.
	rm -rf bin out
bin/sluice:
	$(MAKE) build
# The binary for the demo and the tests. Of the compiler's output, it shows errors and every fortieth package.
tested:
	@echo 'Compiling sluice. The first time, its 680 packages take two to five minutes on two cores.'
	@$(ROOMY) $(GO) build -v -ldflags '$(LDFLAGS)' -o bin/dev/sluice ./cmd/sluice 2>&1 | { n=0; while IFS= read -r line; do \
	  if [[ ! $$line =~ ^[[:alnum:]_./-]+$$ ]]; then echo "$$line"; \
	  elif ((++n % 40 == 0)); then echo "  $$n packages, now $$line"; fi; done; }

## Test
# Many tests wait, and the race detector lets each package wait a second at its end. So test more packages at once than
# there are processors. The tests run without vet, because make lint runs it with more checks.
PACKAGES := $(shell echo $$((2 * $$(getconf _NPROCESSORS_ONLN))))
SHORT_TESTS = $(GO) test -vet=off -short -p $(PACKAGES) $(TEST_FLAGS) ./...
.PHONY: test check test-all unit integration only long nightly
test: tested ## The short tests of every package, and one story on three real nodes. It needs only Go.
	$(SHORT_TESTS)
	$(GO) test -C test -vet=off -count=1 ./story
	@printf '%s\n' '' 'The short tests and the story have passed.' \
	  'make test-all adds lint, the race detector, and tests with the real Redis, PostgreSQL, FastAPI and Chromium.' \
	  'It installs their packages, on Debian or Ubuntu.'
check: formatted ## Format, vet, the layer rules and the short tests. It needs only Go.
	$(GO) vet ./...
	$(SHORT_TESTS)
test-all: ## make test, lint and all other tests but the nightly ones. It installs what they need (Debian, Ubuntu).
	@.ci/run
unit: ## Of make test-all, only the tests beside the code.
	@$(MAKE) -k -j 1 test-race test-norace test-computing test-tools
integration: ## Of make test-all, only test/timed, test/e2e and test/generated.
	@$(MAKE) -k -j 1 test-timed test-e2e
only: tested ## Some tests of one folder: make only DIR=proxy [RUN='TestA|TestB'] [WITH=race or short].
	$(if $(DIR),,$(error make only needs a folder, such as DIR=proxy))
	$(if $(filter-out race short,$(WITH)),$(error WITH must be race or short))
	$(if $(filter race,$(WITH)),$(RACE_ENV)) $(GO) test -C $(DIR) -vet=off -timeout 30m -parallel 3 \
	  $(subst race,$(RACE),$(WITH:short=-short)) $(if $(RUN),-run '^($(RUN))$$') $(TEST_FLAGS)
long: ## One long suite: make long SUITE=access [SEED=17] [MINUTES=10]. Without SUITE, list them.
	@$(LONG) $(SUITE)
nightly: ## The long suites that CI runs each night, in turn: make nightly [SEED=17].
	@$(LONG) -nightly $(SUITE)
LONG = $(if $(filter-out SUITE=% SEED=% MINUTES=% VERSION=%,$(MAKEOVERRIDES)),$(error A suite takes only SEED and MINUTES)) \
  exec $$($(GO) tool -C test/tools -n long) $(addprefix -seed=,$(SEED)) $(addprefix -minutes=,$(MINUTES))
SUITES_WITH_TARGET := sim lives ledger failovers access differ released crowd bystander mcp growth soak drills fuzz conformance upgrade-test
.PHONY: $(SUITES_WITH_TARGET)
$(SUITES_WITH_TARGET):
	@$(MAKE) long SUITE=$@

# gotest: go test, with a line for each package and the output of the tests that failed. It keeps the whole output under
# the name of the target.
gotest = bin/gotestsum --format pkgname --format-icons text --format-hide-empty-pkg --hide-summary skipped \
  --jsonfile bin/test-output/$@.json --raw-command -- $(GO) test $(1) -json -vet=off -timeout 30m
NORACE = $(GO) tool -C test/tools norace <bin/test-output/test-race.json
.PHONY: test-race test-norace test-computing test-tools test-timed test-e2e prebuilt older-releases race-binary modules
test-race: tested bin/gotestsum
	$(RACE_ENV) $(call gotest) -p $(PACKAGES) $(RACE) ./...
test-norace:
	@args=$$($(NORACE) tests); $(call gotest) $$args
test-computing:
	@args=$$($(NORACE) packages); $(call gotest) $$args
test-tools: bin/gotestsum
	@$(call gotest,-C test/tools) -count=1 ./...
test-timed: prebuilt bin/gotestsum
	$(call gotest,-C test) -count=1 -p 1 -parallel 12 ./timed/...
test-e2e: prebuilt bin/gotestsum
	$(call gotest,-C test) -count=1 -p 2 -parallel 3 ./generated/... ./e2e/... ./internal/...

# What tests run beside the gateway is built first, so that no compiler competes with them.
prebuilt: tested $(MODULES)
	$(ROOMY) $(GO) run ./internal/testkit/prebuild
older-releases:
	$(ROOMY) $(GO) run ./internal/testkit/prebuild -all
race-binary:
	$(RACE_ENV) $(ROOMY) $(GO) build $(RACE) -ldflags '$(LDFLAGS)' -o bin/race/sluice ./cmd/sluice
env-%:
	@test/environments/install $*
modules: $(MODULES)
%/node_modules/.package-lock.json: %/package.json %/package-lock.json
	npm ci --prefix $* --ignore-scripts --no-audit --no-fund && touch $@
bin/gotestsum: test/tools/go.mod
	$(GO) build -C test/tools -o $(CURDIR)/$@ gotest.tools/gotestsum && touch $@
# k6 is under the AGPL, so the project does not install it.
bin/k6:
	@k6=$$(type -P k6) || { echo 'k6 is not on the PATH. Its makers offer it at https://k6.io.' >&2; exit 1; }; \
	  [[ $$k6 == /* ]] || k6=$$PWD/$$k6; mkdir -p bin; [[ $$k6 -ef $@ ]] || ln -sfv "$$k6" $@

## Check and generate
.PHONY: lint lint-go lint-helpers lint-ui lint-scripts lint-macos formatted fmt tidy vuln generate ui chart site site-preview screenshots
GO_FILES = $$(find * -name node_modules -prune -o -path bin -prune -o -name '*.go' -print)
lint: lint-go lint-helpers lint-ui lint-scripts ## vet, staticcheck, dead code, format, modules, the admin UI and scripts.
# With the race detector on, vet and staticcheck read the packages that the unit tests have compiled.
lint-go: formatted
	$(RACE_ENV) $(GO) vet $(RACE) ./...
	staticcheck=$$($(GO) tool -C test/tools -n staticcheck); $(RACE_ENV) GOFLAGS="$$GOFLAGS $(RACE)" $$staticcheck ./...
	test/tools/deadcode.sh
	$(GO) mod tidy -diff
	deploy/chart.sh current
lint-helpers:
	staticcheck=$$($(GO) tool -C test/tools -n staticcheck); for module in test test/tools; do \
	  (cd $$module && $(GO) vet -tags screenshots ./... && $$staticcheck -tags screenshots ./... && $(GO) mod tidy -diff); done
lint-ui: $(MODULES)
	cd node/admin/ui && node_modules/.bin/tsc --noEmit && node_modules/.bin/eslint --max-warnings 0 .
	node/admin/ui/node_modules/.bin/eslint --max-warnings 0 --config loadtest/k6/eslint.config.js loadtest/k6
	$(GO) run -C test/tools ./ui -check
lint-scripts:
	test/tools/lint-scripts.sh
lint-macos:
	GOOS=darwin GOARCH=arm64 $(GO) build '-gcflags=all=-N -l -dwarf=false' -o /dev/null ./cmd/sluice
formatted:
	@unformatted=$$(gofmt -l $(GO_FILES)); test -z "$$unformatted" || { echo "gofmt would change: $$unformatted"; exit 1; }
fmt: ## Format all Go files.
	gofmt -w $(GO_FILES)
tidy: ## Tidy go.mod, and carry its versions over to the modules of the tests and tools.
	for module in . test test/tools; do $(GO) mod tidy -C $$module; done
# It reads the source, because a stripped binary does not show which functions are linked.
vuln: ## List known vulnerabilities in the code that make dist links with this Go (needs the vulnerability database).
	for arch in amd64 arm64; do \
	  $(GO) run -exec "env GOOS=linux GOARCH=$$arch" golang.org/x/vuln/cmd/govulncheck@v1.10.0 ./cmd/sluice; done
generate: ## Rewrite generated documents (configuration, metrics).
	$(GO) test ./conf ./telemetry ./proxy/reject -run 'Doc|Reference|Generated' -update
ui: $(MODULES) ## Build the admin UI's types and bundle from its sources (needs Node; make build does not).
	$(GO) run -C test/tools ./ui
	cd node/admin/ui && node_modules/.bin/tsc --noEmit
screenshots: tested $(MODULES) ## Screenshots of the admin UI in out/screenshots; PAGES="overview tenants" for some.
	$(GO) test -C test/e2e/ui -tags screenshots -run 'Screenshots|UIJobs'
chart: ## Check the Helm chart, and write deploy/kubernetes/sluice.yaml from it. The first time takes many minutes.
	deploy/chart.sh
site: test/tools/site/node_modules/.package-lock.json ## Build the manual as a site in out/site (needs Node). A dead link fails it.
	test/tools/site/node_modules/.bin/vitepress build test/tools/site --outDir $(CURDIR)/out/site
site-preview: site ## Build the site, and serve it at http://127.0.0.1:4173.
	test/tools/site/node_modules/.bin/vite preview --outDir $(CURDIR)/out/site --host 127.0.0.1 --port 4173

## Measure
.PHONY: compare loadtest limits storm overhead logs-size bench bench-waf pgo
compare: build ## An ordinary day and saturation, beside HAProxy, nginx, Traefik and Caddy (about 18 minutes).
	$(GO) run ./loadtest/compare --sluice bin/sluice
loadtest: bin/k6 build ## Run your k6 against the demo: added latency, exact quotas of every tier.
	loadtest/run.sh
limits: ## How exactly sluice and others keep limits, with and without faults (about 6 minutes).
	$(GO) run ./loadtest/limits
storm: ## Check DECISIONS (10000000) under each fault, at full load, in the mode PARTITION (available; about 30 minutes).
	$(GO) run ./loadtest/limits -storm $(or $(DECISIONS),10000000) -partition $(or $(PARTITION),available)
overhead: ## CPU time per request with and without logs, metrics, live series and traces of 1 %, in one run.
	$(GO) run ./loadtest/compare --only sluice-observed,sluice-unobserved
logs-size: ## Size of 10 million log lines on disk, and the time of searches (about 2 minutes, 2 GiB of disk).
	$(GO) run ./loadtest/logs
bench: ## Benchmarks of the hot path: ns/op, B/op, allocs/op.
	$(GO) test -run '^$$' -bench . -benchmem ./tenant/auth ./limiter/... ./telemetry ./proxy/...
bench-waf: ## Compare the firewall with its engine alone, with the same rules, in one run.
	$(GO) test -run '^$$' -bench . -benchmem ./waf/crs
pgo: build ## Record the profile that optimises builds, on the ordinary day and under saturation (about 6 minutes).
	$(GO) run ./loadtest/compare --sluice bin/sluice --pgo cmd/sluice/default.pgo --only \
	  day-cluster,day-redis,day-cluster-h2,sluice-full,sluice-plain,sluice-tls,sluice-h2,sluice-default,sluice-default-h2,sluice-newtokens
