package conf

// Redis is the authority that has the allocation tables of quotas.
type Redis struct {
	Addresses        []string  `yaml:"addresses" need:"true" empty:"add one, such as \"127.0.0.1:6379\"" doc:"host:port of a single server, of the sentinels, or of the cluster's nodes."`
	Master           string    `yaml:"master" doc:"Name of the primary, when the addresses are sentinels."`
	Cluster          bool      `yaml:"cluster" doc:"The addresses are nodes of a Redis Cluster, or its configuration endpoint."`
	Username         string    `yaml:"username" doc:"ACL user."`
	Password         Secret    `yaml:"password" doc:"Password."`
	SentinelUsername string    `yaml:"sentinel_username" doc:"ACL user of the sentinels."`
	SentinelPassword Secret    `yaml:"sentinel_password" doc:"Password of the sentinels; that of the servers is not used for them. Absent: they need none."`
	TLS              *RedisTLS `yaml:"tls" doc:"Use TLS, also with the sentinels; {} is enough for a certificate of a public authority. Absent: no TLS."`
	Timeout          Duration  `yaml:"timeout" min:"1ms" doc:"Longest wait for an answer; a new connection may take a second more." default:"50ms" why:"far above a healthy round trip, and too short for a client to notice"`
}

// RedisTLS says how Redis is verified, and which client certificate it gets.
type RedisTLS struct {
	CA                 string `yaml:"ca" file:"true" doc:"PEM file with the authorities to trust; reloaded when it changes. Default: the system's"`
	ServerName         string `yaml:"server_name" doc:"Name to verify and to send as SNI, when the certificates do not contain the addresses. Default: the address's host"`
	Cert               string `yaml:"cert" file:"true" doc:"PEM file with the client certificate, for servers that ask for one. redis-server does, unless tls-auth-clients is no."`
	Key                string `yaml:"key" file:"true" doc:"PEM file with its private key."`
	InsecureSkipVerify bool   `yaml:"insecure_skip_verify" doc:"Accept any certificate. For tests only."`
}
