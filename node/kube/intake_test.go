package kube

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"sluice/node/kube/apiserver"
	"sluice/node/kube/object"
)

func TestObjectsOutlastTheirCRDForHalfAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		kind := object.HTTPRoutes
		c := &Controller{
			log: slog.New(slog.DiscardHandler), store: object.NewStore(), pending: newPending(),
			kinds: map[*object.Kind]*kindState{kind: {}},
		}
		key := object.Key{Kind: kind, Namespace: "app", Name: "shop"}
		route := new(object.Route)
		route.Metadata().Namespace = key.Namespace
		route.Metadata().Name = key.Name
		route.Metadata().ResourceVersion = "1"
		c.store.Put(key, route)
		for seconds := 0; seconds <= 35; seconds += 5 {
			c.handle(apiserver.Event{Kind: kind, Type: apiserver.Unknown})
			if stays := c.pending.latest(c.store, key) != nil; stays != (seconds <= 30) {
				t.Errorf("after %d s, the route is known: %v", seconds, stays)
			}
			time.Sleep(5 * time.Second)
		}
	})
}
