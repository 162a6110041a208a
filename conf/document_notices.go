package conf

// Notices are messages that the platform passes on to its customers. Each is sent once for the whole cluster.
type Notices struct {
	// URL that receives a POST for each notice.
	URL Secret `yaml:"url" need:"true"`

	// Key that signs the requests as Standard Webhooks specifies: whsec_ and base64, or at least 16 characters.
	Secret Secret `yaml:"secret" need:"true"`

	// Shares of a tenant's limit at which a notice is sent. Only limits of a day or longer have notices.
	// Reason for the default: one notice leaves time to act, and the other explains the first 429.
	Thresholds []Percent `yaml:"thresholds" default:"[80%, 100%]"`

	// How long before an API key expires its notice is sent, but not in the first half of the key's life. 0s: never.
	// Reason for the default: it leaves five working days to replace the key.
	KeyExpiry Duration `yaml:"key_expiry" default:"7d"`

	// A private CA, or a client certificate. Absent: the CAs of the system and of trusted_ca apply.
	TLS *ReceiverTLS `yaml:"tls"`
}
