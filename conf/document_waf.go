package conf

// The firewall of the document; [Document] says what the tags mean.

// WAF is the firewall.
type WAF struct {
	Mode      string               `yaml:"mode" enum:"off|detect|block" doc:"off: no inspection; detect: only log; block: refuse." default:"detect" why:"the log shows what would be refused before anything is refused"`
	Profile   string               `yaml:"profile" enum:"api|web" doc:"What the Core Rule Set is tuned for: api, where strings in JSON are data; or web, the rule set's own defaults, made for web sites." default:"api" why:"services get data, which contains file names, prose and code"`
	Paranoia  int                  `yaml:"paranoia" min:"1" max:"4" doc:"Core Rule Set paranoia level, 1 to 4." default:"1" why:"no false alarms on ordinary APIs"`
	Threshold int                  `yaml:"threshold" min:"1" max:"10000" doc:"Anomaly score from which a request is refused; a critical rule scores 5." default:"5" why:"one critical rule is enough, as the rule set intends"`
	Second    bool                 `yaml:"second_opinion" doc:"Rules of sluice in addition to the Core Rule Set, for what paranoia 1 misses: NoSQL, LDAP, mail, templates, XML, GraphQL and more." default:"true" why:"of 10,000 ordinary requests they refuse none that the rule set lets pass"`
	Rules     []string             `yaml:"rules" file:"true" doc:"Files with rules of your own in SecLang, in order."`
	Limits    WAFLimits            `yaml:"limits" doc:"What an inspected request may contain. A request above a limit is refused, except for limits.body: see over."`
	Engine    WAFEngine            `yaml:"engine" doc:"How much of the machine inspections may use at once."`
	Exclude   []WAFExclusion       `yaml:"exclude" doc:"Rules that do not apply to some routes, tenants or arguments."`
	Tenants   map[string]WAFTenant `yaml:"tenants" doc:"Settings for single tenants."`
	Responses WAFResponses         `yaml:"responses" doc:"Whether responses of services are also inspected, for information that they should not reveal."`
	IP        IPLists              `yaml:"ip" doc:"Address lists."`
	Bans      []Ban                `yaml:"bans" doc:"Who or what is banned for a time, in addition to the bans of operators and of the detector."`
	Detector  Detector             `yaml:"detector" doc:"Finds callers that behave like attackers, and bans them for a time. For subjects and keys it needs five times as many faults as for addresses. Failures that most callers have lead to no ban."`
	Geo       *Geo                 `yaml:"geo" doc:"Countries and autonomous systems of addresses, and which of them are refused."`
}

// WAFLimits limits what an inspected request may contain.
type WAFLimits struct {
	Body       Size     `yaml:"body" min:"1KiB" max:"16MiB" doc:"How much of a body is inspected; it is held in memory. Files in a form do not count." default:"1MiB" why:"larger bodies are mostly files and exports"`
	Over       string   `yaml:"over" enum:"deny|pass" doc:"What happens to a body above limits.body whose type is inspected: pass inspects the beginning, forwards the body if that has no attack, and says so in the log; deny answers 413." default:"pass" why:"large requests are ordinary, and the log tells which had more than was inspected"`
	Arguments  int      `yaml:"arguments" min:"1" max:"100000" doc:"Most values in query and body together." default:"100000" why:"more than lists of thousands of records have; limits.cpu bounds the work for them"`
	NameLength Size     `yaml:"name_length" min:"16B" doc:"Longest name of an argument, with its path." default:"512B" why:"names that people choose are shorter"`
	Depth      int      `yaml:"depth" min:"1" max:"512" doc:"Deepest nesting of JSON." default:"32" why:"deeper documents are made to exhaust parsers"`
	Parts      int      `yaml:"parts" min:"1" max:"10000" doc:"Most parts of a multipart body." default:"1000" why:"the most that Starlette and FastAPI read"`
	CPU        Duration `yaml:"cpu" min:"1ms" max:"10s" doc:"Approximate processor time that the inspection of one request may take, for each 32 KiB of its body. It is counted in units of work, so that the result is the same on every machine." default:"20ms" why:"twice what ordinary texts need; many more expensive requests would be a denial of service"`
	DTD        string   `yaml:"dtd" enum:"deny|pass" doc:"What happens to XML with a document type declaration, which can declare entities and external documents." default:"deny" why:"no API needs one, and every attack on XML parsers does"`
}

