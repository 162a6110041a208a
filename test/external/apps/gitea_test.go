package apps

import "testing"

func TestGitea(t *testing.T) { gitea.test(t) }

const giteaSettings = `
[server]
HTTP_ADDR = 127.0.0.1
HTTP_PORT = 8000
PUBLIC_URL_DETECTION = auto
DISABLE_SSH = true
OFFLINE_MODE = true
[database]
DB_TYPE = sqlite3
SQLITE_TIMEOUT = 180000
[security]
INSTALL_LOCK = true
[cron.update_checker]
ENABLED = false
[log]
LEVEL = Error
`

var gitea = application{
	name: "Gitea",
	// Gitea needs an ordinary user, and the test is the root of its namespaces.
	serve: `echo '` + giteaSettings + `' >app.ini
		exec unshare --map-user=nobody gitea web --work-path "$HOME" --config "$HOME/app.ini"`,
	health: "/api/healthz",
	edits: []edit{
		{initFile, "limits.anonymous.requests", "1000", "The work exceeds 100 requests"},
		{productionFile, "routes.auth", "none", "Gitea has its own accounts"},
		{productionFile, "limits.anonymous.requests", "1000", "Its users have no tenant"},
		{productionFile, "routes.max_body", "100MiB", "Pushes and releases exceed 1 MiB"},
		{productionFile, "routes", "{name: editor, path: '/{owner}/{repo}/_edit/*'}", "The editor needs exclusions"},
		{productionFile, "waf.exclude", "{route: editor, argument: content, tag: attack-xss}", "It saves scripts"},
		{productionFile, "waf.exclude", "{route: editor, argument: content, rule: 921130}", "It saves HTML pages"},
		{productionFile, "waf.exclude", "{argument: content, tag: attack-rce}", "The wiki quotes shell commands"},
		{productionFile, "waf.exclude", "{argument: json.body, tag: attack-rce}", "Comments quote shell commands"},
	},
	fields: []field{
		{"GET", "/explore/repos?q=VALUE", ""},
		{"POST", "/user/login", "user_name=VALUE&password=" + passwordWord},
		{"POST", "/api/v1/user/repos?token=" + token, `{"name": "VALUE"}`},
		{"POST", "/production/shop/_edit/main/index.html", "tree_path=VALUE&content=shop"},
		{"GET", "/production/shop/src/branch/main/README.md?display=VALUE", ""},
	},
}
