package nginx

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	crossplane "github.com/nginxinc/nginx-go-crossplane"

	"sluice/conf/draft"
)

// server is a server block.
type server struct {
	block   *crossplane.Directive
	scope   *scope
	names   []string
	sockets []socket
	hosts   []string // patterns for the names
	unnamed bool     // there is none for some of them

	locations []*location
	entries   []entry
	routes    map[string][]*element // by scheme, where they are the same for all hosts
	ordered   map[*crossplane.Directive]int
	doubts    []draft.Remark // about what may refuse any request
	remarks   []draft.Remark
}

// order returns the place of a directive's routes among those of the server: that of the files.
func (s *server) order(from *crossplane.Directive) int {
	if s.ordered == nil {
		s.ordered = map[*crossplane.Directive]int{}
		var number func(block crossplane.Directives)
		number = func(block crossplane.Directives) {
			for _, d := range block {
				s.ordered[d] = len(s.ordered)
				number(d.Block)
			}
		}
		number(s.block.Block)
		s.ordered[s.block] = len(s.ordered)
	}
	return s.ordered[from]
}

// port returns the first port on which the server listens with TLS, or without, or "".
func (s *server) port(secure bool) string {
	if i := slices.IndexFunc(s.sockets, func(sock socket) bool { return sock.tls == secure }); i >= 0 {
		return s.sockets[i].port
	}
	return ""
}

// socket is an address that a server listens on.
type socket struct {
	host, port string
	tls, proxy bool
	first      bool // default_server
}

func newServer(im *importer, d *crossplane.Directive, s *scope) *server {
	srv := &server{block: d, scope: s}
	for _, n := range s.own("server_name") {
		im.use(n)
		srv.names = append(srv.names, n.Args...)
	}
	legacy := s.one("ssl") // ssl on; of old versions
	for _, l := range s.own("listen") {
		if sock, ok := parseListen(l.Args); ok {
			im.use(l)
			sock.tls = sock.tls || legacy != nil && slices.Contains(legacy.Args, "on")
			srv.sockets = append(srv.sockets, sock)
		} else if slices.Contains(l.Args, "quic") {
			im.use(l) // clients fall back to the TCP port beside it
		} else {
			im.loseAll(l, "sluice listens on TCP ports only")
		}
	}
	if legacy != nil {
		im.use(legacy)
	}
	if len(srv.sockets) == 0 {
		srv.sockets = []socket{{port: "80"}}
		if l := s.one("listen"); l != nil && strings.HasPrefix(strings.Join(l.Args, ""), "unix:") {
			srv.sockets = []socket{{host: "127.0.0.1", port: "8000"}} // for this machine alone, too
		}
	}

	return srv
}

// parseListen reads the arguments of listen.
func parseListen(args []string) (s socket, ok bool) {
	if len(args) == 0 || strings.HasPrefix(args[0], "unix:") || slices.Contains(args, "quic") {
		return socket{}, false
	}
	s.port = "80"
	address := args[0]
	if _, err := strconv.Atoi(address); err == nil {
		s.port = address
	} else if host, port, err := net.SplitHostPort(address); err == nil {
		s.host, s.port = host, port
	} else {
		s.host = strings.Trim(address, "[]")
	}
	if s.host == "*" || s.host == "0.0.0.0" || s.host == "::" {
		s.host = ""
	}
	if n, err := strconv.Atoi(s.port); err != nil || n < 1 || n > 65535 {
		return socket{}, false
	}
	s.tls = slices.Contains(args, "ssl")
	s.proxy = slices.Contains(args, "proxy_protocol")
	s.first = slices.Contains(args, "default_server") || slices.Contains(args, "default")
	return s, true
}

// web stands for the ports 80 and 443, which browsers take for one site.
const web = "80 or 443"

// group returns the name of what can be reached together with s.
func (s socket) group() string {
	switch {
	case s.host == "localhost" || net.ParseIP(s.host).IsLoopback():
		return s.host + ":" + s.port
	case s.port == "80" || s.port == "443":
		return web
	case s.port == "8443" && s.tls:
		return "8080" // as in containers without privileges
	}
	return s.port
}

// together returns the servers that can be reached together with the port, and says of each other one why it is not
// there.
func (im *importer) together(port string) (kept []*server, err error) {
	groups := map[string]bool{}
	switch {
	case port != "":
		for _, s := range im.servers {
			for _, sock := range s.sockets {
				if sock.port == port {
					groups[sock.group()] = true
				}
			}
		}
		if len(groups) == 0 {
			return nil, fmt.Errorf("no server listens on port %s", port)
		}
	case slices.ContainsFunc(im.servers, func(s *server) bool { return s.in(map[string]bool{web: true}) }):
		groups[web] = true
	default:
		groups[im.servers[0].sockets[0].group()] = true
	}
	for _, s := range im.servers {
		if s.in(groups) {
			kept = append(kept, s)
			continue
		}
		why := fmt.Sprintf("it listens on port %s only, but routes of sluice answer on every listener; "+
			"make a configuration of its own with: sluice import nginx --port %[1]s", s.sockets[0].port)
		im.draft.Remarks = append(im.draft.Remarks, draft.Remark{Source: source(s.block), Why: why})
		im.useAll(s.block)
	}
	im.confine(kept, groups)
	return kept, nil
}

// confine sees to it that no server can be reached from further away than before.
func (im *importer) confine(servers []*server, groups map[string]bool) {
	var all []socket
	for _, s := range servers {
		all = append(all, s.sockets...)
	}
	for _, s := range servers {
		s.sockets = slices.DeleteFunc(slices.Clone(s.sockets), func(sock socket) bool {
			shared := groups[web] || groups[sock.group()] ||
				!slices.ContainsFunc(servers, func(other *server) bool {
					return !other.in(map[string]bool{sock.group(): true})
				})
			if !shared {
				why := "other servers do not listen on port " + sock.port + ", and routes answer on every " +
					"listener; import it with --port"
				im.draft.Remarks = append(im.draft.Remarks, draft.Remark{Source: source(s.block), Why: why})
			}
			return !shared
		})
	}
	for _, s := range servers {
		for i := range s.sockets { // one ssl is enough for a port
			own := &s.sockets[i]
			own.tls = slices.ContainsFunc(all, func(sock socket) bool { return sock.port == own.port && sock.tls })
		}
		private := !slices.ContainsFunc(s.sockets, func(sock socket) bool {
			return !net.ParseIP(sock.host).IsPrivate()
		})
		if private && slices.ContainsFunc(all, func(sock socket) bool { return !net.ParseIP(sock.host).IsPrivate() }) {
			why := "this is for a private network, but routes of sluice answer on every listener"
			s.doubts = append(s.doubts, draft.Remark{Source: source(s.scope.one("listen")), Why: why})
		}
	}
}

func (s *server) in(groups map[string]bool) bool {
	return slices.ContainsFunc(s.sockets, func(sock socket) bool { return groups[sock.group()] })
}
