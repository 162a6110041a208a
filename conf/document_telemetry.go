package conf

// Logs, traces and alerts of the document; [Document] says what the tags mean.

// Logs are the log streams.
type Logs struct {
	Level    string               `yaml:"level" enum:"debug|info|warn|error" doc:"Level of the operational log on standard error. Default: info"`
	Format   string               `yaml:"format" enum:"auto|text|json" doc:"Form of the operational log; auto is text on a terminal and json elsewhere. Default: auto"`
	Access   AccessLog            `yaml:"access" doc:"One JSON line for each request."`
	Security SecurityLog          `yaml:"security" doc:"One JSON line for each security event."`
	Payload  PayloadLog           `yaml:"payload" doc:"Redacted headers and bodies, for debugging. Off by default; when on, only until a set time."`
	Redact   Redact               `yaml:"redact" doc:"What is removed from every log before it is written."`
	Outputs  map[string]LogOutput `yaml:"outputs" doc:"Where logs go in addition to their files, by name. An output that is slow or down delays no request and no other output."`
}

// AccessLog is the stream of one line per request.
type AccessLog struct {
	File    string   `yaml:"file" doc:"File, stdout, or off. Default: stdout"`
	Keep    Duration `yaml:"keep" min:"1m" doc:"How long rotated files are kept. Default: 14d"`
	MaxSize Size     `yaml:"max_size" min:"1MiB" doc:"Total size of the files. Default: 10GiB"`
}

// SecurityLog is the stream of attacks and of what was done against them.
type SecurityLog struct {
	File    string   `yaml:"file" doc:"File, stdout, or off. Absent: security.log in node.data_dir."`
	Keep    Duration `yaml:"keep" min:"1m" doc:"How long rotated files are kept. Default: 90d"`
	MaxSize Size     `yaml:"max_size" min:"1MiB" doc:"Total size of the files. Default: 1GiB"`
}

// PayloadLog is the stream of requests and responses with their headers and bodies.
type PayloadLog struct {
	File    string             `yaml:"file" doc:"File, stdout, or off. Absent: payload.log in node.data_dir."`
	Keep    Duration           `yaml:"keep" min:"1m" doc:"How long rotated files are kept. Default: 3d"`
	MaxSize Size               `yaml:"max_size" min:"1MiB" doc:"Total size of the files. Default: 1GiB"`
	MaxBody Size               `yaml:"max_body" min:"1B" max:"1MiB" doc:"How much of each body is kept, after redaction. Default: 16KiB"`
	Sample  Percent            `yaml:"sample" doc:"Share of all requests that are captured; needs until. Default: 0%"`
	Until   Time               `yaml:"until" doc:"When sampling ends, at most 7d ahead."`
	Capture map[string]Capture `yaml:"capture" doc:"Further requests to capture, by a name of your choice. The admin API can also start captures, without a change of the file."`
}

// Capture selects the requests whose payload is logged: those that meet all given conditions.
type Capture struct {
	Route  string  `yaml:"route" doc:"Path or name of a route."`
	Tenant string  `yaml:"tenant" doc:"Tenant."`
	Status string  `yaml:"status" doc:"Status or class of the response: 503, 5xx, or >=400."`
	Sample Percent `yaml:"sample" doc:"Share of these requests. Default: 100%"`
	Until  Time    `yaml:"until" need:"true" doc:"When the capture ends by itself, at most 7d ahead."`
}

// Redact says what is removed from logs before they are written.
type Redact struct {
	Mode     string            `yaml:"mode" enum:"mask|hash|drop" doc:"What replaces a removed value: mask writes its kind; hash writes its kind and a keyed hash, which is the same for equal values; drop writes nothing. Default: mask"`
	Key      Secret            `yaml:"key" doc:"Key of the hashes. Nodes with the same key give equal values equal hashes. Absent: a random key at every start."`
	Fields   []string          `yaml:"fields" doc:"Names of fields, headers and parameters whose values are always removed, in addition to the known ones."`
	Safe     []string          `yaml:"safe" doc:"Names whose values are kept, such as order numbers that look like card numbers."`
	Patterns map[string]string `yaml:"patterns" doc:"Regular expressions by name; text that matches is removed."`
	Off      []string          `yaml:"off" enum:"field|email|phone|card|iban|id|ip|jwt|key|password|entropy" doc:"Detectors that are not used."`
}

// LogOutput is a destination of log lines in addition to their file.
type LogOutput struct {
	Type     string            `yaml:"type" need:"true" enum:"stdout|syslog|json|loki|elasticsearch|otlp|webhook" doc:"How lines are sent: to standard output, as syslog messages, or over HTTP as JSON lines (VictoriaLogs and others), to Loki, to the bulk API of Elasticsearch or OpenSearch, by OTLP, or as the events of a webhook."`
	Format   string            `yaml:"format" enum:"json|cef" doc:"Format of syslog messages: json sends the line as it is; cef, for the security log, sends Common Event Format. Default: json"`
	Protocol string            `yaml:"protocol" enum:"rfc5424|rfc3164|http/protobuf|grpc" doc:"For syslog, rfc5424 or rfc3164; for otlp, http/protobuf or grpc. Absent: rfc3164 for the system's log and for Unix stream sockets, grpc for port 4317, otherwise the first."`
	URL      Secret            `yaml:"url" doc:"Destination: udp://, tcp://, tls:// or unix:// for syslog, http:// or https:// for the others, with the path that the receiver documents."`
	Streams  []string          `yaml:"streams" enum:"access|security|payload" doc:"Which logs are sent. Default: [access, security]"`
	Labels   map[string]string `yaml:"labels" doc:"Labels of the Loki stream or attributes of the OTLP resource, in addition to job, node and stream."`
	Index    string            `yaml:"index" doc:"Elasticsearch index or data stream; a dash and the name of the log are added. Default: sluice"`
	Headers  map[string]string `yaml:"headers" doc:"Header fields of the HTTP requests, such as X-Scope-OrgID."`
	Username string            `yaml:"username" doc:"User of HTTP basic authentication."`
	Password Secret            `yaml:"password" doc:"Password for HTTP basic authentication."`
	Token    Secret            `yaml:"token" doc:"Bearer token of the HTTP requests."`
	Secret   Secret            `yaml:"secret" doc:"Key that signs the requests of a webhook as Standard Webhooks specifies: at least 16 characters, or whsec_ and base64. Absent: they are not signed."`
	Timeout  Duration          `yaml:"timeout" min:"10ms" doc:"Longest time for one delivery. Default: 10s"`
	Buffer   Size              `yaml:"buffer" min:"64KiB" doc:"Memory for lines that wait. Default: 8MiB"`
	Spill    Size              `yaml:"spill" doc:"Disk space in node.data_dir for lines that wait when the memory is full; 0 drops them instead. Default: 256MiB"`
}

