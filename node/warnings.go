package node

import (
	"slices"

	"sluice/conf"
	"sluice/node/admin/configapi"
	"sluice/node/admin/tenantref"
)

// nodeWarnings returns the warnings about the configuration in force that reading its files does not give.
func (a *app) nodeWarnings() conf.Problems {
	a.served.mu.Lock()
	doc := a.served.file
	a.served.mu.Unlock()
	names := tenantref.NamesIn(doc, a.tenantsIn(doc), a.tenancy)
	return slices.Concat(a.compileWarnings(), names, a.gossipKeyWarnings(doc), a.gateway.RulesWithoutTier(),
		a.alerts.withoutRoute(doc))
}

// gossipKeyWarnings warns of changed keys with which a new process could not talk to the other nodes.
func (a *app) gossipKeyWarnings(doc *conf.Document) conf.Problems {
	member := a.gossip.Current()
	was, is := a.startConfig.Cluster, doc.Cluster
	if member == nil || is == nil {
		return nil
	}
	unchanged := was.Secret == is.Secret && slices.Equal(was.AcceptSecrets, is.AcceptSecrets)
	if unchanged || member.SharesKeys(is) {
		return nil
	}
	const hint = "first upgrade all nodes with the new key in cluster.accept_secrets, and then swap the two keys; " +
		"or rotate with sluice cluster keyring"
	return conf.Problems{doc.Advice("cluster.secret", configapi.IsolatingSecret, hint)}
}
