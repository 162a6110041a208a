package apps

import "testing"

func TestPrefect(t *testing.T) { prefect.test(t) }

var prefect = application{
	name:  "Prefect",
	serve: "exec prefect server start --host 127.0.0.1 --port 8000 --no-ui",
	env: []string{
		"DO_NOT_TRACK=1", "PREFECT_SERVER_ANALYTICS_ENABLED=false",
		"PREFECT_CLOUD_ENABLE_ORCHESTRATION_TELEMETRY=false",
		"PREFECT_SERVER_DATABASE_TIMEOUT=180", // a busy machine holds SQLite's lock for long
	},
	health:   "/api/health",
	document: "/api/openapi.json",
	edits: []edit{
		{initFile, "limits.anonymous.requests", "1000", "The work exceeds 100 requests"},
		{productionFile, "waf.exclude", "{argument: json.data.value, tag: attack-sqli}", "A secret may contain quotes"},
		{productionFile, "services.app.health.timeout", "1m", "On a busy machine, Prefect stalls for more than 2 s"},
		{productionFile, "services.app.health.interval", "1m", "Checks must not overlap, so a failure shows later"},
		{productionFile, "services.app.openapi.url", "/api/openapi.json", "The API has its own document"},
	},
	fields: []field{
		{"POST", "/api/flows/", `{"name": "VALUE"}`},
		{"POST", "/api/flow_runs/filter", `{"flow_runs": {"name": {"like_": "VALUE"}}}`},
		{"POST", "/api/logs/", `[{"name": "VALUE", "level": 20, "message": "", "timestamp": "2026-03-01T00:00:00Z"}]`},
		{"POST", "/api/block_documents/", `{"name": "VALUE", "data": {"value": "` + passwordWord + `"}}`},
	},
}
