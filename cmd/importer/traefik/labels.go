package traefik

import (
	"cmp"
	"errors"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"sluice/cmd/importer/draft"
	"sluice/internal/textfile"
)

// compose makes the configuration of a Compose file: the static one from the arguments and the environment of Traefik,
// and the dynamic one from the labels of containers.
type compose struct {
	file       string
	tree       *yaml.Node
	doubtful   *yaml.Node // has the routers of the containers in doubt, so that they displace none of the others
	containers []draft.Value
	selection  *selection
	values     *draft.Variables
	remarks    []draft.Remark
	leftOut    []leftOutRouter

	silentValues *draft.Variables // for texts that are not in the result, so that an unset variable needs no remark
}

// leftOutRouter is a label of a router, in a container that Traefik plainly does not serve.
type leftOutRouter struct {
	name      string // in lower case
	container draft.Source
	why       string
	tls       bool // this label is about TLS
}

// newCompose reads the static configuration in a Compose file, and adds to the selection.
func newCompose(file string, root draft.Value, variables *draft.Variables, s *selection) *compose {
	c := &compose{
		file:         file,
		tree:         draft.Mapping(1),
		doubtful:     draft.Mapping(1),
		containers:   root.Get("services").Members(),
		selection:    s,
		values:       variables.WithReference(reference),
		silentValues: variables.WithReference(reference),
	}
	for _, container := range c.containers {
		c.static(container)
		s.addContainer(container, c.silentValues)
	}
	for _, config := range root.Get("configs").Members() {
		// The content may be the static configuration. Any other text has no providers.
		static, err := draft.Parse(file, []byte(c.silentValues.Expand(config.Get("content").Text())))
		if err == nil {
			s.addProviders(static.Get("providers"))
		}
	}
	return c
}

// addLabels adds the dynamic configuration. The selection must be complete.
func (c *compose) addLabels() {
	for _, container := range c.containers {
		why := c.selection.objection(container)
		switch {
		case why == "":
			c.labels(c.tree, container)
		case c.selection.rejects(container, c.silentValues):
			c.leaveOut(container, why)
		default:
			c.addDoubtful(container, why)
		}
	}
	c.remarks = append(c.remarks, c.values.Remarks()...)
}

// addDoubtful adds and marks the routers of a container that Traefik may or may not serve. Its middlewares and services
// could open the routers of other containers. So the former are only marked, and the latter get names of their own.
func (c *compose) addDoubtful(container draft.Value, why string) {
	why = "the container " + container.Key() + " is in doubt, because " + why
	own := draft.Mapping(1)
	routers := c.labels(own, container)
	line := container.Source().Line
	if middlewares := find(own, "http", "middlewares"); middlewares != nil {
		for _, m := range draft.NewValue(c.file, middlewares).Members() {
			set(c.doubtful, []string{"http", "middlewares", m.Key(), inDoubt}, why, line)
		}
	}
	for _, name := range routers {
		set(own, []string{"http", "routers", name, inDoubt}, why, line)
		router := find(own, "http", "routers", name)
		service := strings.TrimSuffix(text(router, "service"), "@docker")
		if servers := find(own, "http", "services", service); servers != nil {
			service += "-in-doubt"
			put(c.doubtful, servers, "http", "services", service)
			put(router, draft.Scalar(line, service), "service")
		}
		if find(c.doubtful, "http", "routers", name) != nil { // the router of an earlier container stays closed, too
			name += "-" + container.Key()
		}
		put(c.doubtful, router, "http", "routers", name)
	}
	for _, file := range []draft.Value{container.Get("label_file"), container.Get("extends").Get("file")} {
		if file.Exists() && len(routers) == 0 { // its routers may be in that file
			c.remarks = append(c.remarks, draft.Remark{Source: file.Source(), Why: why, Protects: true})
		}
	}
}