// WAFEngine limits how much of the machine inspections use.
type WAFEngine struct {
	Concurrency int      `yaml:"concurrency" min:"0" max:"4096" doc:"Most inspections at once that need the engine or have a large body. 0, or absent: half of the processors."`
	Time        Duration `yaml:"time" min:"1ms" max:"1m" doc:"Longest time from the beginning of the wait for an inspection to its end." default:"5s" why:"several large requests at once may wait for each other"`
	Overload    string   `yaml:"overload" enum:"refuse|pass" doc:"What happens to a request that was not inspected in that time: refuse answers 503; pass forwards it without inspection and says so in the log." default:"refuse" why:"a request that is not inspected may contain anything"`
}

// WAFTenant has the firewall settings of one tenant.
type WAFTenant struct {
	Mode      string          `yaml:"mode" enum:"off|detect|block" doc:"Mode for the tenant's requests. Absent: the route's."`
	Threshold int             `yaml:"threshold" min:"1" max:"10000" doc:"Score from which its requests are refused. Absent: the route's."`
	Responses *RouteResponses `yaml:"responses" doc:"Settings for the responses that the tenant gets. Absent: the route's."`
}

// WAFResponses says how responses of services are inspected.
type WAFResponses struct {
	Mode      string `yaml:"mode" enum:"off|detect|block" doc:"off: no inspection; detect: only log; block: withhold the response, so that the client gets 502." default:"off" why:"it delays responses, and is for services that may reveal too much"`
	Threshold int    `yaml:"threshold" min:"1" max:"10000" doc:"Anomaly score from which a response is withheld; most rules for responses score 4." default:"4" why:"one rule is enough, as the rule set intends"`
	Body      Size   `yaml:"body" min:"1KiB" max:"16MiB" doc:"Largest body that is inspected, also after decompression. It is held in memory until then." default:"512KiB" why:"information that leaks by mistake is in small responses"`
	Over      string `yaml:"over" enum:"pass|block" doc:"What happens to a response that cannot be inspected completely, because it is larger, partial (206), or has an unknown coding: pass forwards it and says so in the log; block withholds it." default:"pass" why:"a large response is usually what the client asked for"`
	Memory    Size   `yaml:"memory" min:"1MiB" doc:"Memory for all responses that are held at once. When it is full, further responses cannot be inspected." default:"256MiB" why:"five hundred bodies of the largest size at once"`
}

// RouteResponses has the settings of one route or tenant for the inspection of responses.
type RouteResponses struct {
	Mode      string `yaml:"mode" enum:"off|detect|block" doc:"Absent: waf.responses.mode."`
	Threshold int    `yaml:"threshold" min:"1" max:"10000" doc:"Absent: waf.responses.threshold."`
	Body      Size   `yaml:"body" min:"1KiB" max:"16MiB" doc:"Absent: waf.responses.body."`
	Over      string `yaml:"over" enum:"pass|block" doc:"Absent: waf.responses.over."`
}

// RouteWAF has the firewall settings of one route.
type RouteWAF struct {
	Mode      string `yaml:"mode" enum:"off|detect|block" doc:"Mode of this route. Absent: waf.mode."`
	Paranoia  int    `yaml:"paranoia" min:"1" max:"4" doc:"Paranoia level of this route. Absent: waf.paranoia."`
	Threshold int    `yaml:"threshold" min:"1" max:"10000" doc:"Score from which a request is refused. Absent: waf.threshold."`
	Body      Size   `yaml:"body" min:"1KiB" max:"16MiB" doc:"How much of a body is inspected. Absent: waf.limits.body."`
	Over      string `yaml:"over" enum:"deny|pass" doc:"What happens to larger bodies. Absent: waf.limits.over."`
	Expects   string `yaml:"expects" enum:"sql|influxql|promql|logql" doc:"The query language that the service speaks. Queries in it are data, and no injection. Absent: the path, the names of arguments and the OpenAPI document tell."`

	Responses *RouteResponses `yaml:"responses" doc:"Settings for responses. Absent: waf.responses."`
}

// WAFExclusion disables rules for a route, a tenant or one argument.
type WAFExclusion struct {
	Route    string `yaml:"route" doc:"Route path or name. Absent: all."`
	Tenant   string `yaml:"tenant" doc:"Tenant. Absent: all."`
	Rule     int    `yaml:"rule" min:"1" doc:"Rule id. Either this or tag."`
	Tag      string `yaml:"tag" doc:"All rules with this tag, such as attack-sqli."`
	Argument string `yaml:"argument" doc:"Argument, such as json.note. Absent: all."`
	Reason   string `yaml:"reason" need:"true" doc:"Why, for later readers."`
}

