package conf

// Limit is a rate limit: a number of requests per window, with an optional burst limit.
type Limit struct {
	// Requests per window.
	Requests int64 `yaml:"requests" need:"true" or:"budget|limits" min:"1" max:"2147483647"`

	// Length of the window, or day, week or month for a calendar window. A calendar window resets at midnight, on
	// Monday or on the 1st.
	Per Period `yaml:"per" min:"1s" max:"366d" default:"1h"`

	// Time zone in which a calendar day, week or month begins: an IANA name, such as Europe/Berlin. Absent:
	// usage.time_zone for a month, otherwise UTC.
	TimeZone string `yaml:"time_zone" json:",omitempty"`

	// sliding: no trailing window exceeds the limit. fixed: the count resets when the clock reaches a multiple of the
	// window. A calendar window is always fixed.
	// Reason for the default: a fixed window admits twice the limit around its reset.
	Window string `yaml:"window" enum:"sliding|fixed" default:"sliding"`

	// A burst limit: how fast the quota may be used. Absent: none.
	Burst *Burst `yaml:"burst"`

	// Maximum requests in flight on each node; more get 429. A WebSocket or other stream stops counting once its
	// response has begun. Absent: unlimited.
	Concurrent int64 `yaml:"concurrent" json:",omitempty" min:"1" max:"1000000"`
}

// Burst is a rate with a tolerance: size requests at once, then rate.
type Burst struct {
	// Sustained rate, such as 50/s or 600/m.
	Rate Rate `yaml:"rate" need:"true"`

	// Requests that may come at once. Default: one second of the rate, at least 1.
	Size int64 `yaml:"size" min:"1" max:"2147483647"`
}

// RouteLimit is a limit of one route, counted separately by By.
type RouteLimit struct {
	Limit `yaml:",inline"`

	// The key by which requests are counted: tenant (anonymous callers count by address), subject, client address, the
	// route as a whole, or the value of a header, a cookie or a query parameter (a request without it counts by address).
	By string `yaml:"by" enum:"tenant|subject|address|route|header:NAME|cookie:NAME|query:NAME" default:"tenant"`

	// Amount that may be spent per window, in the unit of the cost; use it instead of requests.
	Budget Amount `yaml:"budget" json:",omitempty"`

	// Another budget, or number of requests, for tenants of these tiers.
	Tiers map[string]Amount `yaml:"tiers" json:",omitempty"`

	// Cost of a request for this limit only: a number, or a mapping that reads the cost from the response. Absent: the
	// route's cost, or 1 on a free route.
	Cost *Cost `yaml:"cost" json:",omitempty"`

	// shadow rejects nothing, and reports whom the limit would have rejected. The limits of MCP messages cannot have it.
	// Absent: enforce.
	Mode string `yaml:"mode" json:",omitempty" enum:"enforce|shadow"`
}

// EnforcedLimit returns the limit of the route, or nil if it has none or only a shadow limit.
func (r *Route) EnforcedLimit() *RouteLimit {
	if r.ShadowLimit() != nil {
		return nil
	}
	return r.Limit
}

// ShadowLimit returns the limit of the route if it is in shadow mode, or else nil.
func (r *Route) ShadowLimit() *RouteLimit {
	if r.Limit == nil || r.Limit.Mode != ModeShadow {
		return nil
	}
	return r.Limit
}

// Limits says which rate limits apply to whom.
type Limits struct {
	// Tier of a tenant whose token names none, or one that does not exist.
	DefaultTier string `yaml:"default_tier" default:"standard"`

	// Rate limit of callers without a tenant, by client address. Default: 100 requests an hour
	Anonymous *Limit `yaml:"anonymous" default:"{requests: 100}"`

	// Rate limit by client address, applied before credentials are checked. Absent: none.
	Address *Limit `yaml:"address"`

	// The nodes of a cluster add up their counts of anonymous callers, and of limits by address, header, cookie or
	// query parameter. No request waits for that, so a client can briefly exceed a limit. With false, each node
	// counts alone.
	ShareAddresses bool `yaml:"share_addresses" default:"true"`

	// enforce rejects requests above a limit; shadow only counts them.
	Mode string `yaml:"mode" enum:"enforce|shadow" default:"enforce"`

	// Store the used quota of tenants, subjects and routes on disk, so that it survives a crash or a restart, even of
	// the whole cluster. A power cut loses at most 1 % of a quota. It costs one disk sync for every 300th of a quota,
	// and many tenants share a sync.
	// Reason for the default: otherwise a client that can crash a node would get a new quota.
	Durable bool `yaml:"durable" default:"true"`

	// Behaviour when cluster nodes fail or are cut off. available keeps serving callers that are below their quota, and
	// may exceed a limit during the fault. strict rejects requests instead.
	// Reason for the default: a fault of the limiter must not reject good traffic.
	Partition string `yaml:"partition" enum:"strict|available" default:"available"`

	// Secret for hashing the keys of counters: at least 16 characters, and the same on all nodes. Changing it resets
	// all counts. It is required when nodes share Redis without a cluster section. Absent: derived from the cluster's
	// first secret, and stored in DATA_DIR/limits.key.
	Key Secret `yaml:"key"`
}
