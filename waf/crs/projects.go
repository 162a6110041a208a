package crs

import (
	"strings"

	"sluice/internal/must"
)

// keepProjects removes common project files from the lists of files that no path and no argument may contain. On a web
// server they are there by mistake, but services store the files of others, and pages load their settings from
// /config.json. In a path, names of hidden files must begin a segment, because git reads repositories from paths such
// as /org/name.git/info/refs.
func (f rootFS) keepProjects() {
	for list, ofPaths := range map[string]bool{"restricted-files.data": true, "lfi-os-files.data": false} {
		names := must.Get(f.ReadFile(coreDir + list))
		var kept strings.Builder
		for line := range strings.Lines(string(names)) {
			if ofProjects().MatchString(strings.TrimSpace(line)) {
				continue
			}
			if ofPaths && strings.HasPrefix(line, ".") && !endings().MatchString(line) {
				kept.WriteString("/")
			}
			kept.WriteString(line)
		}
		f[coreDir+"api-"+list] = kept.String() // a new name, because the engine caches lists by name
		f.replace(coreDir+"REQUEST-930-APPLICATION-ATTACK-LFI.conf", "@pmFromFile "+list, "@pmFromFile api-"+list)
	}
}

var ofProjects = expression(`(?i)^/?(?:` +
	`config(?:[._-](?:dev|prod|sample|test))?\.(?:ini|json|py|rb|toml|txt|xml|ya?ml)|` +
	`(?:package|package-lock|packages|npm-shrinkwrap|composer|bower)\.json|(?:yarn|composer)\.lock|` +
	`(?:gruntfile|webpack\.config)\.js|compose\.ya?ml|dockerfile|thumbs\.db|desktop\.ini|coverage\.xml|phpcs\.xml(?:\.dist)?|` +
	`\.(?:git(?:ignore|attributes|keep|modules)|dockerignore|eslint(?:rc|ignore)|jshintrc|travis\.ya?ml|` +
	`gitlab-ci\.yml|coveralls\.yml|coverage|php_cs\.dist|phpcs\.xml(?:\.dist)?|yarnrc|bowerrc|vscode|idea|ds_store))$`)

// endings are the names on the list that may also follow another name: prod.env, old.htaccess, backup.sql.gz.
var endings = expression(`^\.(?:env\b|ht|sql|web\.|pass)`)
