package nginx

import (
	"regexp"
	"slices"
	"strings"

	crossplane "github.com/nginxinc/nginx-go-crossplane"

	"sluice/cmd/importer/draft"
)

// unneeded reports whether a directive only tunes nginx, so that it is listed without a remark of its own.
func unneeded(name string) bool {
	return slices.Contains(unneededNames, name) || begins(name, unneededPrefixes...) || setting(name)
}

var unneededPrefixes = []string{
	"worker_", "proxy_buffer", "proxy_headers_hash", "proxy_busy", "proxy_temp", "proxy_max_temp", "fastcgi_",
	"types_hash", "server_names_hash", "variables_hash", "map_hash", "ssl_session", "ssl_stapling", "ssl_ciphers",
	"ssl_prefer", "ssl_dhparam", "ssl_ecdh", "ssl_buffer", "ssl_trusted", "ssl_conf_command", "ssl_early",
	"open_file_cache", "client_body_buffer", "client_body_temp", "client_header_buffer", "large_client_header",
	"output_buffers", "postpone_output", "resolver", "keepalive", "send_", "tcp_", "lingering_", "http2", "http3",
	"quic_", "thread_pool", "proxy_socket", "uwsgi_", "scgi_", "access_log", "error_log", "log_", "gzip_", "brotli_",
	"zstd", "proxy_ssl_session", "proxy_ssl_protocols", "proxy_ssl_ciphers", "proxy_ssl_verify_depth", "proxy_cache_",
	"grpc_buffer", "grpc_socket", "otel_", "opentracing", "vhost_traffic_status", "subrequest_", "js_import",
	"js_path", "lua_",
}

var unneededNames = []string{
	"user", "pid", "daemon", "events", "use", "multi_accept", "accept_mutex", "load_module", "env", "pcre_jit",
	"timer_resolution", "lock_file", "master_process", "types", "default_type", "charset", "sendfile",
	"sendfile_max_chunk", "aio", "directio", "server_tokens", "reset_timedout_connection", "zone", "hash_bucket_size",
	"client_header_timeout", "client_body_timeout", "proxy_http_version", "proxy_request_buffering",
	"proxy_send_timeout", "proxy_bind", "proxy_pass_header", "chunked_transfer_encoding", "index", "root",
	"server_name_in_redirect", "port_in_redirect", "absolute_redirect", "merge_slashes", "msie_padding", "autoindex",
	"ignore_invalid_headers", "underscores_in_headers", "etag", "if_modified_since", "max_ranges", "ntlm", "state",
	"upstream", "break", "ssl_verify_depth", "log_not_found", "log_subrequest", "disable_symlinks",
	"recursive_error_pages", "rewrite_log", "uninitialized_variable_warn", "limit_req_zone", "limit_conn_zone",
	"limit_req_status", "limit_req_log_level", "limit_conn_status", "limit_conn_log_level", "proxy_ssl_server_name",
	"proxy_next_upstream_timeout", "satisfy", "ssl", "ssl_reject_handshake", "proxy_ignore_headers",
	"proxy_ignore_client_abort", "gunzip", "real_ip_recursive", "least_conn", "random", "least_time",
	// Where their variables matter, the directive with the variable is carried over, or is in a remark.
	"map", "geo", "split_clients", "set", "geoip_country", "geoip_city", "geoip2", "userid", "perl_set", "js_set",
	"auth_request_set", "set_by_lua_block", "valid_referers", "secure_link", "secure_link_md5",
}

func begins(text string, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(text, prefix) })
}

// unused reports whether a directive around locations is not needed, also because none of them has it: those are
// carried over with the locations.
func unused(name string) bool {
	inherited := begins(name,
		"gzip", "add_header", "expires", "client_max_body_size", "proxy_", "grpc_", "ssl_certificate", "ssl_protocols")
	return unneeded(name) || (inherited && reasons[name] == "")
}

// reasons says for common directives why they are not carried over.
var reasons = map[string]string{
	"if":                     "sluice has no condition like it; routes match hosts, paths, methods and headers",
	"error_page":             "services' errors are passed on; for errors of sluice, name an HTML file in error_pages",
	"proxy_cache":            "sluice has no cache",
	"rewrite":                "sluice has no rule like it; see request.path and redirect",
	"try_files":              "sluice serves no files",
	"proxy_redirect":         "see response.location",
	"limit_rate":             "sluice does not slow down responses",
	"limit_req":              "write a limit by address, tenant, subject or route",
	"limit_conn":             "write a limit with concurrent, by address, tenant, subject or route",
	"mirror":                 "name the service that gets the copies in mirror",
	"mirror_request_body":    "see body in mirror",
	"sub_filter":             "sluice does not change texts in bodies; for JSON see response.body",
	"proxy_intercept_errors": "services' errors are passed on",
	"fastcgi_pass":           "sluice speaks HTTP to services, not FastCGI",
	"uwsgi_pass":             "sluice speaks HTTP to services; start uwsgi with --http-socket",
	"scgi_pass":              "sluice speaks HTTP to services, not SCGI",
	"memcached_pass":         "sluice speaks HTTP to services",
	"alias":                  "sluice serves no files",
	"root":                   "sluice serves no files",
	"stub_status":            "see the metrics on the admin address",
	"return":                 "sluice cannot send this response",
	"proxy_set_body":         "see request.body",
	"proxy_cookie_flags":     "sluice does not add attributes to cookies",
	"set_real_ip_from":       "see listeners[].trusted_proxies",
	"real_ip_header":         "see listeners[].trusted_headers",
	"proxy_ssl_crl":          "sluice checks no revocation lists of services",
}

