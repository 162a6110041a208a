package conf

// Usage says how long the usage of tenants is kept, and which billing systems get it.
type Usage struct {
	// off: nothing is counted, reported or exported. Read at the start.
	// Reason for the default: nobody can count last month's requests afterwards.
	Mode string `yaml:"mode" short:"true" enum:"on|off" default:"on"`

	// Time zone of invoices, in which hours, days and months begin: a name of the IANA database, such as Europe/Berlin.
	// Monthly limits without a time_zone follow it, from the end of their running month. Absent: UTC.
	TimeZone string `yaml:"time_zone"`

	// How long usage is kept by the hour.
	// Reason for the default: an invoice is disputed within a quarter of a year.
	KeepHours Duration `yaml:"keep_hours" min:"2d" default:"90d"`

	// How long usage is kept by the day.
	// Reason for the default: 25 months, so that a month can be compared with those of two years before.
	KeepDays Duration `yaml:"keep_days" min:"2d" default:"762d"`

	// Billing systems that get usage events, by name. An export that is only renamed continues where it was.
	Exports map[string]UsageExport `yaml:"exports"`
}

// UsageExport is a billing system that gets usage events.
type UsageExport struct {
	// The receiver; cloudevents is any that takes batches of CloudEvents.
	Type string `yaml:"type" need:"true" enum:"openmeter|lago|stripe|cloudevents"`

	// Address of the receiver, without the path of its API; for cloudevents, the whole URL. Absent: the vendor's cloud.
	URL string `yaml:"url"`

	// API key, which is sent as a bearer token.
	Token Secret `yaml:"token"`

	// What the receiver finds its meter by: the type of a CloudEvent, the code of Lago's billable metric, the event
	// name of Stripe's meter.
	// Reason for the default: it says what the events are.
	Event string `yaml:"event" default:"api_usage"`

	// A tenant gets one event for each value of these, and the event names it. Absent: one for all its requests.
	By []string `yaml:"by" enum:"key|route|endpoint"`

	// For stripe, whose events have one number: which one. served counts requests that were neither rejected nor failed.
	// Reason for the default: customers do not expect to pay for refusals and failures.
	Value string `yaml:"value" enum:"served|requests|cost|overage|bytes_in|bytes_out" default:"served"`

	// Only requests whose cost has this unit, such as tokens. Absent: all; with value: cost, those of routes with a
	// fixed cost.
	Unit string `yaml:"unit"`

	// Only what requests took beyond the limit with this name: its overage and its credits. value: overage needs it.
	// Absent: all usage.
	Limit string `yaml:"limit"`

	// How often events are made.
	// Reason for the default: receivers charge by the event, and Stripe waits an hour before it finalizes an invoice.
	Every Duration `yaml:"every" min:"1s" max:"1h" default:"1h"`

	// A private CA, or a client certificate. Absent: the CAs of the system and of trusted_ca apply.
	TLS *ReceiverTLS `yaml:"tls"`
}
