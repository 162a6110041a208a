package node

import (
	"cmp"
	"context"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"sluice/conf"
	"sluice/internal/atomicfile"
	"sluice/internal/must"
	"sluice/internal/wait"
	"sluice/limiter"
	"sluice/node/revision"
	"sluice/node/view"
	"sluice/telemetry"
	"sluice/telemetry/alert"
)

// newLimits builds the limiter. A single node is its own authority; other nodes share limits through Redis,
// the gossip, or both.
func (a *app) newLimits(doc *conf.Document) (*limiter.Limiter, error) {
	secret, err := limitsSecret(doc)
	if err != nil {
		return nil, err
	}
	if err := checkRedis(doc, a.certs); err != nil {
		return nil, fmt.Errorf("redis.tls: %w", err)
	}
	o := limiter.Options{Secret: secret, Durable: durableOptions(doc, a.log), Cluster: limiter.ClusterOptions{
		Redis: doc.Redis, RedisTLS: a.certs.Redis, Available: doc.Limits.Partition == "available", Logger: a.log,
		Self:   uint64(a.gossip.ID()),
		Waited: a.metrics.Timing("sluice_limit_wait_seconds"), RedisTook: a.metrics.Timing("sluice_redis_seconds"),
	}}
	if c := doc.Cluster; c != nil {
		o.AddressPeers = a.gossip.AddressPeers()
		o.Cluster.Peers = a.gossip.Peers()
		o.Cluster.Nodes = c.Nodes
		o.Cluster.Prefix = "sluice:" + c.Label
	}
	return limiter.New(o), nil
}

// newRevisions returns the numbers of limits. Nodes that share quotas but form no cluster agree on them through Redis.
func (a *app) newRevisions(doc *conf.Document) *revision.Numbers {
	numbers := revision.New(doc, a.replicated, a.clock, a.log)
	if doc.Redis != nil && doc.Cluster == nil {
		numbers.ShareThrough(a.limits.HighestInRedis)
	}
	return numbers
}

// newRivals returns the watch over other nodes whose files have other limits.
func (a *app) newRivals(numbers *revision.Numbers) *revision.Rivals {
	return revision.NewRivals(numbers, a.gossip, revision.RivalOptions{
		InForce: a.gateway.LimitsInForce, Recompile: a.recompile,
		HasAuthority: func() bool { return a.limits.Shared() && limitsTrouble(a.limits.Stats().Cluster) == nil },
	})
}

// limitsKeyFile has the key that was derived from the cluster's first secret. It stays the same when the
// secret changes, because rotating the gossip key must not reset the counts. Its content may be written
// into limits.key.
const limitsKeyFile = "limits.key"

// limitsSecret returns the secret for hashing the names of buckets. It is zero on a single node, which
// shares no buckets.
func limitsSecret(doc *conf.Document) (secret [16]byte, err error) {
	if isStandalone(doc) {
		return secret, nil
	}
	text := doc.Limits.Key.Reveal()
	if text == "" {
		path := filepath.Join(doc.Node.DataDir, limitsKeyFile)
		data, err := os.ReadFile(path)
		text = strings.TrimSpace(string(data))
		switch {
		case err != nil && !errors.Is(err, fs.ErrNotExist):
			return secret, fmt.Errorf("read the key of limits: %w", err)
		case len(text) < 16:
			raw := must.Get(hkdf.Key(sha256.New, []byte(doc.Cluster.Secret.Reveal()), nil, "sluice limits key", 24))
			text = base64.StdEncoding.EncodeToString(raw)
			if err := atomicfile.WriteSynced(path, []byte(text+"\n"), 0o600); err != nil {
				return secret, fmt.Errorf("save the key of limits: %w", err)
			}
		}
	}
	sum := sha256.Sum256([]byte("sluice limits\x00" + text))
	return [16]byte(sum[:16]), nil
}

// Intervals of watchLimits.
const (
	limitsPoll = 200 * time.Millisecond
	// limitsReadyTimeout is how long a starting node stays unready because no authority grants tokens.
	// After that it serves requests that need no quota.
	limitsReadyTimeout = 15 * time.Second
)

