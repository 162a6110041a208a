package conf

import (
	"cmp"
	"math"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"sluice/internal/must"

	"go.yaml.in/yaml/v3"
)

// fallback is a default, written as in a file, and its reason.
type fallback struct {
	value  string
	reason string
}

// defaults has every default by struct and key. deriveDefaults fills in those that depend on other settings.
var defaults = map[string]fallback{
	"Document.listeners": {`[{address: ":8080"}]`, "a first try needs no privileged port and no certificate"},
	"Document.tiers":     {`{standard: {requests: 1000}, premium: {requests: 5000}, enterprise: {requests: 10000}}`, "three common sizes; your own tiers replace them all"},

	"Node.data_dir":        {`./data`, "next to the process, so that a first start needs no rights elsewhere"},
	"Node.drain_delay":     {`0s`, "without a load balancer in front, a node can stop at once; otherwise use the time that the balancer takes to notice"},
	"Node.drain_timeout":   {`30s`, "service managers wait at least this long; a transfer that takes longer is cut off"},
	"Node.upgrade_timeout": {`30s`, "many times what a healthy start takes with certificates, key sets and caches; the old process serves meanwhile"},

	"Listener.engine":        {`auto`, "there is one server"},
	"Listener.encoded_slash": {`same_route`, "GitLab, npm and others have such paths, and no service gets a path that belongs to another route"},
	"Listener.max_header":    {`64KiB`, "tokens with many permissions fit, and a client that sends no body holds little memory"},

	"ListenerTimeouts.header": {`60s`, "as long as nginx waits; small devices need many seconds for a TLS handshake"},
	"ListenerTimeouts.write":  {`60s`, "a client that has lost its network comes back within that, or not at all"},
	"ListenerTimeouts.idle":   {`75s`, "longer than the 60s of common load balancers, so that they close connections before sluice does"},

	"ACME.url":            {`https://acme-v02.api.letsencrypt.org/directory`, "Let's Encrypt, whose certificates every browser accepts"},
	"ACME.give_up":        {`7d`, "a mistake is noticed within a week, also during holidays"},
	"ACMEDNS.wait":        {`2m`, "most providers publish a record within a minute"},
	"DNSUpdate.algorithm": {`hmac-sha256`, "what tsig-keygen and keymgr choose"},
	"ClientTLS.mode":      {`required`, "whoever asks for certificates usually wants nobody without one"},
	"TLS.min_version":     {`"1.2"`, "RFC 8996 forbids older ones; 1.3 alone still shuts out some clients"},

	"Admin.address": {`127.0.0.1:9090`, "only this machine has control until you decide otherwise"},

	"AdminAudit.keep": {`400d`, "a month can be compared with the same month of the year before"},

	"AdminSession.idle_timeout": {`1h`, "after that time without use, the operator has probably left"},
	"AdminSession.max_age":      {`12h`, "one sign-in for the longest shift"},

	"Redis.timeout": {`50ms`, "far above a healthy round trip, and too short for a client to notice"},
	"Cluster.bind":  {`0.0.0.0:7946`, "the usual port of the gossip library"},
	"Cluster.label": {`sluice`, "keeps other users of the gossip library on the network apart"},

	"Kubernetes.controller":                  {`sluice.dev/gateway-controller`, "the name in the chart's GatewayClass"},
	"GatewayService.type":                    {`LoadBalancer`, "a Gateway is for clients outside the cluster"},
	"GatewayService.external_traffic_policy": {`Cluster`, "it works with every load balancer"},

	"Auth.cache_tokens":        {`100000`, "for most platforms, all callers of an hour"},
	"Auth.expired_streams":     {`end`, "a token's permissions end with it; clients open the stream again with their next one"},
	"Issuer.algorithms":        {`[RS256, ES256, EdDSA]`, "what identity providers sign with; add others only when you know why"},
	"Issuer.tenant_claim":      {`org_id`, "where Auth0 puts the organization"},
	"Issuer.permissions_claim": {`permissions`, "where Auth0 puts the permissions"},
	"Issuer.leeway":            {`30s`, "clocks with NTP differ by less than a second, but those of virtual machines that were resumed by more"},
	"Login.send_token":         {`access`, "it is the token that is meant for services"},
	"Login.path":               {`/oauth2`, "as oauth2-proxy, whose callback URL the provider may know already"},
	"Login.logout":             {`issuer`, "otherwise the next visit logs the same person in again without a question"},
	"Login.idle_timeout":       {`2h`, "longer than a meeting or a lunch"},
	"Login.max_age":            {`24h`, "the provider is asked again each day"},
	"APIKeys.header":           {`X-API-Key`, "the usual name"},
	"APIKeys.prefix":           {`slc`, "secret scanners find a leaked key by it"},
	"TenantHeader.name":        {`X-Tenant-ID`, "the usual name"},
	"TenantHeader.trust":       {`never`, "a header is not a credential"},

	"Alerts.interval":       {`10s`, "soon enough for people, at a hundredth of a processor at most"},
	"Alerts.group_wait":     {`10s`, "things that fail together are reported together"},
	"Alerts.repeat":         {`4h`, "often enough that nobody forgets it, and not every hour"},
	"Webhook.format":        {`generic`, "it has all details"},
	"Webhook.severity":      {`info`, "all alerts"},
	"Webhook.timeout":       {`10s`, "chat services can take that long on a bad day"},
	"Alertmanager.severity": {`info`, "it routes alerts itself"},
	"Alertmanager.timeout":  {`10s`, "the same as for webhooks"},
	"Email.severity":        {`info`, "all alerts"},
	"MailOAuth.scope":       {`https://outlook.office365.com/.default`, "Exchange Online requires it"},
	"Email.timeout":         {`30s`, "mail servers delay unknown senders"},

	"Usage.mode":        {`on`, "nobody can count last month's requests afterwards"},
	"Usage.keep_hours":  {`90d`, "an invoice is disputed within a quarter of a year"},
	"Usage.keep_days":   {`762d`, "25 months, so that a month can be compared with those of two years before"},
	"UsageExport.event": {`api_usage`, "it says what the events are"},
	"UsageExport.value": {`served`, "customers do not expect to pay for refusals and failures"},
	"UsageExport.every": {`1h`, "receivers charge by the event, and Stripe waits an hour before it finalizes an invoice"},

	"Limit.per":           {`1h`, "quotas are sold by the hour"},
	"Limit.window":        {`sliding`, "a fixed window admits twice the limit around its edge"},
	"RouteLimit.by":       {`tenant`, "one tenant must not use up another's share"},
	"Limits.default_tier": {`standard`, "the smallest tier"},
	"Limits.anonymous":    {`{requests: 100}`, "enough to try an API, too little to scrape it"},
	"Limits.mode":         {`enforce`, "a limit that is not enforced protects nothing"},
	"Limits.durable":      {`true`, "otherwise a client that can crash a node would get new quotas; the cost is a disk sync for every 300th part of a quota, which many tenants share"},
	"Limits.partition":    {`available`, "a fault of the limiter must not refuse good traffic"},

	"Service.protocol":        {`auto`, "nearly every service supports it"},
	"Service.balance":         {`least_request`, "a slow upstream gets fewer requests automatically"},
	"Capacity.wait":           {`1s`, "an interactive client that waits longer has usually given up or tried again"},
	"Service.max_idle":        {`256`, "a burst can reuse its connections; more would cost the upstream memory"},
	"Service.via":             {`false`, "nginx and HAProxy send none, and nginx as a service does not compress for requests that have it"},
	"UpstreamTLS.legacy":      {`false`, "servers with a public certificate have not needed it for years"},
	"Upstream.weight":         {`1`, "equal shares"},
	"Sticky.path":             {`/`, "all routes to the service share the session"},
	"Sticky.same_site":        {`lax`, "a link from another site leads to the same session"},
	"Sticky.http_only":        {`true`, "no script needs it"},
	"ServiceTimeouts.request": {`60s`, "as long as nginx waits; long polls are made to end before that"},
	"ServiceTimeouts.idle":    {`60s`, "event streams usually send something more often than that"},
	"Retry.attempts":          {`2`, "the second try finds another upstream; a third would add load to a service in trouble"},
	"Retry.budget":            {`20%`, "a failing service must not get twice the load"},
	"Retry.backoff":           {`25ms`, "long enough for a worker to restart its event loop, too short to notice"},
	"Retry.on":                {`[connect, reset]`, "in both cases the upstream has not answered"},
	"Health.path":             {`/health`, "the usual path"},
	"Health.interval":         {`5s`, "an outage is noticed within ten seconds"},
	"Health.timeout":          {`2s`, "a healthy answer takes milliseconds"},
	"Health.unhealthy":        {`2`, "one lost packet is not an outage"},
	"Health.healthy":          {`1`, "capacity comes back at once"},
	"Eject.errors":            {`5`, "five failures in a row are not chance"},
	"Eject.for":               {`30s`, "about the time of a restart"},
	"Eject.max":               {`50%`, "the other half must carry the load"},
	"Breaker.errors":          {`5`, "five failures in a row are not chance"},
	"Breaker.failures":        {`25%`, "an upstream that fails half of its requests is found within seconds"},
	"Breaker.requests":        {`20`, "fewer say little about a share"},
	"Breaker.window":          {`10s`, "long enough for a judgement, short enough to forget a hiccup"},
	"Breaker.for":             {`5s`, "a trial costs at most one request, so it may come soon"},
	"OpenAPI.validate":        {`report`, "a document may lag behind its service, so first read what would be refused"},
	"OpenAPI.undocumented":    {`refuse`, "a path that nobody documented may be open by mistake"},
	"OpenAPI.refresh":         {`30s`, "the new document of a deployed service applies soon after"},
	"Accept.encoding":         {`utf8`, "services interpret other bytes in different ways"},

	"Route.auth":             {`required`, "a route is open only by an explicit decision"},
	"Route.rewrite_response": {`[redirects]`, "a client that follows a redirect must reach the service again"},
	"Route.cost":             {`1`, "one request counts as one"},

	"Authorizer.path":     {`/`, "small authorizers answer on every path"},
	"Authorizer.protocol": {`forward_auth`, "most authorizers speak it, and it leaves the refusal to them"},
	"Authorizer.timeout":  {`5s`, "enough to renew a session at an identity provider; every request waits this long for one that hangs"},
	"AuthorizerCache.by":  {`request`, "an answer about one request must not open another"},

	"Mirror.sample":     {`100%`, "as in nginx and Envoy"},
	"Mirror.body":       {`true`, "a service needs it to do the same work"},
	"Mirror.max_body":   {`1MiB`, "a copy is held in memory, and larger bodies are uploads"},
	"Mirror.concurrent": {`256`, "a mirror that hangs holds no more connections than that"},

	"BodyChanges.max":  {`1MiB`, "larger bodies are uploads and exports, whose members nobody changes"},
	"BodyChanges.over": {`refuse`, "a member that must not pass does not pass in a large body either"},

	"CORS.methods": {`[GET, HEAD, POST, PUT, PATCH, DELETE]`, "what APIs use"},
	"CORS.expose":  {`[X-RateLimit-Limit, X-RateLimit-Remaining, X-RateLimit-Reset, RateLimit, RateLimit-Policy, Retry-After, X-Request-ID]`, "scripts need them to slow down and to report faults"},
	"CORS.max_age": {`10m`, "the most that some browsers allow"},

	"Redirect.status": {`307`, "a permanent redirect cannot be taken back from browsers that know it"},
	"Respond.status":  {`200`, "the usual one"},

	"Compress.mode":     {`on`, "whoever writes the section wants it"},
	"Compress.types":    {`[text/*, application/json, application/xml, application/javascript, application/wasm]`, "other common types are compressed already"},
	"Compress.min_size": {`1KiB`, "a smaller response fits in one packet either way"},

	"Headers.preset": {`none`, "services' responses are not changed"},

	"Ban.action": {`block`, "a ban is meant to stop something"},

	"Detector.mode":        {`observe`, "shows first whom it would ban"},
	"Detector.max_for":     {`24h`, "addresses change owners within a day"},
	"DetectorSurge.factor": {`10`, "campaigns and the morning peak multiply traffic by less"},
	"DetectorSurge.floor":  {`20/s`, "a browser that opens a page can send this for a moment"},
	"DetectorSurge.action": {`observe`, "sudden success looks like a surge"},
	"DetectorSurge.for":    {`5m`, "short, because the surge may be legitimate"},

	"WAF.mode":               {`detect`, "the log shows what would be refused before anything is refused"},
	"WAF.profile":            {`api`, "services get data, which contains file names, prose and code"},
	"WAF.paranoia":           {`1`, "no false alarms on ordinary APIs"},
	"WAF.second_opinion":     {`true`, "of 10,000 ordinary requests they refuse none that the rule set lets pass"},
	"WAF.threshold":          {`5`, "one critical rule is enough, as the rule set intends"},
	"WAFLimits.body":         {`1MiB`, "larger bodies are mostly files and exports"},
	"WAFLimits.over":         {`pass`, "large requests are ordinary, and the log tells which had more than was inspected"},
	"WAFLimits.arguments":    {`100000`, "more than lists of thousands of records have; limits.cpu bounds the work for them"},
	"WAFLimits.name_length":  {`512B`, "names that people choose are shorter"},
	"WAFLimits.depth":        {`32`, "deeper documents are made to exhaust parsers"},
	"WAFLimits.parts":        {`1000`, "the most that Starlette and FastAPI read"},
	"WAFLimits.cpu":          {`20ms`, "twice what ordinary texts need; many more expensive requests would be a denial of service"},
	"WAFLimits.dtd":          {`deny`, "no API needs one, and every attack on XML parsers does"},
	"WAFResponses.mode":      {`off`, "it delays responses, and is for services that may reveal too much"},
	"WAFResponses.threshold": {`4`, "one rule is enough, as the rule set intends"},
	"WAFResponses.body":      {`512KiB`, "information that leaks by mistake is in small responses"},
	"WAFResponses.over":      {`pass`, "a large response is usually what the client asked for"},
	"WAFResponses.memory":    {`256MiB`, "five hundred bodies of the largest size at once"},
	"WAFEngine.time":         {`5s`, "several large requests at once may wait for each other"},
	"WAFEngine.overload":     {`refuse`, "a request that is not inspected may contain anything"},

	"Logs.level":           {`info`, "starts, stops and what people must know"},
	"Logs.format":          {`auto`, "text for people, JSON for machines"},
	"AccessLog.file":       {`stdout`, "containers and service managers collect it there"},
	"AccessLog.keep":       {`14d`, "a fortnight answers most questions, and is acceptable for data protection"},
	"AccessLog.max_size":   {`10GiB`, "fits on a small disk"},
	"SecurityLog.keep":     {`90d`, "an attack is often found weeks after it began"},
	"SecurityLog.max_size": {`1GiB`, "there are fewer events than requests"},
	"PayloadLog.keep":      {`3d`, "bodies are personal data, and faults are investigated soon"},
	"PayloadLog.max_size":  {`1GiB`, "a capture that is too wide must not fill the disk"},
	"PayloadLog.max_body":  {`16KiB`, "most bodies are smaller, and the beginning of the others says most"},
	"PayloadLog.sample":    {`0%`, "bodies are personal data"},
	"Capture.sample":       {`100%`, "the other conditions make a capture narrow"},
	"Redact.mode":          {`mask`, "nothing of the value is kept"},
	"LogOutput.streams":    {`[access, security]`, "payloads stay on the node unless you choose otherwise"},
	"LogOutput.format":     {`json`, "no part of a line is lost"},
	"LogOutput.index":      {`sluice`, "the product's name"},
	"LogOutput.timeout":    {`10s`, "a slower receiver counts as down"},
	"LogOutput.buffer":     {`8MiB`, "about 16,000 lines, which are seconds of a busy node"},
	"LogOutput.spill":      {`256MiB`, "half a million lines, enough for a restart of the receiver"},
	"Traces.sample":        {`1%`, "enough to see patterns, at little cost"},
}

