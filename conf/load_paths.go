package conf

import (
	"net/url"
	"os"
	"path/filepath"
	"strings"
)

// fileFinder returns a function that changes the name of a file so that it is valid from the working directory. A
// relative name counts from there if the file exists there, and otherwise from the folder of the configuration. The
// name of a file that is in neither becomes absolute, so that messages say where sluice looked for it.
func fileFinder(configuration string) func(name string) string {
	folder, gone := filepath.Abs(filepath.Dir(configuration)) // without a working directory, only absolute names work
	return func(name string) string {
		if _, err := os.Stat(name); err == nil || gone != nil || filepath.IsAbs(name) {
			return name
		}
		return filepath.Join(folder, name)
	}
}

// findInURL resolves the names of the files in the URL of a PostgreSQL database.
func findInURL(address Secret, find func(string) string) Secret {
	before, text, _ := strings.Cut(address.Reveal(), "?")
	query, err := url.ParseQuery(text)
	if err != nil || !strings.HasPrefix(before, "postgres") {
		return address // its reader reports the error
	}
	found := false
	for _, name := range []string{"sslrootcert", "sslcert", "sslkey"} {
		if was := query.Get(name); was != "" && was != "system" { // the system's own CAs
			now := find(was)
			query.Set(name, now)
			found = found || now != was
		}
	}
	if !found {
		return address
	}
	return Secret(before + "?" + query.Encode())
}
