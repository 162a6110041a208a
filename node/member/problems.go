package member

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"sluice/cluster"
	"sluice/node/upgrade"
)

// Dead returns the members that have failed and not come back, also not as another incarnation.
func (g *Membership) Dead() []cluster.Member {
	return slices.DeleteFunc(g.Members(), func(m cluster.Member) bool { return m.State != cluster.Dead })
}

// DeadMembers names the members that have failed and not come back, or returns nil.
func (g *Membership) DeadMembers() error {
	var lost []string
	for _, m := range g.Dead() {
		lost = append(lost, m.Name+" since "+m.Since.UTC().Format(time.RFC3339))
	}
	if len(lost) == 0 {
		return nil
	}
	return errors.New("dead: " + strings.Join(lost, ", "))
}

// NameTaken returns an error while the cluster does not have this node, because it has its name at another address.
func (g *Membership) NameTaken() error {
	if n := g.Current(); n != nil {
		return n.NameTaken()
	}
	return nil
}

// NewerMembers returns an error that names the members with which this node cannot share limits, because
// their version uses a newer message format.
func (g *Membership) NewerMembers() error { return newerAmong(g.Members()) }

func newerAmong(members []cluster.Member) error {
	var names []string
	for _, m := range members {
		newerAPI := m.API > cluster.APIVersion
		newerMeta := len(m.Meta) > 0 && m.Meta[0] > nodeMetaVersion
		if m.State == cluster.Alive && (newerAPI || newerMeta) {
			names = append(names, fmt.Sprintf("%s (version %s)", m.Name, m.Version))
		}
	}
	if names == nil {
		return nil
	}
	return fmt.Errorf("messages of %s are of a newer format than this version reads: "+
		"this node shares no limits with it; upgrade this node, too", strings.Join(names, ", "))
}

// OlderMembers returns an error that names the members whose version is too old. They drop the messages that they cannot
// read, without a word.
func (g *Membership) OlderMembers() error {
	var names []string
	for _, m := range g.Members() {
		if m.Present() && upgrade.TooOld(m.Version, g.version) {
			names = append(names, fmt.Sprintf("%s (version %s)", m.Name, m.Version))
		}
	}
	if names == nil {
		return nil
	}
	return fmt.Errorf("quotas may go wrong beside the older %s: bring all nodes to %s first",
		strings.Join(names, ", "), upgrade.OldestVersion)
}

// OtherLimitKeys returns an error that names the members whose key for limits differs from ours.
func (g *Membership) OtherLimitKeys(ours [8]byte) error {
	var names []string
	for _, m := range g.Members() {
		if m.State == cluster.Alive && !m.Self && SharesLimits(m.Meta) && !bytes.Equal(m.Meta[metaKey:metaNonce], ours[:]) {
			names = append(names, m.Name)
		}
	}
	if names == nil {
		return nil
	}
	return fmt.Errorf("%s counts limits under another key than this node: "+
		"limits.key (or the file limits.key in the data directory) must be the same on all nodes", strings.Join(names, ", "))
}
