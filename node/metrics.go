package node

import (
	"strconv"

	"sluice/internal/fields"
	"sluice/limiter/redis"
	"sluice/node/admin/configapi"
	"sluice/telemetry"
)

// collect registers the metrics of the other components.
func (a *app) collect() {
	for _, collect := range []func(telemetry.Emit){
		a.logs.collect, a.health.Collect, a.collectConfig, a.upgrader.Collect, a.collectUpstreams, a.collectAuth,
		a.logins.Collect, a.collectTraffic, a.collectDurable, a.gateway.CollectCapacities, a.certs.Collect,
		a.certs.ACME.Collect, a.gossip.Collect, a.served.collect, a.collectLimits, a.policies.Collect,
		func(emit telemetry.Emit) { collectBans(a.bans, emit) },
		a.apiDocuments.Collect, a.detector.Collect, a.events.Collect, a.alerts.collect, a.collectMemory,
	} {
		a.metrics.Collect(collect)
	}
}

func (a *app) collectConfig(emit telemetry.Emit) {
	emit("sluice_config_info", 1, a.reloader.InForce().Hash(), a.version)
	emit("sluice_config_last_reload_success", number(!a.reloader.Refused()))
}

// number returns 1 for true and 0 for false, as metrics need it.
func number(yes bool) float64 { return float64(fields.Flag(yes)) }

// collectUpstreams emits a metric for each state of an endpoint: 1 for the current one, and 0 for the others.
func (a *app) collectUpstreams(emit telemetry.Emit) {
	for _, s := range a.upstreams.Status() {
		emit("sluice_upstream_panic", number(s.Panic), s.Name)
		for _, e := range s.Endpoints {
			emit("sluice_upstream_failures_total", float64(e.Failures), s.Name, e.URL)
			emit("sluice_upstream_ejections_total", float64(e.Ejections), s.Name, e.URL)
			emit("sluice_upstream_inflight", float64(e.Inflight), s.Name, e.URL)
			for _, state := range configapi.EndpointStates {
				emit("sluice_upstream_state", number(e.State == state), s.Name, e.URL, state)
			}
			for _, a := range e.Addresses {
				emit("sluice_upstream_address_exchanges_total", float64(a.Exchanges), s.Name, e.URL, a.Address)
				for _, state := range configapi.EndpointStates {
					emit("sluice_upstream_address_state", number(a.State == state), s.Name, e.URL, a.Address, state)
				}
			}
		}
	}
}

func (a *app) collectAuth(emit telemetry.Emit) {
	reported := map[string]bool{}
	for _, i := range a.gateway.AuthStats() {
		if !i.Keys.LastSuccess.IsZero() && !reported[i.Issuer] { // one issuer may have several audiences
			reported[i.Issuer] = true
			emit("sluice_jwks_refreshed_timestamp_seconds", float64(i.Keys.LastSuccess.Unix()), i.Issuer)
		}
	}
}

func (a *app) collectTraffic(emit telemetry.Emit) {
	a.listeners.Collect(emit)
	own := strconv.Itoa(a.chain.Generation)
	for kind, n := range a.gateway.Streams().Count() {
		emit("sluice_streams", float64(n), kind, own)
	}
	former := strconv.Itoa(a.chain.Generation - 1)
	for kind, n := range a.chain.PredecessorStreams() {
		emit("sluice_streams", float64(n), kind, former)
	}
}

// collectLimits emits metrics of the limiter in the cluster.
func (a *app) collectLimits(emit telemetry.Emit) {
	s := a.limits.Stats().Cluster
	for _, state := range []string{"local", "redis", "home", "none"} {
		emit("sluice_limit_authority", number(s.Authority == state), state)
	}
	if !a.limits.Shared() {
		return
	}
	emit("sluice_limit_term", float64(s.TermID))
	emit("sluice_limit_epoch", float64(s.TermID))
	emit("sluice_limit_fenced", number(s.Fenced))
	emit("sluice_limit_overadmission_ratio", s.Overadmission)
	emit("sluice_limit_share_total", float64(s.Lent))
	emit("sluice_limit_takes_total", float64(s.Takes), "take")
	emit("sluice_limit_takes_total", float64(s.Reports), "report")
	emit("sluice_limit_recalls_total", float64(s.Recalls))
	emit("sluice_limit_reclaims_total", float64(s.Reclaimed))
	for _, name := range [...]string{"sluice_limit_tokens_total", "sluice_limit_rights_total"} {
		emit(name, float64(s.Granted), "granted")
		emit(name, float64(s.GivenBack), "returned")
	}
	emit("sluice_limit_messages_dropped_total", float64(s.Garbled), "garbled")
	emit("sluice_limit_messages_dropped_total", float64(s.Dropped), "full")
	for reason, count := range a.limits.DroppedAddressCounts() {
		emit("sluice_limit_address_counts_dropped_total", float64(count), reason)
	}
	if a.startConfig.Redis != nil {
		emit("sluice_redis_up", number(s.RedisUp))
		emit("sluice_redis_errors_total", float64(s.RedisFails))
		for _, p := range redis.Problems {
			emit("sluice_redis_problem", number(s.RedisTrouble != nil && s.RedisTrouble.Problem == p), string(p))
		}
	}
}