// credential reports whether a directive asks callers for a credential. Those that begin with its name are its
// settings.
func credential(name string) bool { return slices.Contains(credentialNames, name) }

var credentialNames = []string{
	"auth_basic", "auth_request", "auth_jwt", "auth_oidc", "auth_digest", "auth_ldap", "auth_pam", "auth_gss",
	"auth_require", "shib_request", "secure_link_secret",
}

// setting reports whether a directive is a setting of one for which credential holds.
func setting(name string) bool {
	for i := range name {
		if name[i] == '_' && credential(name[:i]) {
			return true
		}
	}
	return false
}

// guard reports whether a directive may refuse callers in a way that sluice has not: by a credential, by code, in a
// file that is not here, or because nobody here knows it.
func guard(d *crossplane.Directive) bool {
	name := d.Directive
	switch {
	case name == "server", name == "location", strings.HasSuffix(name, "_zone") && strings.HasPrefix(name, "limit_"):
		return false // there may be thousands, and each request passes them
	case name == "include":
		return !strings.Contains(d.Args[0], "*") || !serverFolders.MatchString(d.Args[0])
	case credential(name), strings.Contains(name, "access_by_lua"), strings.Contains(name, "rewrite_by_lua"),
		name == "js_access":
		return true
	case unneeded(name), setting(name), strings.HasPrefix(name, "modsecurity_"), harmlessModules.MatchString(name):
		return false
	}
	return !documented(name)
}

// documented reports whether nginx, or one of its common modules, has a directive.
func documented(name string) bool {
	modules := []crossplane.MatchFunc{
		crossplane.MatchOssLatest, crossplane.MatchNginxPlusLatest, crossplane.MatchLuaLatest,
		crossplane.MatchNjsLatest, crossplane.MatchHeadersMoreLatest, crossplane.MatchGeoip2Latest,
	}
	return slices.ContainsFunc(modules, func(match crossplane.MatchFunc) bool {
		_, known := match(name)
		return known
	})
}

// serverFolders matches the folders whose files have servers and modules of their own.
var serverFolders = regexp.MustCompile(`conf\.d/|sites-|servers/|vhosts?|modules|http\.d/`)

// harmlessModules matches the directives of other modules than nginx's that refuse nobody.
var harmlessModules = regexp.MustCompile(`^(?:brotli|pagespeed|passenger_|fancyindex|echo|subs_filter|` +
	`set_(?:un)?escape|cache_purge|srcache_|upload_|push_stream|nchan_|rtmp|vod_|dav_ext|` +
	`check$|check_(?:http|keep|shm|status)|stream_|datadog|opentelemetry|spdy_|upsync|` +
	`proxy_|fastcgi_|ssl_|cookie_flag|set_cookie_flag|security_headers|hide_server_tokens)`)

func guardReason(d *crossplane.Directive) string {
	switch {
	case d.Directive == "include":
		return "this file cannot be read here, and may reject callers"
	case d.Directive == "auth_jwt" || d.Directive == "auth_oidc":
		return "sluice needs the issuer in auth.issuers"
	case d.Directive == "modsecurity":
		return "the firewall is not carried over (see waf)"
	case credential(d.Directive):
		return draft.NotChecked
	}
	return draft.NotKnown
}

func isOff(d *crossplane.Directive) bool { return len(d.Args) > 0 && d.Args[0] == "off" }

// protects reports whether a directive, or one within it, refuses or authenticates callers.
func protects(d *crossplane.Directive) bool {
	switch {
	case isOff(d) || d.IsMapBlockParameter || d.Directive == "types":
		return false
	case d.Directive == "deny" || d.Directive == "internal" || guard(d):
		return true
	}
	return hasRefusal(crossplane.Directives{d}) || slices.ContainsFunc(d.Block, protects)
}

// limits reports whether a directive limits callers, or checks services.
func limits(d *crossplane.Directive) bool {
	return !isOff(d) && slices.Contains([]string{"limit_req", "limit_conn", "limit_rate", "proxy_ssl_crl"}, d.Directive)
}
