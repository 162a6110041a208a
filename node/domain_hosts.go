package node

import (
	"fmt"
	"slices"

	"sluice/conf"
	"sluice/tenant/auth"
)

// domainHostTrouble says that tenants have domains, while a listener does not say where its proxies put the host. A file
// with hosts of its own does not load then, but domains are in the database.
func domainHostTrouble(domains *auth.Domains, file *conf.Document) error {
	isSilent := func(l conf.Listener) bool {
		return len(l.TrustedProxies) > 0 && len(l.TrustedHeaders) == 0 && !l.ProxyProtocol
	}
	i := slices.IndexFunc(file.Listeners, isSilent)
	if i < 0 || domains.Empty() {
		return nil
	}
	return fmt.Errorf("tenants' domains do not apply if the proxies of listeners[%d] rewrite Host; "+
		"add trusted_headers: [X-Forwarded-For, X-Forwarded-Proto], and X-Forwarded-Host too if they set it", i)
}
