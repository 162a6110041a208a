package node

import (
	"sluice/conf"
	"sluice/limiter"
	"sluice/limiter/redis"
	"sluice/node/tlsfiles"
	"sluice/telemetry"
)

// checkRedis loads the TLS files for Redis. A running process does that for the first connection, and treats an
// error like a Redis that does not answer.
func checkRedis(doc *conf.Document, certs *tlsfiles.Store) error {
	if doc.Redis == nil || doc.Redis.TLS == nil {
		return nil
	}
	_, err := certs.Redis(*doc.Redis.TLS, "redis")
	return err
}

func (a *app) collectRedis(emit telemetry.Emit, s *limiter.ClusterStats) {
	emit("sluice_redis_up", number(s.RedisUp))
	emit("sluice_redis_errors_total", float64(s.RedisFails))
	for _, p := range redis.Problems {
		emit("sluice_redis_problem", number(s.RedisTrouble != nil && s.RedisTrouble.Problem == p), string(p))
	}
}
