package access

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"slices"

	"sluice/internal/testkit"
	"sluice/test/generated/access/model"
)

// checkOtherHosts checks that the changes of one namespace did nothing to requests in which it has no say.
func (p *play) checkOtherHosts(before, after []result) {
	for i, probe := range p.probes {
		if model.Touches(p.World, p.Changes, probe.Request) {
			continue
		}
		p.tally["requests to hosts of others"]++
		if before[i] != after[i] {
			p.fail("a namespace changes the host of another", "%q sends %s\nbefore %v\nafter  %v",
				probe.caller, encode(probe.Request), before[i], after[i])
		}
	}
}

// checkQuotas checks that requests without a credential to Gateways cost the owners of domains nothing.
func (p *play) checkQuotas() {
	for _, r := range p.Requests {
		tenant := model.Domains[r.Host]
		if tenant == "" {
			continue
		}
		p.tally["quotas"]++
		before := p.used(tenant)
		p.send(probe{r, callers[0].Name})
		if after := p.used(tenant); after > before {
			p.fail("a namespace spends the quota of a tenant", "%s costs %s %d", encode(r), tenant, after-before)
		}
	}
}

// heldConnections fit into the share of a port when openFiles is divided among the ports that every case has.
const heldConnections = 64

// checkConnections checks that idle ports of one Gateway take no connections from another.
func (p *play) checkConnections(w model.World) {
	if !slices.ContainsFunc(w.Objects, func(o model.Object) bool { return o.IdlePorts > 0 }) {
		return
	}
	p.tally["connections"]++
	testkit.Await(p.t, "the idle ports", func() bool { return p.cluster.podPort(lab, 8000) != "" })
	p.cluster.settle()
	for i := range heldConnections {
		conn, err := net.Dial("tcp", p.address(platform, false))
		if err == nil {
			defer conn.Close()
			io.WriteString(conn, "HEAD / HTTP/1.1\r\nHost: nowhere.invalid\r\n\r\n")
			_, err = http.ReadResponse(bufio.NewReader(conn), nil)
		}
		if err != nil {
			p.fail("a namespace takes the connections of another", "connection %d: %v", i+1, err)
			return
		}
	}
}
