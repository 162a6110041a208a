package conf

// Test is a request, and what the configuration must do with it.
type Test struct {
	// Method and path, such as GET /items?page=2. A URL in place of the path also names the host, and by its scheme and
	// port the listener.
	Request string `yaml:"request" need:"true"`

	// Headers of the request. A credential belongs in as.
	Headers map[string]string `yaml:"headers"`

	// Who sends the request. Absent: a stranger without a credential.
	As TestCaller `yaml:"as"`

	// A status, or a mapping with what must happen.
	Expect Expectation `yaml:"expect" need:"true"`
}

// TestCaller is the caller of a request that is not sent.
type TestCaller struct {
	// The tenant of a valid credential of any kind: a token, an API key, a session or a certificate.
	Tenant string `yaml:"tenant"`

	// The tier of that tenant. Absent: the default tier.
	Tier string `yaml:"tier"`

	// The permissions of that credential.
	Permissions []string `yaml:"permissions"`

	// The claims of a bearer token, in place of tenant, tier and permissions. They are checked against auth.issuers,
	// apart from the signature and the dates.
	Claims map[string]any `yaml:"claims"`

	// The client's address. Absent: one that no list names.
	Address Prefix `yaml:"address"`
}

// HasCredential reports whether the caller is more than a stranger.
func (c *TestCaller) HasCredential() bool {
	return c.Tenant != "" || c.Permissions != nil || c.Claims != nil
}

// Expectation is what must happen to the request of a test.
type Expectation struct {
	// Status of the gateway's own response. 200 also stands for a request that is forwarded. Absent: any that is
	// no rejection.
	Status int `yaml:"status" short:"true" min:"200" max:"599"`

	// Name of the route that applies.
	Route string `yaml:"route"`

	// The service that gets the request.
	Service string `yaml:"service"`

	// The authorizer that the route asks.
	Authorizer string `yaml:"authorizer"`

	// The path that the service gets, without the query and the prefix in its URL.
	Path string `yaml:"path"`

	// A rate limit that counts the request, such as 5000/h, 100/10s or 100000/month, or a list of them. none: no
	// limit does. Write 300/h per user for a tier's limit for each user, and add shadow for a shadow limit.
	Quota OneOrMore `yaml:"quota"`
}