// watchLimits reports the state of the limits' authority to health.
//
// Once a node has been ready, limits do not make it unready again. Other nodes would have the same problem,
// and requests that need no quota are still served. Only a starting node waits, so that its first requests
// are not refused because a majority or Redis is missing. It also waits as long as its key for limits
// differs from the other nodes': it would count separately and admit every quota a second time. And it waits while a
// member is too old.
func (a *app) watchLimits(ctx context.Context) error {
	if !a.limits.Shared() {
		return nil
	}
	began := time.Now()
	started := a.chain.HasPredecessor() // it continues with its predecessor's state
	var shares ownShareWatch
	var lifts liftWatch
	hadOlder := false
	for range wait.Poll(ctx, limitsPoll) {
		s := a.limits.Stats().Cluster
		a.health.Degrade("limits shares", shares.update(time.Now(), s, a.log))
		strangers := a.gossip.OtherLimitKeys(a.limits.Fingerprint())
		a.health.Degrade("limits", limitsTrouble(s))
		a.health.Degrade("limits differ", a.rivals.Trouble())
		a.health.Degrade("limits key", strangers)
		a.health.Degrade(alert.LostCounts, lossTrouble(s))
		a.health.Degrade("limits redis", otherRedisTrouble(s))
		lifts.update(ctx, view.LossesLifted(a.replicated), a.limits)
		older := a.gossip.OlderMembers()
		if older != nil && !hadOlder {
			a.log.Error("the cluster has nodes that are too old", telemetry.KeyError, older)
		}
		hadOlder = older != nil
		a.health.Degrade("versions", telemetry.Troubles(older, a.gossip.NewerMembers()))
		nameTaken := a.gossip.NameTaken()
		a.health.Degrade("name", nameTaken)
		if a.startConfig.Redis != nil {
			a.health.Degrade("redis", view.RedisTrouble(s))
		}
		if !started {
			err := limitsTrouble(s)
			if err == nil && !s.Joined {
				err = errors.New("the cluster is taking this node in") // until then, no other node may be stopped
			}
			if time.Since(began) > limitsReadyTimeout {
				err = nil
			}
			err = cmp.Or(strangers, err)
			if outside := cmp.Or(older, nameTaken); outside != nil {
				err = outside
				began = time.Now() // the timeout counts from when the cluster has this node
			}
			a.health.Set("limits", err)
			started = err == nil
			if started && !s.Ready {
				a.log.Warn("no authority grants quotas yet; until one does, limits.partition decides about requests that need one",
					telemetry.KeyReason, fmt.Sprint(limitsTrouble(s)))
			}
		}
	}
	return nil
}

// limitsTrouble returns why the authority does not grant tokens, or nil.
func limitsTrouble(s limiter.ClusterStats) error {
	switch {
	case s.Fenced && s.TermID != 0 && s.RedisTrouble == nil:
		return errors.New("quotas need a majority of the nodes, with or without Redis, and too many are silent: " +
			"if this lasts for a minute, repair the network or start them again; " +
			"if it lasts and they are gone for good, stop all nodes, and then start them")
	case s.Fenced && s.TermID != 0:
		return errors.New("this node can use neither Redis nor a majority of the cluster")
	case s.Authority == "none":
		return errors.New("no authority of limits is known: neither Redis nor a majority of the cluster can be used")
	case !s.Ready && s.Authority == "home":
		return errors.New("the owner nodes of the quotas grant nothing at the moment")
	case !s.Ready:
		return fmt.Errorf("the authority of limits (%s) grants nothing at the moment", s.Authority)
	}
	return nil
}

// ownShareWatch detects when this node uses its own share of quotas.
type ownShareWatch struct {
	spent int64
	at    time.Time // when spent last increased; zero: an authority responds
}

// shareReportTime is how long the use of a share is reported.
const shareReportTime = 10 * time.Second

// update logs when the use of shares begins and ends. In between, it returns the problem for operators.
func (w *ownShareWatch) update(now time.Time, s limiter.ClusterStats, log *slog.Logger) error {
	if s.Lent > w.spent {
		if w.at.IsZero() {
			log.Warn("no authority responds about some quotas; this node spends its own share of them", "authority", s.Authority)
		}
		w.spent, w.at = s.Lent, now
	}
	if w.at.IsZero() {
		return nil
	}
	if now.Sub(w.at) > shareReportTime {
		w.at = time.Time{}
		log.Info("an authority responds about all quotas again", "authority", s.Authority, "spent", s.Lent)
		return nil
	}
	return errors.New("no authority responds about some quotas: each node spends its own share of them, " +
		"so that more than a quota may be admitted")
}

// runLimits runs the limiter after this process has joined the cluster and taken over: before that, the
// limiter does not know its peers. On a single node it starts at once, because it writes the usage to disk.
func (a *app) runLimits(ctx context.Context) error {
	if !isStandalone(a.startConfig) && wait.For(ctx, a.joined) != nil {
		return nil
	}
	return a.limits.Run(ctx)
}

// limiterStopGrace is how long the limiter may take to leave its allocation tables with the nodes that stay. It usually
// needs less than a second.
const limiterStopGrace = 20 * time.Second