// Ban is a ban in the configuration file.
type Ban struct {
	Target string `yaml:"target" need:"true" doc:"An address or a network, or country=KP, asn=64496, tenant=, subject=, key=, route=, path=/api/export/* or agent=sqlmap."`
	Action string `yaml:"action" enum:"block|challenge|tarpit" doc:"block answers 403; challenge answers 429 with the remaining time; tarpit delays requests by 3 seconds." default:"block" why:"a ban is meant to stop something"`
	Reason string `yaml:"reason" need:"true" doc:"Why, for the person on call."`
	Until  Time   `yaml:"until" need:"true" doc:"When it ends."`
}

// Detector says what is suspicious, and what is done about it.
type Detector struct {
	Mode               string        `yaml:"mode" enum:"off|observe|enforce" doc:"observe reports in the security log and the metrics whom it would ban; enforce bans." default:"observe" why:"shows first whom it would ban"`
	MaxFor             Duration      `yaml:"max_for" min:"1m" max:"365d" doc:"Longest ban. Each further ban of the same target lasts twice as long as the one before." default:"24h" why:"addresses change owners within a day"`
	BruteForce         DetectorRule  `yaml:"brute_force" doc:"Failed authentications from one address, at sluice or at a service (401). Absent: 20 per 10m, block for 15m."`
	CredentialStuffing DetectorRule  `yaml:"credential_stuffing" doc:"Different failed credentials from one address. Absent: 10 per 10m, block for 30m."`
	Scanning           DetectorRule  `yaml:"scanning" doc:"Different paths for which one address or subject got 401, 403, 404 or 405. Absent: 30 per 1m, block for 15m."`
	Attacks            DetectorRule  `yaml:"attacks" doc:"Requests of one address, subject or key in which the firewall found something. Absent: 10 per 10m, block for 30m."`
	Throttled          DetectorRule  `yaml:"throttled" doc:"Requests of one address, subject or key that a limit refused. Absent: 1000 per 1m, challenge for 5m."`
	Malformed          DetectorRule  `yaml:"malformed" doc:"Requests of one address that are malformed (400) or not HTTP. Absent: 30 per 1m, block for 15m."`
	Surge              DetectorSurge `yaml:"surge" doc:"A rate far above the usual one of an address, subject, key or tenant."`
}

// DetectorRule limits one kind of behaviour.
type DetectorRule struct {
	Count  int      `yaml:"count" min:"1" max:"1000000" doc:"Number from which the rule applies. Different values are told apart up to about 1000."`
	Per    Duration `yaml:"per" min:"1s" max:"24h" doc:"Time in which they are counted."`
	Action string   `yaml:"action" enum:"observe|tarpit|challenge|block" doc:"observe only reports; the others ban, as in waf.bans."`
	For    Duration `yaml:"for" min:"1s" max:"365d" doc:"How long the first ban lasts."`
}

// DetectorSurge compares a rate with the usual one.
type DetectorSurge struct {
	Factor int      `yaml:"factor" min:"2" max:"1000" doc:"How many times the usual rate is a surge." default:"10" why:"campaigns and the morning peak multiply traffic by less"`
	Floor  Rate     `yaml:"floor" doc:"Up to this rate nothing is a surge." default:"20/s" why:"a browser that opens a page can send this for a moment"`
	Action string   `yaml:"action" enum:"observe|tarpit|challenge|block" doc:"Action against an address, subject or key; surges of tenants are only reported." default:"observe" why:"sudden success looks like a surge"`
	For    Duration `yaml:"for" min:"1s" max:"365d" doc:"How long the first ban lasts." default:"5m" why:"short, because the surge may be legitimate"`
}

// IPLists refuse or always admit addresses.
type IPLists struct {
	Deny  []Prefix `yaml:"deny" doc:"Networks that are refused with 403."`
	Allow []Prefix `yaml:"allow" doc:"Networks that deny does not refuse."`
}

// Geo filters by country and autonomous system.
type Geo struct {
	Database string   `yaml:"database" file:"true" need:"true" doc:"MMDB file with countries, such as GeoLite2 Country, DB-IP or IPinfo. It is held in memory and read again when it is replaced."`
	ASN      string   `yaml:"asn" file:"true" doc:"MMDB file with autonomous systems. Absent: database, if it has them."`
	Deny     []string `yaml:"deny" doc:"ISO 3166 country codes to refuse."`
	Allow    []string `yaml:"allow" doc:"If given, only these countries are served. An address whose country is unknown, such as a private one, is then refused unless waf.ip.allow has it."`
	DenyASN  []int    `yaml:"deny_asn" doc:"Numbers of autonomous systems to refuse."`
}