// leaveOut says why the labels of a container do not count, if they configure anything.
func (c *compose) leaveOut(container draft.Value, why string) {
	configures := false
	for _, l := range labelsOf(container) {
		path := strings.Split(strings.ToLower(c.silentValues.Expand(l.name)), ".")
		if len(path) < 5 || path[0] != "traefik" {
			continue
		}
		configures = true
		if path[1] == "http" && path[2] == "routers" {
			c.leftOut = append(c.leftOut, leftOutRouter{
				name:      path[3],
				container: container.Source(),
				why:       why,
				tls:       path[4] == "tls" && l.value != "false",
			})
		}
	}
	if configures {
		c.remarks = append(c.remarks, container.Lost("the container is left out, because "+why)...)
	}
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

func isEnableLabel(l pair) bool { return strings.EqualFold(l.name, enableLabel) }

// traefikImage matches the images of Traefik itself.
var traefikImage = regexp.MustCompile(`(?:^|/)traefik(?:$|[:@])`)

// flags returns the flags in an argument or in a whole command. The value of constraints may have spaces.
func flags(argument draft.Value) (all []pair) {
	words := strings.Fields(argument.Text())
	for len(words) > 0 {
		end := len(words)
		if next := slices.IndexFunc(words[1:], isFlag); next >= 0 {
			end = 1 + next
		}
		text := words[0]
		if strings.Contains(strings.ToLower(text), ".constraints") {
			text = strings.Join(words[:end], " ")
		}
		words = words[end:]
		if !isFlag(text) {
			continue
		}
		name, value, given := strings.Cut(strings.Trim(text, quotes)[len("--"):], "=")
		if !given {
			value = "true"
		}
		all = append(all, pair{name, strings.Trim(value, quotes), argument})
	}
	return all
}

// quotes may surround a flag or its value in a command that is one text.
const quotes = `"'`

func isFlag(word string) bool { return strings.HasPrefix(strings.TrimLeft(word, quotes), "--") }

// static adds the settings of Traefik itself: the flags and the environment of its container.
func (c *compose) static(container draft.Value) {
	var settings []pair
	for _, command := range []draft.Value{container.Get("entrypoint"), container.Get("command")} {
		for _, argument := range append(command.List(), command) {
			settings = append(settings, flags(argument)...)
		}
	}
	for _, v := range pairs(container.Get("environment")) {
		if name, ok := settingOf(v.name); ok {
			settings = append(settings, pair{name, v.value, v.from})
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
		case selects(path):
			c.selection.addSetting(path[2], c.values.Expand(s.value), s.from.Source().File)
		default:
			omitted = append(omitted, s.from.Omit(s.name))
		}
	}
	isTraefik := len(omitted) < len(settings) || traefikImage.MatchString(container.Get("image").Text())
	if isTraefik {
		c.remarks = append(c.remarks, omitted...)
		c.addPorts(container.Get("ports").List())
	}
	isTraefik = isTraefik || container.Key() == "traefik" // Its image may be in another file.
	if isTraefik && container.Get("extends").Exists() {
		c.selection.unread = "extends"
	}
	files := container.Get("env_file")
	for _, entry := range append(files.List(), files) {
		name := cmp.Or(entry.Text(), entry.Get("path").Text())
		if name == "" {
			continue
		}
		err := c.addEnvFile(filepath.Dir(entry.Source().File), c.silentValues.Expand(name))
		if err != nil && isTraefik {
			c.selection.unread = "the unreadable env_file " + name
			if wrong, ok := errors.AsType[*textfile.EncodingError](err); ok {
				c.selection.unread += " (" + wrong.Error() + ")"
			}
		}
	}
}

// settingOf returns the name of the flag for which a variable of the environment stands.
func settingOf(variable string) (name string, ok bool) {
	name, ok = strings.CutPrefix(strings.ToLower(variable), "traefik_")
	return strings.ReplaceAll(name, "_", "."), ok
}

// addEnvFile adds the settings in an env_file that select containers. It takes no others, because such files are for
// secrets.
func (c *compose) addEnvFile(folder, file string) error {
	if !filepath.IsAbs(file) {
		file = filepath.Join(folder, file)
	}
	variables, err := draft.ReadEnvFile(file)
	for variable, value := range variables {
		name, ok := settingOf(variable)
		path := strings.Split(name, ".")
		if ok && selects(path) {
			c.selection.addSetting(path[2], c.values.Expand(value), file)
		}
	}
	return err
}

// Sections of the tree that Traefik has not. Their keys are ports of its container.
const (
	publicPorts  = "publicports" // published on a public address
	privatePorts = "ports"       // published only on an address that may not be public, which is the value
	webPorts     = "webports"    // published as 80 or 443, which is the value
)

// portWithHost matches an entry of ports such as 127.0.0.1:8080:80, with the host as its group.
var portWithHost = regexp.MustCompile(`^\[?(.+?)\]?:[^:]*:[^:]+$`)

// addPorts fills [publicPorts], [privatePorts] and [webPorts] from the entries of ports.
func (c *compose) addPorts(entries []draft.Value) {
	public := map[string]bool{}
	for _, entry := range entries {
		p := c.published(entry)
		for _, port := range p.inner {
			public[port] = public[port] || draft.ReachOf(p.host) == draft.Public
		}
	}
	for _, entry := range entries {
		p := c.published(entry)
		line := entry.Source().Line
		for i, port := range p.inner {
			switch {
			case !public[port]:
				set(c.tree, []string{privatePorts, port}, p.host, line)
			case draft.ReachOf(p.host) == draft.Public:
				set(c.tree, []string{publicPorts, port}, "", line)
			default:
				continue // the entry that reaches further decides
			}
			outer := strconv.Itoa(p.outer + i)
			if p.outer == 0 || !isWebPort(outer) {
				continue
			}
			web := set(c.tree, []string{webPorts, port}, outer, line)
			if outer == "80" {
				web.Value = outer // A port that is published as both takes plain requests.
			}
		}
	}
}

// publication is an entry of ports.
type publication struct {
	host  string   // the host's address; "": any
	outer int      // the host's port for the first inner one; 0: any
	inner []string // the container's TCP ports; none if they cannot be read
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
	outer, _, _ := strings.Cut(parts[len(parts)-2], "-")
	p.outer, _ = strconv.Atoi(outer)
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

// labels adds to a tree what the labels of a container say, and returns the names of its routers.
func (c *compose) labels(tree *yaml.Node, container draft.Value) (routers []string) {
	all := labelsOf(container)
	var services []string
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
		set(tree, path[1:], c.values.Expand(l.value), l.from.Source().Line)
	}
	onlyEnabled := slices.ContainsFunc(all, isEnableLabel) && len(routers) == 0 && len(services) == 0
	if onlyEnabled && !strings.Contains(container.Get("image").Text(), "traefik") {
		const why = "it has no router, so Traefik gave it one by its defaultRule; write a route"
		c.remarks = append(c.remarks, container.Lost(why)...)
	}
	if len(services) == 0 && len(routers) > 0 {
		services = []string{container.Key()}
	}
	for _, router := range routers {
		if at := find(tree, "http", "routers", router); at != nil {
			set(at, []string{"service"}, services[0], at.Line)
		}
	}
	for _, service := range services {
		address := settings[service+" url"]
		if address == "" {
			port := settings[service+" port"]
			if port == "" {
				used := slices.ContainsFunc(routers, func(router string) bool {
					return text(tree, "http", "routers", router, "service") == service
				})
				port = c.port(container, used)
			}
			scheme := cmp.Or(settings[service+" scheme"], "http")
			address = c.values.Expand(scheme + "://" + container.Key() + ":" + port)
		}
		addServer(tree, service, address, container.Source().Line)
	}
	return routers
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
func addServer(tree *yaml.Node, service, address string, line int) {
	servers := set(tree, []string{"http", "services", service, "loadBalancer", "servers"}, "", line)
	*servers = *draft.Sequence(servers.Line, append(servers.Content, server(address, line))...)
}

// reference matches $NAME, ${NAME}, ${NAME:-otherwise}, and $$ for a plain dollar sign.
var reference = regexp.MustCompile(`\$\$|\$(?<name>\w+)|\$\{(?<name2>\w+)(?::?-(?<otherwise>[^}]*)|:?[?+][^}]*)?\}`)
