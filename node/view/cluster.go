// Package view responds to operators for all nodes of the cluster: it asks the others and merges their responses with
// those of this node. It implements interfaces of package admin.
package view

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"sluice/cluster"
	"sluice/cluster/query"
	"sluice/cluster/replicated"
	"sluice/conf"
	"sluice/limiter"
	"sluice/node/admin/api"
	"sluice/node/admin/clusterapi"
	"sluice/node/admin/configapi"
	"sluice/node/member"
	"sluice/proxy"
	"sluice/proxy/quota"
	"sluice/proxy/upstream"
	"sluice/telemetry"
	"sluice/telemetry/lastseen"
	"sluice/telemetry/trace"
	"sluice/tenant/hits"
	"sluice/tenant/store"
	"sluice/waf/bans"
	"sluice/waf/detector"
)

// Cluster returns information about the cluster to operators. It implements clusterapi.Cluster.
type Cluster struct {
	*member.Membership
	d     *Deps
	topic *query.Topic[allocationRequest, json.RawMessage]
}

// Deps are the components whose state operators see.
type Deps struct {
	Config     *conf.Document // at the start
	Member     *member.Membership
	Gateway    *proxy.Gateway
	Limits     *limiter.Limiter
	Store      *store.Store
	Replicated *replicated.Store
	Upstreams  *upstream.Registry
	Drains     api.Temporary[configapi.Drain]
	Hits       *hits.Record
	Shadows    *quota.ShadowQueue
	LastSeen   *lastseen.Tenants
	Traffic    *Traffic
	Bans       *bans.Registry
	Detector   *detector.Detector
	Traces     *trace.Memory // of recent requests
	AccessLog  *telemetry.AccessLog
	LogFile    func(log string) string // it may wait briefly for the newest lines; "": no file
	Log        *slog.Logger

	// PredecessorInFlight returns the requests that the process before an upgrade still has at an upstream.
	PredecessorInFlight func(service, url string) int
}

// NewCluster returns the view of the cluster.
func NewCluster(d *Deps) *Cluster {
	v := &Cluster{Membership: d.Member, d: d}
	v.topic = query.Add(d.Member, query.Options[allocationRequest, json.RawMessage]{
		Name: allocationsTopic, Timeout: quotaQueryTimeout, Local: v.respondAbout,
		Encode: encodeAllocationRequest, Decode: decodeAllocationRequest, ResponseKind: allocationResponse,
	})
	return v
}

// Status implements clusterapi.Cluster.
func (v *Cluster) Status() (clusterapi.Status, error) {
	s := clusterapi.Status{Node: v.d.Config.Node.Name, Limits: v.limits()}
	s.Members, s.Peers = []clusterapi.Member{}, []clusterapi.Peer{}
	n := v.Current()
	switch {
	case n != nil:
		v.fill(&s, n)
	case v.Configured():
		return s, member.ErrNoMember
	case v.d.Config.Redis == nil:
		return s, member.ErrNoCluster
	}
	return s, nil
}

func (v *Cluster) fill(s *clusterapi.Status, n *cluster.Node) {
	stats := n.Stats()
	s.Node = n.Name()
	s.Address = n.Addr().String()
	s.Dropped = stats.Dropped
	s.Replicated = stats.Replicated.Live
	s.Facts = s.Replicated
	s.Gossip = clusterapi.GossipTraffic{
		BytesIn: stats.BytesIn, BytesOut: stats.BytesOut, LagMS: milliseconds(stats.Lag),
	}
	for _, m := range n.Members() {
		s.Members = append(s.Members, clusterapi.Member{
			Name: m.Name, Address: m.Address.String(), State: m.State.String(), Self: m.Self, Since: m.Since,
			Version: m.Version, Generation: m.Generation,
		})
	}
	for _, p := range stats.Peers {
		s.Peers = append(s.Peers,
			clusterapi.Peer{Name: p.Name, SkewMS: milliseconds(p.Skew), RTTMS: milliseconds(p.RTT)})
	}
}

func (v *Cluster) limits() clusterapi.LimitsStatus {
	c := v.d.Limits.Stats().Cluster
	s := clusterapi.LimitsStatus{
		Authority: c.Authority, Term: c.TermID, Ready: c.Ready, Fenced: c.Fenced, Keys: c.Keys, Tables: c.Tables,
		Takes: c.Takes, Reports: c.Reports, Recalls: c.Recalls, Reclaims: c.Reclaimed,
		Epoch: c.TermID, Books: c.Tables,
	}
	if r := v.d.Config.Redis; r != nil {
		s.Redis = &clusterapi.RedisStatus{
			Up: c.RedisUp, Addresses: r.Addresses, LatencyMS: milliseconds(c.RedisLatency), Errors: c.RedisFails,
		}
		if err := RedisTrouble(c); err != nil {
			s.Redis.Trouble = err.Error()
		}
	}
	return s
}

func milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

// nameOf returns the name of an incarnation's node, or its number when the node is not known any more.
func (v *Cluster) nameOf(incarnation uint64) string {
	id := cluster.NodeID(incarnation)
	if id == 0 {
		return ""
	}
	if id.Stable() == v.ID().Stable() {
		return v.d.Config.Node.Name
	}
	if m, ok := memberOf(v.Members(), incarnation); ok {
		return m.Name
	}
	return fmt.Sprintf("%08x", id.Stable())
}

// RedisTrouble returns why Redis does not have the allocation tables, or nil.
func RedisTrouble(s limiter.ClusterStats) error {
	switch {
	case s.RedisUp:
		return nil
	case s.RedisTrouble != nil:
		return errors.New(s.RedisTrouble.String())
	}
	return errors.New("it works, but does not have the counts of quotas yet")
}
