package traefik

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"sluice/cmd/importer/draft"
)

// fromLabels returns the configuration that a Compose file makes: the dynamic one in the labels of containers, and the
// static one in the arguments and the environment of Traefik.
func fromLabels(file string, root draft.Value) (draft.Value, []draft.Remark) {
	c := compose{tree: draft.Mapping(1), values: draft.NewVariables(file, reference), exposed: true}
	c.silentValues = draft.NewVariables(file, reference)
	containers := root.Get("services").Members()
	for _, container := range containers {
		c.static(container)
	}
	// A file in which no container is enabled adds to another one.
	c.exposed = c.exposed || !slices.ContainsFunc(containers, hasEnableLabel)
	for _, container := range containers {
		c.labels(container)
	}
	return draft.NewValue(file, c.tree), append(c.remarks, c.values.Remarks()...)
}

// compose has the state of reading a Compose file.
type compose struct {
	tree    *yaml.Node
	values  *draft.Variables
	exposed bool // containers need no traefik.enable
	remarks []draft.Remark

	silentValues *draft.Variables // for texts that are not in the result, so that an unset variable needs no remark
}

// pair is a label, or a variable of the environment.
type pair struct {
	name, value string
	from        draft.Value
}

// pairs returns those of a list or a mapping.
func pairs(v draft.Value) (all []pair) {
	for _, e := range v.List() {
		name, value, _ := strings.Cut(e.Text(), "=")
		all = append(all, pair{name, value, e})
	}
	for _, m := range v.Members() {
		all = append(all, pair{m.Key(), m.Text(), m})
	}
	return all
}

func labelsOf(container draft.Value) []pair {
	return append(pairs(container.Get("labels")), pairs(container.Get("deploy").Get("labels"))...)
}

func isEnableLabel(l pair) bool { return strings.EqualFold(l.name, "traefik.enable") }

func hasEnableLabel(container draft.Value) bool {
	return slices.ContainsFunc(labelsOf(container), isEnableLabel)
}

// traefikImage matches the images of Traefik itself.
var traefikImage = regexp.MustCompile(`(?:^|/)traefik(?:$|[:@])`)

// static adds the settings of Traefik itself: the flags and the environment of its container.
func (c *compose) static(container draft.Value) {
	var settings []pair
	for _, argument := range append(container.Get("command").List(), container.Get("command")) {
		for word := range strings.FieldsSeq(argument.Text()) {
			if flag, ok := strings.CutPrefix(word, "--"); ok {
				name, value, given := strings.Cut(flag, "=")
				if !given {
					value = "true"
				}
				settings = append(settings, pair{name, value, argument})
			}
		}
	}
	for _, v := range pairs(container.Get("environment")) {
		if name, ok := strings.CutPrefix(strings.ToLower(v.name), "traefik_"); ok {
			settings = append(settings, pair{strings.ReplaceAll(name, "_", "."), v.value, v.from})
		}
	}
	var omitted []draft.Remark
	for _, s := range settings {
		path := strings.Split(s.name, ".")
		switch first := strings.ToLower(path[0]); {
		case len(path) > 1 && slices.Contains([]string{"accesslog", "tracing", "metrics", "serverstransport"}, first):
			set(c.tree, path, s.value, s.from.Source().Line) // for a remark
		case len(path) > 2 && (first == "entrypoints" || first == "certificatesresolvers"):
			set(c.tree, path, c.values.Expand(s.value), s.from.Source().Line)
		case len(path) > 2 && first == "providers" && strings.EqualFold(path[2], "exposedByDefault"):
			c.exposed = !strings.EqualFold(c.values.Expand(s.value), "false")
		default:
			omitted = append(omitted, s.from.Omit(s.name))
		}
	}
	isTraefik := len(omitted) < len(settings) || traefikImage.MatchString(container.Get("image").Text())
	if isTraefik {
		c.remarks = append(c.remarks, omitted...)
		c.addPorts(container.Get("ports").List())
	}
}

// Sections of the tree that Traefik has not. Their keys are ports of its container.
const (
	publicPorts  = "publicports" // the value is true if the host's port is 80 or 443
	privatePorts = "ports"       // published only on an address that may not be public, which is the value
)

// portWithHost matches an entry of ports such as 127.0.0.1:8080:80, with the host as its group.
var portWithHost = regexp.MustCompile(`^\[?(.+?)\]?:[^:]*:[^:]+$`)

// addPorts fills [publicPorts] and [privatePorts] from the entries of ports.
func (c *compose) addPorts(entries []draft.Value) {
	public, asSite := map[string]bool{}, map[string]bool{}
	for _, entry := range entries {
		p := c.published(entry)
		for _, port := range p.inner {
			public[port] = public[port] || draft.ReachOf(p.host) == draft.Public
			asSite[port] = asSite[port] || p.outer == "80" || p.outer == "443"
		}
	}
	for _, entry := range entries {
		p := c.published(entry)
		for _, port := range p.inner {
			if public[port] {
				set(c.tree, []string{publicPorts, port}, strconv.FormatBool(asSite[port]), entry.Source().Line)
			} else {
				set(c.tree, []string{privatePorts, port}, p.host, entry.Source().Line)
			}
		}
	}
}

// publication is an entry of ports.
type publication struct {
	host, outer string   // the host's address and port; "": any
	inner       []string // the container's TCP ports; none if they cannot be read
}

