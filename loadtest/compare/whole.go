package main

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	lts "github.com/corazawaf/coraza-coreruleset/lts/v4"
)

// wholeProgram is the key in programs of nginx with Lua, Redis and ModSecurity, which does sluice's whole job.
const wholeProgram = "nginx-whole"

const (
	modSecurityModule = "/usr/lib/nginx/modules/ngx_http_modsecurity_module.so"

	// jemalloc replaces the C library's allocator, because ModSecurity allocates much.
	jemalloc = "libjemalloc.so.2"
)

// wholeFiles are the patterns of the files that the row needs beside those of luaProgram, where Debian installs them.
var wholeFiles = []string{
	modSecurityModule, "/usr/lib/*/" + jemalloc, "/usr/lib/*/lua/5.1/cjson.so", "/usr/share/lua/5.1/openssl/pkey.lua",
}

// ModSecurity returns the module that connects nginx to ModSecurity.
func (daySite) ModSecurity() string { return modSecurityModule }

// ErrorLog returns the file in which ModSecurity reports.
func (s site) ErrorLog() string { return filepath.Join(s.Dir, "error.log") }

// writeWholeFiles writes the script and the rules that whole-nginx.conf expects in dir.
func writeWholeFiles(dir string) error {
	script, err := fs.ReadFile(configs, "configs/whole-nginx.lua")
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(dir, "whole-nginx.lua"), script, 0o600); err != nil {
		return err
	}
	return writeRules(filepath.Join(dir, "rules"))
}

// wholeVersions returns the versions of the row's parts, but for nginx and Redis. Debian's packages tell them.
func wholeVersions() map[string]string {
	found := map[string]string{"Core Rule Set": strings.TrimPrefix(lts.Version, "v")}
	for name, pattern := range map[string]string{
		"LuaJIT":            "libluajit*-5.1-2",
		"lua-nginx-module":  "libnginx-mod-http-lua",
		"ModSecurity":       "libmodsecurity3*",
		"ModSecurity-nginx": "libnginx-mod-http-modsecurity",
		"jemalloc":          "libjemalloc2",
	} {
		version, err := exec.Command("dpkg-query", "--show", "--showformat=${source:Upstream-Version}", pattern).Output()
		if err == nil && len(version) > 0 {
			found[name] = string(version)
		}
	}
	return found
}
