package conf

// Changes to requests and answers of a route. docs/transformation.md has an example of each.

// RequestChanges say what a service gets in place of what the client sent.
type RequestChanges struct {
	Path    *Rewrite      `yaml:"path" doc:"Path for the service, in place of the client's and of strip."`
	Method  string        `yaml:"method" doc:"Method for the service."`
	Host    string        `yaml:"host" doc:"Host header for the service, in place of that of the service or the client. It may have {placeholders}."`
	Headers *FieldChanges `yaml:"headers" doc:"Changes to headers."`
	Query   *FieldChanges `yaml:"query" doc:"Changes to the parameters of the query."`
	Body    *BodyChanges  `yaml:"body" doc:"Changes to a JSON body."`
}

// ResponseChanges say what a client gets in place of what the service answered.
type ResponseChanges struct {
	Status   map[string]int `yaml:"status" doc:"New status by the service's: a number such as 404, or 5xx for all others of a class."`
	Location *Rewrite       `yaml:"location" doc:"The Location header, in place of rewrite_response."`
	Cookies  CookieChanges  `yaml:"cookies" doc:"Attributes of the service's cookies."`
	Headers  *FieldChanges  `yaml:"headers" doc:"Changes to headers."`
	Body     *BodyChanges   `yaml:"body" doc:"Changes to a JSON body."`
}

// Rewrite replaces a text.
type Rewrite struct {
	To    string `yaml:"to" need:"true" short:"true" doc:"The new text. It may have {placeholders}."`
	Match string `yaml:"match" doc:"Regular expression (RE2) for the whole text; others stay unchanged. {match.1} in to is its first group, and {match.id} the group (?<id>…). Absent: any text."`
}

// CookieChanges replace attributes of cookies.
type CookieChanges struct {
	Path   *Rewrite `yaml:"path" doc:"The Path of cookies that have one."`
	Domain *Rewrite `yaml:"domain" doc:"The Domain of cookies that have one."`
}

// FieldChanges change headers or parameters of a query, in the order of the keys.
type FieldChanges struct {
	Remove []string          `yaml:"remove" doc:"Names to remove."`
	Rename map[string]string `yaml:"rename" doc:"New names by the old ones. What has the new name already is replaced."`
	Set    map[string]string `yaml:"set" doc:"Values by name, in place of all that are there. They may have {placeholders}; without a value for one of them, the name is removed."`
	Add    map[string]string `yaml:"add" doc:"Values for names that are not there."`
	Append map[string]string `yaml:"append" doc:"Values in addition to those that are there."`
}

// BodyChanges change members of a JSON body. A name such as customer.id is that of a member of a member, and * stands
// for every element of a list.
type BodyChanges struct {
	Remove []string             `yaml:"remove" doc:"Members to remove, such as customer.id or items.*.price."`
	Rename map[string]string    `yaml:"rename" doc:"New names by the old ones."`
	Set    map[string]JSONValue `yaml:"set" doc:"Values by member: a number, true, false, or a text, which may have {placeholders}. Without a value for one of them, the member is removed."`
	Max    Size                 `yaml:"max" min:"1KiB" max:"64MiB" doc:"Largest body that is changed, also when it is unpacked." default:"1MiB" why:"larger bodies are uploads and exports, whose members nobody changes"`
	Over   string               `yaml:"over" enum:"refuse|pass" doc:"What happens to a JSON body that cannot be changed, because it is larger or malformed: refuse answers with an error; pass forwards it unchanged." default:"refuse" why:"a member that must not pass does not pass in a large body either"`
}