// Traces says where spans are exported to.
type Traces struct {
	OTLP     string            `yaml:"otlp" need:"true" doc:"Address of a collector; for OTLP/HTTP, /v1/traces is added to it."`
	Protocol string            `yaml:"protocol" enum:"http/protobuf|grpc" doc:"Transport of OTLP. Absent: grpc for port 4317, otherwise http/protobuf."`
	Headers  map[string]Secret `yaml:"headers" doc:"Header fields of the requests to the collector, such as an API key."`
	Sample   Percent           `yaml:"sample" doc:"Share of new traces that are sampled. For a trace that a client began, the client decides; requests with a 5xx response are always sampled. Default: 1%"`
}

// Alerts has the conditions that raise an alert, and who is notified.
type Alerts struct {
	Interval      Duration          `yaml:"interval" min:"100ms" doc:"How often rules are evaluated. Default: 10s"`
	GroupWait     Duration          `yaml:"group_wait" doc:"How long an alert waits for others of its rule, so that they are sent together. Default: 10s"`
	Repeat        Duration          `yaml:"repeat" min:"1s" doc:"How often a receiver is notified again of an alert that lasts. Default: 4h"`
	Rules         map[string]string `yaml:"rules" doc:"Conditions by name, in addition to the default rules; off disables the default rule of that name."`
	Webhooks      []Webhook         `yaml:"webhooks" doc:"URLs that receive alerts by POST."`
	Alertmanagers []Alertmanager    `yaml:"alertmanagers" doc:"Prometheus Alertmanagers, which group, silence and route alerts themselves."`
	Email         []Email           `yaml:"email" doc:"People who receive alerts by email."`
}

// Webhook is a receiver of alerts over HTTP.
type Webhook struct {
	URL      Secret   `yaml:"url" doc:"URL that receives the POST. Absent: for pagerduty and opsgenie, their API in the United States."`
	Name     string   `yaml:"name" doc:"Name in logs and metrics. Absent: webhook-1 and so on."`
	Format   string   `yaml:"format" enum:"generic|slack|teams|pagerduty|opsgenie" doc:"Body of the request: generic is sluice's own format; slack is for Slack, Mattermost and others; teams for workflows of Microsoft Teams; pagerduty for its Events API v2; opsgenie for Opsgenie and Jira Service Management. Default: generic"`
	Key      Secret   `yaml:"key" doc:"Integration key of PagerDuty, or API key of Opsgenie."`
	Secret   Secret   `yaml:"secret" doc:"Key that signs the requests as Standard Webhooks specifies: at least 16 characters, or whsec_ and base64. Absent: they are not signed."`
	Severity string   `yaml:"severity" enum:"info|ticket|page" doc:"Lowest severity of the alerts that it gets. Default: info"`
	Timeout  Duration `yaml:"timeout" min:"100ms" doc:"Longest wait for an answer. Default: 10s"`
}

// Alertmanager is a receiver of alerts that speaks the API v2 of Alertmanager.
type Alertmanager struct {
	URL      string   `yaml:"url" need:"true" doc:"Address of the Alertmanager, without /api/v2."`
	Name     string   `yaml:"name" doc:"Name in logs and metrics. Absent: alertmanager-1 and so on."`
	Username string   `yaml:"username" doc:"User of HTTP basic authentication."`
	Password Secret   `yaml:"password" doc:"Password for HTTP basic authentication."`
	Token    Secret   `yaml:"token" doc:"Bearer token."`
	Severity string   `yaml:"severity" enum:"info|ticket|page" doc:"Lowest severity of the alerts that it gets. Default: info"`
	Timeout  Duration `yaml:"timeout" min:"100ms" doc:"Longest wait for an answer. Default: 10s"`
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
	Severity string     `yaml:"severity" enum:"info|ticket|page" doc:"Lowest severity of the alerts that it gets. Default: info"`
	Timeout  Duration   `yaml:"timeout" min:"100ms" doc:"Longest time that sending may take. Default: 30s"`
}

// MailOAuth says how to get an access token for a mail server, by the client credentials grant of OAuth 2.
type MailOAuth struct {
	TokenURL     string `yaml:"token_url" need:"true" doc:"Token endpoint, such as https://login.microsoftonline.com/TENANT/oauth2/v2.0/token."`
	ClientID     string `yaml:"client_id" need:"true" doc:"Id of the application."`
	ClientSecret Secret `yaml:"client_secret" need:"true" doc:"Secret of the application."`
	Scope        string `yaml:"scope" doc:"Scopes of the token, separated by spaces. Default: https://outlook.office365.com/.default"`
}
