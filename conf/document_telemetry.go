package conf

// Logs, traces and alerts of the document; [Document] says what the tags mean.

// Logs are the log streams.
type Logs struct {
	Level    string               `yaml:"level" enum:"debug|info|warn|error" doc:"Level of the operational log on standard error." default:"info" why:"starts, stops and what people must know"`
	Format   string               `yaml:"format" enum:"auto|text|json" doc:"Form of the operational log; auto is text on a terminal and json elsewhere." default:"auto" why:"text for people, JSON for machines"`
	Access   AccessLog            `yaml:"access" doc:"One JSON line for each request."`
	Security SecurityLog          `yaml:"security" doc:"One JSON line for each security event."`
	Payload  PayloadLog           `yaml:"payload" doc:"Redacted headers and bodies, for debugging. Off by default; when on, only until a set time."`
	Redact   Redact               `yaml:"redact" doc:"What is removed from every log before it is written."`
	Outputs  map[string]LogOutput `yaml:"outputs" doc:"Where logs go in addition to their files, by name. An output that is slow or down delays no request and no other output."`
}

// AccessLog is the stream of one line per request.
type AccessLog struct {
	File    string   `yaml:"file" doc:"File, stdout, or off." default:"stdout" why:"containers and service managers collect it there"`
	Keep    Duration `yaml:"keep" min:"1m" doc:"How long rotated files are kept." default:"14d" why:"a fortnight answers most questions, and is acceptable for data protection"`
	MaxSize Size     `yaml:"max_size" min:"1MiB" doc:"Total size of the files." default:"10GiB" why:"fits on a small disk"`
}

// SecurityLog is the stream of attacks and of what was done against them.
type SecurityLog struct {
	File    string   `yaml:"file" doc:"File, stdout, or off. Absent: security.log in node.data_dir."`
	Keep    Duration `yaml:"keep" min:"1m" doc:"How long rotated files are kept." default:"90d" why:"an attack is often found weeks after it began"`
	MaxSize Size     `yaml:"max_size" min:"1MiB" doc:"Total size of the files." default:"1GiB" why:"there are fewer events than requests"`
}

// PayloadLog is the stream of requests and responses with their headers and bodies.
type PayloadLog struct {
	File    string             `yaml:"file" doc:"File, stdout, or off. Absent: payload.log in node.data_dir."`
	Keep    Duration           `yaml:"keep" min:"1m" doc:"How long rotated files are kept." default:"3d" why:"bodies are personal data, and faults are investigated soon"`
	MaxSize Size               `yaml:"max_size" min:"1MiB" doc:"Total size of the files." default:"1GiB" why:"a capture that is too wide must not fill the disk"`
	MaxBody Size               `yaml:"max_body" min:"1B" max:"1MiB" doc:"How much of each body is kept, after redaction." default:"16KiB" why:"most bodies are smaller, and the beginning of the others says most"`
	Sample  Percent            `yaml:"sample" doc:"Share of all requests that are captured; needs until." default:"0%" why:"bodies are personal data"`
	Until   Time               `yaml:"until" doc:"When sampling ends, at most 7d ahead."`
	Capture map[string]Capture `yaml:"capture" doc:"Further requests to capture, by a name of your choice. The admin API can also start captures, without a change of the file."`
}

// Capture selects the requests whose payload is logged: those that meet all given conditions.
type Capture struct {
	Route  string  `yaml:"route" doc:"Path or name of a route."`
	Tenant string  `yaml:"tenant" doc:"Tenant."`
	Status string  `yaml:"status" doc:"Status or class of the response: 503, 5xx, or >=400."`
	Sample Percent `yaml:"sample" doc:"Share of these requests." default:"100%" why:"the other conditions make a capture narrow"`
	Until  Time    `yaml:"until" need:"true" doc:"When the capture ends by itself, at most 7d ahead."`
}

// Redact says what is removed from logs before they are written.
type Redact struct {
	Mode     string            `yaml:"mode" enum:"mask|hash|drop" doc:"What replaces a removed value: mask writes its kind; hash writes its kind and a keyed hash, which is the same for equal values; drop writes nothing." default:"mask" why:"nothing of the value is kept"`
	Key      Secret            `yaml:"key" doc:"Key of the hashes. Nodes with the same key give equal values equal hashes. Absent: a random key at every start."`
	Fields   []string          `yaml:"fields" doc:"Names of fields, headers and parameters whose values are always removed, in addition to the known ones."`
	Safe     []string          `yaml:"safe" doc:"Names whose values are kept, such as order numbers that look like card numbers."`
	Patterns map[string]string `yaml:"patterns" doc:"Regular expressions by name; text that matches is removed."`
	Off      []string          `yaml:"off" enum:"field|email|phone|card|iban|id|ip|jwt|key|password|entropy" doc:"Detectors that are not used."`
}

