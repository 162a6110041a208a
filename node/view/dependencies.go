package view

import (
	"cmp"
	"context"
	"slices"
	"time"

	"sluice/node/admin/clusterapi"
	"sluice/telemetry/alert"
)

// Dependencies implements [clusterapi.Cluster]. It uses the signals that the nodes report for alerts.
func (v *Cluster) Dependencies(ctx context.Context) clusterapi.Dependencies {
	now := time.Now().UTC().Truncate(time.Second)
	d := clusterapi.Dependencies{Certificates: []clusterapi.Certificate{}, Disks: []clusterapi.Disk{}}
	ends := map[string]time.Time{}
	responses, _, _ := v.d.Traffic.Ask(ctx, &TrafficRequest{Signals: true}, true)
	for _, a := range responses {
		for _, s := range a.Signals {
			switch s.Kind {
			case alert.RedisDown:
				d.Redis = cmp.Or(d.Redis, new(clusterapi.Dependency))
				d.Redis.Without += int(s.Value)
			case alert.StoreDown:
				d.Database = cmp.Or(d.Database, &clusterapi.Dependency{Engine: s.Labels["engine"]})
				d.Database.Without += int(s.Value)
			case alert.Certificate:
				name, end := s.Labels["name"], now.Add(time.Duration(s.Value)*time.Second)
				if known, ok := ends[name]; !ok || end.Before(known) {
					ends[name] = end
				}
			case alert.Disk:
				d.Disks = append(d.Disks,
					clusterapi.Disk{Node: s.Labels["node"], Path: s.Labels["path"], Used: s.Value})
			}
		}
	}
	for name, end := range ends {
		d.Certificates = append(d.Certificates, clusterapi.Certificate{Name: name, NotAfter: end})
	}
	slices.SortFunc(d.Certificates, func(a, b clusterapi.Certificate) int {
		return cmp.Or(a.NotAfter.Compare(b.NotAfter), cmp.Compare(a.Name, b.Name))
	})
	slices.SortFunc(d.Disks, func(a, b clusterapi.Disk) int {
		return cmp.Or(cmp.Compare(a.Node, b.Node), cmp.Compare(a.Path, b.Path))
	})
	return d
}