func (c *compose) published(entry draft.Value) (p publication) {
	field := func(name string) string { return entry.Get(name).Text() }
	long := field("host_ip") + ":" + field("published") + ":" + field("target") + "/" + field("protocol")
	text := cmp.Or(entry.Text(), long)
	expanded, protocol, _ := strings.Cut(c.silentValues.Expand(text), "/")
	if protocol != "" && !strings.EqualFold(protocol, "tcp") {
		return p
	}
	if match := portWithHost.FindStringSubmatch(expanded); match != nil {
		p.host = match[1]
	}
	parts := strings.Split(":"+expanded, ":")
	p.outer = parts[len(parts)-2]
	from, to, _ := strings.Cut(parts[len(parts)-1], "-")
	first, err := strconv.ParseUint(from, 10, 16)
	if err != nil || p.host != "" {
		c.values.Expand(text) // a variable without a value matters here, and gets its remark
	}
	if err != nil {
		return p
	}
	last, _ := strconv.ParseUint(to, 10, 16) // 0 without a range
	for port := first; port <= max(first, last); port++ {
		p.inner = append(p.inner, strconv.FormatUint(port, 10))
	}
	return p
}

// labels adds what the labels of a container say.
func (c *compose) labels(container draft.Value) {
	all := labelsOf(container)
	enabled := c.exposed
	explicit := false
	for _, l := range all {
		if isEnableLabel(l) {
			enabled = !strings.EqualFold(c.values.Expand(l.value), "false")
			explicit = true
		}
	}
	var routers, services []string
	settings := map[string]string{} // port and scheme, by service
	for _, l := range all {
		if !strings.HasPrefix(strings.ToLower(l.name), "traefik.") || isEnableLabel(l) {
			continue
		}
		path := strings.Split(c.values.Expand(l.name), ".")
		if len(path) < 5 {
			c.remarks = append(c.remarks, l.from.Omit(l.name))
			continue
		}
		if !enabled {
			if !explicit {
				const why = "Traefik ignores its labels, because it has no traefik.enable=true"
				c.remarks = append(c.remarks, container.Lost(why)...)
			}
			return
		}
		switch strings.ToLower(path[1] + "." + path[2]) {
		case "http.routers":
			draft.Add(&routers, path[3])
		case "http.services":
			draft.Add(&services, path[3])
		}
		ofServer := len(path) == 7 && strings.EqualFold(path[1]+path[2]+path[5], "httpservicesserver")
		if ofServer && slices.Contains([]string{"url", "port", "scheme"}, strings.ToLower(path[6])) {
			settings[path[3]+" "+strings.ToLower(path[6])] = c.values.Expand(l.value)
			continue
		}
		set(c.tree, path[1:], c.values.Expand(l.value), l.from.Source().Line)
	}
	onlyEnabled := explicit && enabled && len(routers) == 0 && len(services) == 0
	if onlyEnabled && !strings.Contains(container.Get("image").Text(), "traefik") {
		const why = "it has no router, so Traefik gave it one by its defaultRule; write a route"
		c.remarks = append(c.remarks, container.Lost(why)...)
	}
	if len(services) == 0 && len(routers) > 0 {
		services = []string{container.Key()}
	}
	for _, router := range routers {
		if at := find(c.tree, "http", "routers", router); at != nil {
			set(at, []string{"service"}, services[0], at.Line)
		}
	}
	for _, service := range services {
		address := settings[service+" url"]
		if address == "" {
			port := settings[service+" port"]
			if port == "" {
				used := slices.ContainsFunc(routers, func(router string) bool {
					return text(c.tree, "http", "routers", router, "service") == service
				})
				port = c.port(container, used)
			}
			scheme := cmp.Or(settings[service+" scheme"], "http")
			address = c.values.Expand(scheme + "://" + container.Key() + ":" + port)
		}
		c.addServer(service, address, container.Source().Line)
	}
}

// port returns the port that Traefik takes without a label: the lowest one of the container. used says whether a
// router has the service.
func (c *compose) port(container draft.Value, used bool) string {
	var ports []int
	for _, p := range append(container.Get("expose").List(), container.Get("ports").List()...) {
		text := c.values.Expand(cmp.Or(p.Text(), p.Get("target").Text()))
		text = text[strings.LastIndexByte(text, ':')+1:] // the container's side of 8080:80
		text = strings.TrimSuffix(text, "/tcp")
		text, _, _ = strings.Cut(text, "-") // the first of a range
		if n, err := strconv.Atoi(text); err == nil {
			ports = append(ports, n)
		}
	}
	if len(ports) > 0 {
		return strconv.Itoa(slices.Min(ports))
	}
	if used {
		const why = "Traefik took the port from the image; here it is 80, so correct the upstream"
		c.remarks = append(c.remarks, container.Lost(why)...)
	}
	return "80"
}

// addServer adds an address to a service, which several containers may have.
func (c *compose) addServer(service, address string, line int) {
	servers := set(c.tree, []string{"http", "services", service, "loadBalancer", "servers"}, "", line)
	*servers = *draft.Sequence(servers.Line, append(servers.Content, server(address, line))...)
}

// reference matches $NAME, ${NAME}, ${NAME:-otherwise}, and $$ for a plain dollar sign.
var reference = regexp.MustCompile(`\$\$|\$(?<name>\w+)|\$\{(?<name2>\w+)(?::?-(?<otherwise>[^}]*)|:?[?+][^}]*)?\}`)