// LogOutput is a destination of log lines in addition to their file.
type LogOutput struct {
	Type     string            `yaml:"type" need:"true" enum:"stdout|syslog|json|loki|elasticsearch|otlp|webhook" doc:"How lines are sent: to standard output, as syslog messages, or over HTTP as JSON lines (VictoriaLogs and others), to Loki, to the bulk API of Elasticsearch or OpenSearch, by OTLP, or as the events of a webhook."`
	Format   string            `yaml:"format" enum:"json|cef" doc:"Format of syslog messages: json sends the line as it is; cef, for the security log, sends Common Event Format." default:"json" why:"no part of a line is lost"`
	Protocol string            `yaml:"protocol" enum:"rfc5424|rfc3164|http/protobuf|grpc" doc:"For syslog, rfc5424 or rfc3164; for otlp, http/protobuf or grpc. Absent: rfc3164 for the system's log and for Unix stream sockets, grpc for port 4317, otherwise the first."`
	URL      Secret            `yaml:"url" doc:"Destination: udp://, tcp://, tls:// or unix:// for syslog, http:// or https:// for the others, with the path that the receiver documents."`
	Streams  []string          `yaml:"streams" enum:"access|security|payload" doc:"Which logs are sent." default:"[access, security]" why:"payloads stay on the node unless you choose otherwise"`
	Labels   map[string]string `yaml:"labels" doc:"Labels of the Loki stream or attributes of the OTLP resource, in addition to job, node and stream."`
	Index    string            `yaml:"index" doc:"Elasticsearch index or data stream; a dash and the name of the log are added." default:"sluice" why:"the product's name"`
	Headers  map[string]string `yaml:"headers" doc:"Header fields of the HTTP requests, such as X-Scope-OrgID."`
	Username string            `yaml:"username" doc:"User of HTTP basic authentication."`
	Password Secret            `yaml:"password" doc:"Password for HTTP basic authentication."`
	Token    Secret            `yaml:"token" doc:"Bearer token of the HTTP requests."`
	Secret   Secret            `yaml:"secret" doc:"Key that signs the requests of a webhook as Standard Webhooks specifies: at least 16 characters, or whsec_ and base64. Absent: they are not signed."`
	Timeout  Duration          `yaml:"timeout" min:"10ms" doc:"Longest time for one delivery." default:"10s" why:"a slower receiver counts as down"`
	Buffer   Size              `yaml:"buffer" min:"64KiB" doc:"Memory for lines that wait." default:"8MiB" why:"about 16,000 lines, which are seconds of a busy node"`
	Spill    Size              `yaml:"spill" doc:"Disk space in node.data_dir for lines that wait when the memory is full; 0 drops them instead." default:"256MiB" why:"half a million lines, enough for a restart of the receiver"`
}

// Traces says where spans are exported to.
type Traces struct {
	OTLP     string            `yaml:"otlp" need:"true" doc:"Address of a collector; for OTLP/HTTP, /v1/traces is added to it."`
	Protocol string            `yaml:"protocol" enum:"http/protobuf|grpc" doc:"Transport of OTLP. Absent: grpc for port 4317, otherwise http/protobuf."`
	Headers  map[string]Secret `yaml:"headers" doc:"Header fields of the requests to the collector, such as an API key."`
	Sample   Percent           `yaml:"sample" doc:"Share of new traces that are sampled. For a trace that a client began, the client decides; requests with a 5xx response are always sampled." default:"1%" why:"enough to see patterns, at little cost"`
}

// Alerts has the conditions that raise an alert, and who is notified.
type Alerts struct {
	Interval      Duration          `yaml:"interval" min:"100ms" doc:"How often rules are evaluated." default:"10s" why:"soon enough for people, at a hundredth of a processor at most"`
	GroupWait     Duration          `yaml:"group_wait" doc:"How long an alert waits for others of its rule, so that they are sent together." default:"10s" why:"things that fail together are reported together"`
	Repeat        Duration          `yaml:"repeat" min:"1s" doc:"How often a receiver is notified again of an alert that lasts." default:"4h" why:"often enough that nobody forgets it, and not every hour"`
	Rules         map[string]string `yaml:"rules" doc:"Conditions by name, in addition to the default rules; off disables the default rule of that name."`
	Webhooks      []Webhook         `yaml:"webhooks" doc:"URLs that receive alerts by POST."`
	Alertmanagers []Alertmanager    `yaml:"alertmanagers" doc:"Prometheus Alertmanagers, which group, silence and route alerts themselves."`
	Email         []Email           `yaml:"email" doc:"People who receive alerts by email."`
}

