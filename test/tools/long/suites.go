package main

// suite is one long run, and one job of the nightly workflow.
type suite struct {
	name  string
	about string
	// minutes is how long its generators play, unless the caller says so. Its tests of a fixed size come on top.
	// 0: it has only those.
	minutes int
	byName  bool     // it is no part of the nightly run
	needs   []string // targets of make
	steps   []step
}

// step is one call of go test.
type step struct {
	dir  string
	run  string   // the pattern of -run; empty: all tests
	skip string   // that of -skip; empty: none
	env  []string // further variables
}

// Targets of make that several suites need.
const (
	prebuilt      = "prebuilt" // the binary, the last release, and the tools of the tests
	olderReleases = "older-releases"
)

// suites are in the order of the nightly run. Those with bounds on time come first, before any has left work behind.
var suites = []suite{{
	name: "timed", minutes: 1, needs: []string{prebuilt},
	about: "The bounds on time of test/timed, with five upgrades under load for each minute.",
	steps: []step{
		{dir: "test/timed/limits"}, {dir: "test/timed/upgrade"}, {dir: "test/timed/node"}, {dir: "test/timed/cluster"},
		{dir: "test/timed/proxy"},
	},
}, {
	name: "drills", minutes: 3, needs: []string{prebuilt},
	about: "Faults in clusters of real processes. MINUTES=40 plays all. It needs root.",
	steps: []step{{dir: "test/drills"}, {dir: "loadtest/limits", run: "SeededBugs"}},
}, {
	name: "bystander", minutes: 5, needs: []string{prebuilt},
	about: "Good customers lose no request when others make trouble in the production example.",
	steps: []step{{dir: "test/timed/bystander"}},
}, {
	name: "paging", needs: []string{prebuilt},
	about: "With the default rules, outages page once and harmless nights do not. It takes 16 minutes.",
	steps: []step{{dir: "test/drills/paging"}},
}, {
	name: "soak", minutes: 16, needs: []string{prebuilt},
	about: "The production example's nodes level off under load, reloads and changes.",
	steps: []step{{dir: "test/generated/soak"}},
}, {
	name: "crowd", minutes: 1, needs: []string{prebuilt, olderReleases},
	about: "A flooded node of 512 MiB serves a quiet tenant, and recovers. It needs ulimit -n 20000.",
	steps: []step{{dir: "test/generated/crowd"}},
}, {
	name: "race", needs: []string{"race-binary"},
	about: "The race detector finds nothing in the production example, with reloads and upgrades under traffic.",
	steps: []step{{dir: "test/drills/race"}},
}, {
	name: "access", minutes: 1, needs: []string{prebuilt},
	about: "No caller reaches a route that is closed to it, even during a change.",
	steps: []step{
		{dir: "test/generated/access"}, {dir: "conf", run: "TestChecksAgreeWithTheRouter"},
		{dir: "cmd/importer/draft", run: "TestNoImportReachesFurther"},
		{dir: "cmd/importer/draft", run: "TestContainersAreServedAsTraefikSelectsThem"},
		{dir: "cmd/importer/draft", run: "TestTheListHasWhatStrangersReach"},
		{dir: "cmd/importer/draft", run: "TestPort80ChangesNothingThatNginxServedWithTLS"},
	},
}, {
	name: "handlers", minutes: 2, needs: []string{prebuilt, "env-frameworks"},
	about: "No spelling of a request runs a handler of FastAPI, Django or Flask past the rules of its route.",
	steps: []step{{dir: "test/generated/handlers"}},
}, {
	name: "init", minutes: 1, needs: []string{prebuilt},
	about: "For any document and token, sluice init fails with a message, or opens only health checks.",
	steps: []step{{dir: "test/generated/apifile"}},
}, {
	name: "shadow", minutes: 1, needs: []string{prebuilt},
	about: "No customer notices a shadow limit, and it reports what it would reject.",
	steps: []step{{dir: "test/generated/shadow"}},
}, {
	name: "differ", minutes: 1, needs: []string{prebuilt},
	about: "sluice forwards and balances requests as nginx or HAProxy does.",
	steps: []step{{dir: "test/generated/differ"}},
}, {
	name: "released", minutes: 1, needs: []string{prebuilt},
	about: "Scripts of the last release and data of each release work, and a real node of 0.10.0 is refused.",
	steps: []step{
		{dir: "test/generated/released"},
		{dir: "test/e2e/upgrade", run: "TooOld"},
	},
}, {
	name: "sim", minutes: 1,
	about: "Quotas hold through changes and faults of a simulated cluster.",
	steps: []step{{dir: "loadtest/sim", skip: "ManyProcesses"}},
}, {
	name: "addresses", minutes: 1,
	about: "Shared counts of addresses have no request twice, or outside its window.",
	steps: []step{
		{dir: "node/member", run: "NoSharedRequest"},
		{dir: "limiter", run: "AddressMessages|AMillionAddresses"},
	},
}, {
	name: "lives", minutes: 2, needs: []string{prebuilt, olderReleases},
	about: "They also hold with real processes, and through upgrades and restarts from releases.",
	steps: []step{{dir: "loadtest/limits/life"}},
}, {
	name: "ledger", minutes: 1, needs: []string{prebuilt},
	about: "Each served request is reported and billed exactly once.",
	steps: []step{
		{dir: "tenant/consumption", run: "Ledger"},
		{dir: "test/e2e/billing", run: "CustomersPay|EachEnding|ABudgetHolds"},
	},
}, {
	name: "failovers", minutes: 1,
	about: "Every node enforces the right policies after PostgreSQL has lost writes.",
	steps: []step{{dir: "tenant/store", run: "Failovers|EveryPolicyComesBack"}},
}, {
	name: "changes", minutes: 1, needs: []string{prebuilt},
	about: "Generated files, errors, commands and Kubernetes objects meet no bug, and each step of an upgrade may fail.",
	steps: []step{
		{dir: "proxy", run: "ErrorBodyHasTheOperatorsStructure"},
		{dir: "node", run: "MeetNoBug|AFailedUpgrade"},
		{dir: "node/kube/translate", run: "AnUpdateEquals"},
		{dir: "test/e2e/commands", run: "AChangeChangesOnly"},
	},
}, {
	name: "errors", minutes: 1,
	about: "On sites with usual errors, error_rate pages as the reference says, or a ticket names the tenant.",
	steps: []step{{dir: "telemetry/alert", run: "GeneratedFaults"}},
}, {
	name: "markup", minutes: 1,
	about: "What a client wrote stays text in alerts, and their commands still work.",
	steps: []step{{dir: "telemetry/alert", run: "StaysText|KeepsItsArguments"}},
}, {
	name: "waf", minutes: 1,
	about: "The firewall finds what its engine finds, passes installed texts, and keeps its budget of CPU time.",
	steps: []step{{dir: "waf/crs", run: "HeldBackCorpus|OperatorsOwnRules|InstalledTexts|PaddingHides|Worst$"}},
}, {
	name: "fuzz", minutes: 3,
	about: "Fuzz targets in the order of the seed, each for 20 s or more. MINUTES=40 reaches all.",
}, {
	name: "shuffle", needs: []string{"tested"},
	about: "The tests beside the code pass in the order of the seed.",
}, {
	name:  "growth",
	about: "Work grows no faster with size than it should, and a token's lookup allocates nothing with the profile.",
	steps: []step{
		{dir: "cluster", run: "GrowthWith"},
		{dir: "conf", run: "GrowthWith"},
		{dir: "limiter/lease", run: "GrowthWith"},
		{dir: "loadtest/sim", run: "GrowthWith"},
		{dir: "node", run: "GrowthWith"},
		{dir: "tenant/store", run: "GrowthWith"},
		{dir: "tenant/auth", run: "AHit_AllocatesNothing", env: withProfile},
	},
}, {
	name: "large", needs: []string{prebuilt},
	about: "100,000 tenants, 40,000 routes, 10,000 domains, 2,000 processes, full stores of sessions, a million races.",
	steps: []step{
		{dir: "proxy/wire/httpserver", run: "MovesRaceWith"},
		{dir: "loadtest/sim", run: "ManyProcesses"},
		{dir: "tenant/consumption", run: "HundredThousand|AMonthWithFaults"},
		{dir: "tenant/preview", run: "ThreeThousand"},
		{dir: "tenant/login", run: "MemoryOfASession"},
		{dir: "tenant/login/session", run: "AFullStore"},
		{dir: "test/e2e/cluster", run: "HundredThousand"},
		{dir: "test/e2e/kube", run: "CostOfAChange|Memory"},
		{dir: "test/e2e/tls", run: "TenThousand|DomainsInACluster"},
		{dir: "test/e2e/ui", run: "HundredThousand"},
	},
}, {
	name: "fastapi", needs: []string{prebuilt, "env-fastapi-newest"},
	about: "The newest FastAPI and uvicorn work behind sluice.",
	steps: []step{
		{dir: "examples/fastapi", env: newestFastAPI},
		{dir: "test/e2e/proxy", env: newestFastAPI},
		{dir: "test/e2e/docs", env: newestFastAPI},
	},
}, {
	name: "mcp", needs: []string{prebuilt, "env-mcp"},
	about: "MCP's conformance suite and SDKs pass the guard, and no spelling runs a forbidden tool.",
	steps: []step{{dir: "test/e2e/mcp"}, {dir: "test/external/mcp"}},
}, {
	name: "neighbours", needs: []string{prebuilt, "env-authorizers"},
	about: "Traefik, oauth2-proxy, OPA, two providers of logins, Stripe's mock and sqlmap.",
	steps: []step{
		{dir: "test/external/authorizers"},
		{dir: "test/external/login"},
		{dir: "test/e2e/auth", run: "LoginOnThreeNodes"},
		{dir: "tenant/consumption/billing", run: "StripeMock"},
		{dir: "test/external/sqlmap"},
	},
}, {
	name: "collector", needs: []string{"tested"},
	about: "The OpenTelemetry Collector's OTLP receiver gets all logs and spans, despite an outage.",
	steps: []step{{dir: "test/external/collector"}},
}, {
	name: "apps", needs: []string{prebuilt, "env-gitea", "env-litellm", "env-mlflow", "env-prefect"},
	about: "Gitea, LiteLLM, MLflow and Prefect work behind the file of sluice init, and the production example.",
	steps: []step{{dir: "test/external/apps"}},
}, {
	name: "systemd", needs: []string{prebuilt},
	about: "Stops, upgrades and crashes under the real systemd. It needs root and cgroup v2.",
	steps: []step{{dir: "test/external/systemd"}},
}, {
	name: "env-files", minutes: 1,
	about: "Commands read random files of variables as systemd's own library does.",
	steps: []step{{dir: "cmd/cli", run: "RandomEnvironmentFiles"}},
}, {
	name: "conformance", needs: []string{"tested", "env-kubernetes"},
	about: "The Gateway API's official suite, in a Kubernetes cluster on this machine. It needs root.",
	steps: []step{{dir: "test/external/conformance", run: "Conformance"}},
}, {
	name: "chart", needs: []string{"tested", "env-kubernetes"},
	about: "Helm renders the files of sluice init as the Kubernetes guide says. It needs no cluster.",
	steps: []step{{dir: "test/external/chart"}},
}, {
	name: "macos", needs: []string{"lint-macos"},
	about: "The program compiles for macOS.",
}, {
	name: "conformance-drills", byName: true, needs: []string{"tested", "env-kubernetes"},
	about: "In such a cluster: the chart's rights and policies, a pod that stops, and faults under load.",
	steps: []step{{dir: "test/external/conformance", run: "Chart|Drain|Drill"}},
}, {
	name: "k6", byName: true, needs: []string{"bin/k6", prebuilt},
	about: "The k6 scripts tell good gateways from bad ones. It needs your own k6 on the PATH.",
	steps: []step{{dir: "test/external/k6"}},
}, {
	name: "triples", byName: true, minutes: 600,
	about: "Every sequence of three operations in the simulation. It ends when all are played.",
	steps: []step{{dir: "loadtest/sim", run: "^TestTriples$"}},
}, {
	name: "upgrade-test", byName: true, minutes: 10, needs: []string{prebuilt},
	about: "All tests of upgrades, with five under load for each minute.",
	steps: []step{{dir: "test/timed/upgrade"}, {dir: "test/e2e/upgrade"}},
}}

// withProfile compiles tests with the recorded profile, like a release. The profile changes which calls are inlined,
// and with that which values escape to the heap.
var withProfile = []string{"GOFLAGS=-trimpath -pgo=$PWD/cmd/sluice/default.pgo"}

// newestFastAPI gives tests the newest versions, and their short form.
var newestFastAPI = []string{"SLUICE_TEST_PYTHON=$PWD/bin/env/fastapi-newest/bin/python", "SLUICE_LONG="}