var defaultNodes = sync.OnceValue(func() map[string]*yaml.Node {
	nodes := make(map[string]*yaml.Node, len(defaults))
	for name, f := range defaults {
		nodes[name] = must.Get(parseYAML([]byte(f.value)))[0].Content[0]
	}
	return nodes
})

// defaultNode returns the default of f, or nil.
func defaultNode(f field) *yaml.Node { return defaultNodes()[f.owner+"."+f.key] }

// deriveDefaults fills in the settings that follow from others, or from the machine.
func deriveDefaults(d *Document) {
	if d.Node.Name == "" {
		if d.Node.Name, _ = os.Hostname(); d.Node.Name == "" {
			d.Node.Name = "sluice"
		}
	}
	for _, log := range []struct {
		file *string
		name string
	}{{&d.Logs.Security.File, "security.log"}, {&d.Logs.Payload.File, "payload.log"}} {
		if *log.file == "" {
			*log.file = filepath.Join(d.Node.DataDir, log.name)
		}
	}
	for name, limit := range d.Tiers {
		d.deriveLimit(keyPath("tiers", name), &limit)
		d.Tiers[name] = limit
	}
	d.deriveLimit("limits.anonymous", d.Limits.Anonymous)
	d.deriveLimit("limits.address", d.Limits.Address)
	for name, s := range d.Services {
		if s.Timeout.Header == 0 {
			s.Timeout.Header = s.Timeout.Request
		}
		if t := s.TLS; t != nil && !d.given[keyPath("services", name)+".tls.legacy"] {
			t.Legacy = t.CA != ""
		}
		d.Services[name] = s
	}
	for i := range d.Listeners {
		if l := &d.Listeners[i]; l.MinRate > 0 || l.Timeout.Body > 0 { // either turns the rule on
			l.MinRate, l.Timeout.Body = cmp.Or(l.MinRate, 240), cmp.Or(l.Timeout.Body, Duration(10*time.Second))
		}
	}
	for _, l := range d.Listeners {
		if l.TLS != nil && l.TLS.ACME != nil {
			deriveACME(l.TLS.ACME)
		}
	}
	deriveDetector(&d.WAF.Detector)
	for i := range d.Routes {
		rt := &d.Routes[i]
		if rt.Name == "" {
			rt.Name = routeName(rt)
		}
		d.deriveAnswer(indexPath("routes", i), rt)
		if rt.Limit != nil {
			d.deriveLimit(indexPath("routes", i)+".limit", &rt.Limit.Limit)
		}
	}
}

