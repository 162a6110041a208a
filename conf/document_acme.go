package conf

// ACME is an account at an authority that issues certificates automatically.
type ACME struct {
	Email     string     `yaml:"email" doc:"Contact of the account. Absent: it has none."`
	Domains   []string   `yaml:"domains" doc:"Your own names, wildcards and IP addresses, each with a certificate of its own; at most 500. Domains of tenants are in the database."`
	URL       string     `yaml:"url" doc:"Directory of the authority." default:"https://acme-v02.api.letsencrypt.org/directory" why:"Let's Encrypt, whose certificates every browser accepts"`
	CA        string     `yaml:"ca" file:"true" doc:"PEM file with the authorities that verify the certificate of the directory. Absent: those of the system."`
	EAB       ACMEEAB    `yaml:"eab" doc:"Credentials from the authority's web page or API, which some ask for, such as ZeroSSL and Google (external account binding). Absent: none."`
	Profile   string     `yaml:"profile" doc:"Kind of certificates, as the authority names it, such as tlsserver or shortlived. Absent: the authority chooses."`
	Target    string     `yaml:"target" doc:"Name of the gateway, to which the domains of tenants must lead (CNAME). Absent: the first host name in domains."`
	Addresses []string   `yaml:"addresses" doc:"Public IP addresses of the gateway, for domains of tenants that cannot have a CNAME record. Absent: those of target."`
	GiveUp    Duration   `yaml:"give_up" min:"1s" doc:"How long a domain of a tenant may lead elsewhere before it is given up." default:"7d" why:"a mistake is noticed within a week, also during holidays"`
	Resolvers []string   `yaml:"resolvers" doc:"DNS servers that are asked for the records of domains, as IP or IP:port. Absent: those of the system."`
	Limits    ACMELimits `yaml:"limits" doc:"The limits of the authority, which orders keep."`
	DNS       *ACMEDNS   `yaml:"dns" doc:"How TXT records are set for the DNS challenge, which wildcards need. Absent: there are no wildcards."`
}

// ACMEEAB binds the account to one that the authority knows already (RFC 8555 §7.3.4).
type ACMEEAB struct {
	KeyID  string `yaml:"key_id" need:"true" doc:"Key identifier (EAB KID)."`
	MACKey Secret `yaml:"mac_key" need:"true" doc:"HMAC key in base64url, as the authority shows it."`
}

// ACMELimits are the limits of an authority. nil is no limit.
type ACMELimits struct {
	Orders       *ACMELimit `yaml:"orders" doc:"Orders of the account. Absent: 300 per 3h at Let's Encrypt, otherwise no limit."`
	Certificates *ACMELimit `yaml:"certificates" doc:"New certificates below one registered domain, such as example.co.uk. Absent: 50 per 7d at Let's Encrypt, otherwise no limit."`
	Failures     *ACMELimit `yaml:"failures" doc:"Failed challenges for one name. Absent: 5 per 1h."`
}

// ACMELimit is a token bucket.
type ACMELimit struct {
	Count int      `yaml:"count" need:"true" min:"1" max:"1000000" doc:"How many are allowed at once."`
	Per   Duration `yaml:"per" need:"true" min:"1s" max:"366d" doc:"In this time, as many are allowed again, one by one."`
}

// ACMEDNS says how TXT records are set. It has one of RFC2136, Command and Webhook.
type ACMEDNS struct {
	RFC2136    *DNSUpdate  `yaml:"rfc2136" doc:"Send dynamic updates to a name server, such as BIND, Knot or PowerDNS."`
	Command    []string    `yaml:"command" empty:"write it as [/usr/local/bin/set-txt]" doc:"Run a program with these arguments and three more: present or cleanup, the record's name, and its value."`
	Webhook    *DNSWebhook `yaml:"webhook" doc:"Send the record to URL/present and URL/cleanup."`
	Wait       Duration    `yaml:"wait" min:"1s" max:"1h" doc:"Longest wait until the name servers have the record." default:"2m" why:"most providers publish a record within a minute"`
	Always     bool        `yaml:"always" doc:"Use the DNS challenge for all names in domains, not only for wildcards. The authority then need not reach the gateway."`
	Delegation string      `yaml:"delegation" doc:"Your zone to which tenants delegate the challenges of their wildcards by CNAME, such as acme.example.net. Absent: their wildcards must be in your own zones."`
}

// DNSUpdate is a name server that accepts dynamic updates (RFC 2136) with a shared key (RFC 8945).
type DNSUpdate struct {
	Server    string `yaml:"server" need:"true" doc:"Primary name server, as host or host:port."`
	Zone      string `yaml:"zone" doc:"Zone of the records. Absent: the server is asked for it."`
	KeyName   string `yaml:"key_name" need:"true" doc:"Name of the TSIG key."`
	Key       Secret `yaml:"key" need:"true" doc:"Secret of the TSIG key, in base64."`
	Algorithm string `yaml:"algorithm" enum:"hmac-sha1|hmac-sha224|hmac-sha256|hmac-sha384|hmac-sha512" doc:"Algorithm of the TSIG key." default:"hmac-sha256" why:"what tsig-keygen and keymgr choose"`
}

// DNSWebhook is a service that sets TXT records.
type DNSWebhook struct {
	URL      string `yaml:"url" need:"true" doc:"Address of the service, without /present."`
	Username string `yaml:"username" doc:"User of HTTP basic authentication."`
	Password Secret `yaml:"password" doc:"Password for HTTP basic authentication."`
	Token    Secret `yaml:"token" doc:"Bearer token."`
}
