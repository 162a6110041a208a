package conf

// ReceiverTLS says how a receiver is verified, and which client certificate it gets.
type ReceiverTLS struct {
	// PEM file with the CAs to trust; reloaded when it changes. Absent: the system's, and trusted_ca.
	CA string `yaml:"ca" file:"true"`

	// Name to verify and to send as SNI. Absent: the address's host.
	ServerName string `yaml:"server_name"`

	// PEM file with the client certificate, and its chain; read again for each connection.
	Cert string `yaml:"cert" file:"true"`

	// PEM file with its private key.
	Key string `yaml:"key" file:"true"`

	// Accept any certificate. For tests only.
	InsecureSkipVerify bool `yaml:"insecure_skip_verify"`
}

// OrZero returns the settings, which may be absent.
func (t *ReceiverTLS) OrZero() ReceiverTLS {
	if t == nil {
		return ReceiverTLS{}
	}
	return *t
}

// ReceiversTLS returns the TLS settings that receivers have, by their paths.
func (d *Document) ReceiversTLS() map[string]ReceiverTLS {
	all := map[string]ReceiverTLS{}
	add := func(path string, t *ReceiverTLS) {
		if t != nil {
			all[path+".tls"] = *t
		}
	}
	for i := range d.Alerts.Webhooks {
		add(indexPath("alerts.webhooks", i), d.Alerts.Webhooks[i].TLS)
	}
	for i := range d.Alerts.Alertmanagers {
		add(indexPath("alerts.alertmanagers", i), d.Alerts.Alertmanagers[i].TLS)
	}
	for i := range d.Alerts.Email {
		add(indexPath("alerts.email", i), d.Alerts.Email[i].TLS)
	}
	for name := range d.Logs.Outputs {
		add(keyPath("logs.outputs", name), d.Logs.Outputs[name].TLS)
	}
	for name := range d.Usage.Exports {
		add(keyPath("usage.exports", name), d.Usage.Exports[name].TLS)
	}
	if d.Traces != nil {
		add("traces", d.Traces.TLS)
	}
	if d.Notices != nil {
		add("notices", d.Notices.TLS)
	}
	return all
}

// receiversTLS checks the TLS settings of all receivers.
func (v *validator) receiversTLS() {
	all := v.doc.ReceiversTLS()
	for _, path := range sortedKeys(all) {
		if v.broken(path) {
			continue
		}
		v.keyPair(path, all[path].Cert, all[path].Key)
		if all[path].InsecureSkipVerify {
			v.warnf(path+".insecure_skip_verify", "name the CA in tls.ca instead",
				"whoever stands between can read and change everything")
		}
	}
}