// deriveDetector fills in what the rules leave out. The counts are far above what people and their programs do
// by mistake, and far below what guessing needs.
func deriveDetector(d *Detector) {
	const minute = Duration(time.Minute)
	for rule, usual := range map[*DetectorRule]DetectorRule{
		&d.BruteForce:         {20, 10 * minute, "block", 15 * minute},
		&d.CredentialStuffing: {10, 10 * minute, "block", 30 * minute},
		&d.Scanning:           {30, minute, "block", 15 * minute},
		&d.Attacks:            {10, 10 * minute, "block", 30 * minute},
		&d.Throttled:          {1000, minute, "challenge", 5 * minute},
		&d.Malformed:          {30, minute, "block", 15 * minute},
	} {
		rule.Count, rule.Per = cmp.Or(rule.Count, usual.Count), cmp.Or(rule.Per, usual.Per)
		rule.Action, rule.For = cmp.Or(rule.Action, usual.Action), cmp.Or(rule.For, usual.For)
	}
}

// deriveLimit gives a burst one second of its rate. Less would refuse a client that keeps to the rate but sends
// in small groups. A calendar window is always fixed.
func (d *Document) deriveLimit(path string, l *Limit) {
	if l == nil {
		return
	}
	if l.Burst != nil && l.Burst.Size == 0 {
		l.Burst.Size = max(1, int64(math.Ceil(l.Burst.Rate.PerSecond())))
	}
	if l.Per.Calendar() && !d.given[path+".window"] {
		l.Window = "fixed"
	}
}

// routeName returns the name of a route without one, such as "GET,POST api.example.com/items/*". It has only
// the first host, so that a further one does not rename the route in metrics and policies.
func routeName(rt *Route) string {
	return strings.TrimPrefix(strings.Join(rt.Methods, ",")+" "+rt.Hosts.First()+rt.Path, " ")
}
