package kube

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"sluice/node/kube/apiserver"
	"sluice/node/kube/object"
)

var (
	// guardKinds can close a route. They are listed first: if one has gone with its route, the later list shows that.
	guardKinds = []*object.Kind{
		object.RoutePolicies, object.BackendTLSPolicies, object.Gateways, object.ListenerSets, object.ReferenceGrants,
	}
	// routeKinds have many objects, so a check asks for as few of them as it can.
	routeKinds = []*object.Kind{object.HTTPRoutes, object.GRPCRoutes}
)

const (
	// maxSingleRoutes is how many routes a check asks for one by one. For more, it lists their kind.
	maxSingleRoutes = 64
	parallelReads   = 8
)

// listing is what the API server has of some objects, or why that is not known.
type listing struct {
	kinds     []*object.Kind // that are listed
	namespace string         // of the routes in these lists; "": all
	single    []object.Key   // routes of another kind, which are read one by one

	versions map[object.Key]apiserver.Version
	err      error
}

// newListing says what must be read to check a batch of changes. followed is false until the store has come from the
// watches.
//
// A watch delivers the changes of its kind in order. So if only routes of one kind have changed, the store lacks no
// earlier change of that kind, and it is enough to see whether these routes have changed again.
func newListing(batch changes, followed bool) listing {
	l := listing{kinds: slices.Concat(guardKinds, routeKinds), versions: map[object.Key]apiserver.Version{}}
	keys := slices.Collect(maps.Keys(batch))
	isOther := func(key object.Key) bool { return !slices.Contains(routeKinds, key.Kind) }
	if !followed || len(keys) == 0 || slices.ContainsFunc(keys, isOther) {
		return l
	}
	first := keys[0]
	if !slices.ContainsFunc(keys, func(key object.Key) bool { return key.Namespace != first.Namespace }) {
		l.namespace = first.Namespace
	}
	isOneKind := !slices.ContainsFunc(keys, func(key object.Key) bool { return key.Kind != first.Kind })
	if isOneKind && len(keys) <= maxSingleRoutes {
		l.single = keys
		l.kinds = slices.DeleteFunc(l.kinds, func(k *object.Kind) bool { return k == first.Kind })
	}
	return l
}

// namespaceOf returns the namespace in which a kind is listed; "": all.
func (l *listing) namespaceOf(kind *object.Kind) string {
	if slices.Contains(routeKinds, kind) {
		return l.namespace
	}
	return ""
}

// covers reports whether the listing would have an object that exists.
func (l *listing) covers(key object.Key) bool {
	if !slices.Contains(l.kinds, key.Kind) {
		return slices.Contains(l.single, key)
	}
	namespace := l.namespaceOf(key.Kind)
	return namespace == "" || namespace == key.Namespace
}

// fetch reads the guards, and then the routes.
func (l *listing) fetch(ctx context.Context, client *apiserver.Client) error {
	if err := l.read(ctx, client, guardKinds, nil); err != nil {
		return err
	}
	return l.read(ctx, client, routeKinds, l.single)
}

// read lists those of the kinds that the listing covers, and reads single objects.
func (l *listing) read(ctx context.Context, client *apiserver.Client, kinds []*object.Kind, single []object.Key) error {
	var mu sync.Mutex // guards l.versions
	var group errgroup.Group
	group.SetLimit(parallelReads)
	for _, kind := range kinds {
		if !slices.Contains(l.kinds, kind) {
			continue
		}
		group.Go(func() error {
			versions, err := client.Versions(ctx, kind, l.namespaceOf(kind))
			if err != nil {
				return fmt.Errorf("list the kind %s: %w", kind.Name, err)
			}
			mu.Lock()
			defer mu.Unlock()
			maps.Copy(l.versions, versions)
			return nil
		})
	}
	for _, key := range single {
		group.Go(func() error {
			version, exists, err := client.Version(ctx, key)
			if err != nil {
				return fmt.Errorf("read %s: %w", key, err)
			}
			mu.Lock()
			defer mu.Unlock()
			if exists {
				l.versions[key] = version
			}
			return nil
		})
	}
	return group.Wait()
}
