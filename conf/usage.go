package conf

// Usage says how long the usage of tenants is kept, and which billing systems get it.
type Usage struct {
	Mode      string                 `yaml:"mode" short:"true" enum:"on|off" doc:"off: nothing is counted, reported or exported. Read at the start." default:"on" why:"nobody can count last month's requests afterwards"`
	TimeZone  string                 `yaml:"time_zone" doc:"Time zone of invoices, in which hours, days and months begin: a name of the IANA database, such as Europe/Berlin. Absent: UTC."`
	KeepHours Duration               `yaml:"keep_hours" min:"2d" doc:"How long usage is kept by the hour." default:"90d" why:"an invoice is disputed within a quarter of a year"`
	KeepDays  Duration               `yaml:"keep_days" min:"2d" doc:"How long usage is kept by the day." default:"762d" why:"25 months, so that a month can be compared with those of two years before"`
	Exports   map[string]UsageExport `yaml:"exports" doc:"Billing systems that get usage events, by name. The database keeps under this name what is still to be sent."`
}

// UsageExport is a billing system that gets usage events.
type UsageExport struct {
	Type  string   `yaml:"type" need:"true" enum:"openmeter|lago|stripe|cloudevents" doc:"The receiver; cloudevents is any that takes batches of CloudEvents."`
	URL   string   `yaml:"url" doc:"Address of the receiver, without the path of its API; for cloudevents, the whole URL. Absent: the vendor's cloud."`
	Token Secret   `yaml:"token" doc:"API key, which is sent as a bearer token."`
	Event string   `yaml:"event" doc:"What the receiver finds its meter by: the type of a CloudEvent, the code of Lago's billable metric, the event name of Stripe's meter." default:"api_usage" why:"it says what the events are"`
	By    []string `yaml:"by" enum:"key|route|endpoint" doc:"A tenant gets one event for each value of these, and the event names it. Absent: one for all its requests."`
	Value string   `yaml:"value" enum:"served|requests|cost|bytes_in|bytes_out" doc:"For stripe, whose events have one number: which one. served counts requests that were neither refused nor failed." default:"served" why:"customers do not expect to pay for refusals and failures"`
	Unit  string   `yaml:"unit" doc:"Only requests whose cost has this unit, such as tokens. Absent: all; with value: cost, those of routes with a fixed cost."`
	Every Duration `yaml:"every" min:"1s" max:"1h" doc:"How often events are made." default:"1h" why:"receivers charge by the event, and Stripe waits an hour before it finalizes an invoice"`
}

// maxEventName is the longest event name that Stripe takes.
const maxEventName = 100

// usage checks the settings of usage and its exports.
func (v *validator) usage() {
	u := &v.doc.Usage
	v.timeZone("usage.time_zone", u.TimeZone)
	if u.KeepDays < u.KeepHours && !v.broken("usage.keep_hours") {
		v.errorf("usage.keep_days", "keep days at least as long as hours",
			"%v is less than keep_hours, %v", u.KeepDays, u.KeepHours)
	}
	if u.Mode == "off" && len(u.Exports) > 0 {
		v.warnf("usage.exports", "write mode: on, or remove them", "nothing is exported while the mode is off")
	}
	for at, name := range members("usage.exports", u.Exports) {
		v.usageExport(at, u.Exports[name])
	}
}

func (v *validator) usageExport(at string, e UsageExport) {
	v.withoutUser(at+".url", v.url(at+".url", e.URL, "https", "http"), "use token")
	needsToken := e.Type == "lago" || e.Type == "stripe" || e.Type == "openmeter" && e.URL == ""
	switch {
	case v.broken(at+".url") || v.broken(at+".token"):
	case e.Type == "cloudevents" && e.URL == "":
		v.errorf(at, "add url", "the type cloudevents needs a url")
	case needsToken && e.Token == "":
		v.errorf(at, "add token, such as ${BILLING_KEY}", "%s needs an API key", e.Type)
	}
	if e.Type != "stripe" && v.given(at+".value") && !v.broken(at+".type") {
		v.errorf(at+".value", "remove it, and choose the number in the receiver's meter",
			"events for %s have all numbers", e.Type)
	}
	if e.Event == "" || len(e.Event) > maxEventName {
		v.errorf(at+".event", "write the name that the receiver's meter has", "must have 1 to %d bytes", maxEventName)
	}
	v.unique(at+".by", e.By, same)
}

// timeZone checks the name of a time zone.
func (v *validator) timeZone(path, name string) {
	if _, err := TimeZone(name); err != nil {
		v.errorf(path, faultOf(err).Hint, "there is no time zone %s", v.quote(path, name))
	}
}