// Webhook is a receiver of alerts over HTTP.
type Webhook struct {
	URL      Secret   `yaml:"url" doc:"URL that receives the POST. Absent: for pagerduty and opsgenie, their API in the United States."`
	Name     string   `yaml:"name" doc:"Name in logs and metrics. Absent: webhook-1 and so on."`
	Format   string   `yaml:"format" enum:"generic|slack|teams|pagerduty|opsgenie" doc:"Body of the request: generic is sluice's own format; slack is for Slack, Mattermost and others; teams for workflows of Microsoft Teams; pagerduty for its Events API v2; opsgenie for Opsgenie and Jira Service Management." default:"generic" why:"it has all details"`
	Key      Secret   `yaml:"key" doc:"Integration key of PagerDuty, or API key of Opsgenie."`
	Secret   Secret   `yaml:"secret" doc:"Key that signs the requests as Standard Webhooks specifies: at least 16 characters, or whsec_ and base64. Absent: they are not signed."`
	Severity string   `yaml:"severity" enum:"info|ticket|page" doc:"Lowest severity of the alerts that it gets." default:"info" why:"all alerts"`
	Timeout  Duration `yaml:"timeout" min:"100ms" doc:"Longest wait for an answer." default:"10s" why:"chat services can take that long on a bad day"`
}

// Alertmanager is a receiver of alerts that speaks the API v2 of Alertmanager.
type Alertmanager struct {
	URL      string   `yaml:"url" need:"true" doc:"Address of the Alertmanager, without /api/v2."`
	Name     string   `yaml:"name" doc:"Name in logs and metrics. Absent: alertmanager-1 and so on."`
	Username string   `yaml:"username" doc:"User of HTTP basic authentication."`
	Password Secret   `yaml:"password" doc:"Password for HTTP basic authentication."`
	Token    Secret   `yaml:"token" doc:"Bearer token."`
	Severity string   `yaml:"severity" enum:"info|ticket|page" doc:"Lowest severity of the alerts that it gets." default:"info" why:"it routes alerts itself"`
	Timeout  Duration `yaml:"timeout" min:"100ms" doc:"Longest wait for an answer." default:"10s" why:"the same as for webhooks"`
}

// Email is a receiver of alerts by email.
type Email struct {
	SMTP     string     `yaml:"smtp" need:"true" doc:"Mail server: smtp://host:587, with STARTTLS if the server offers it, or smtps://host:465, with TLS from the start."`
	To       []string   `yaml:"to" need:"true" doc:"Addresses of the recipients."`
	From     string     `yaml:"from" need:"true" doc:"Address of the sender."`
	Name     string     `yaml:"name" doc:"Name in logs and metrics. Absent: email-1 and so on."`
	Username string     `yaml:"username" doc:"User name at the mail server. It is sent only to a server with TLS or on this machine."`
	Password Secret     `yaml:"password" doc:"Password at the mail server."`
	OAuth    *MailOAuth `yaml:"oauth" doc:"Logs in with an access token instead of a password (XOAUTH2), as Exchange Online requires. Without username, the mailbox is that of from."`
	Severity string     `yaml:"severity" enum:"info|ticket|page" doc:"Lowest severity of the alerts that it gets." default:"info" why:"all alerts"`
	Timeout  Duration   `yaml:"timeout" min:"100ms" doc:"Longest time that sending may take." default:"30s" why:"mail servers delay unknown senders"`
}

// MailOAuth says how to get an access token for a mail server, by the client credentials grant of OAuth 2.
type MailOAuth struct {
	TokenURL     string `yaml:"token_url" need:"true" doc:"Token endpoint, such as https://login.microsoftonline.com/TENANT/oauth2/v2.0/token."`
	ClientID     string `yaml:"client_id" need:"true" doc:"Id of the application."`
	ClientSecret Secret `yaml:"client_secret" need:"true" doc:"Secret of the application."`
	Scope        string `yaml:"scope" doc:"Scopes of the token, separated by spaces." default:"https://outlook.office365.com/.default" why:"Exchange Online requires it"`
}
