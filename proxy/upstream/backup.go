package upstream

import "slices"

// preferPrimaries moves the backups out of the members, unless there are no others. They stay in the table for
// requests that have failed at every member, and get no trial requests while a primary is available.
func (t *table) preferPrimaries() {
	primaries := slices.DeleteFunc(slices.Clone(t.members), member.isBackup)
	if len(primaries) == 0 {
		return
	}
	if backups := slices.DeleteFunc(slices.Clone(t.members), member.isPrimary); len(backups) > 0 {
		t.members, t.backups = primaries, &table{members: backups, turns: turns(backups)}
	}
	if !t.panic {
		t.trials = slices.DeleteFunc(t.trials, member.isBackup)
	}
}

// allTried reports whether tried has every member and every backup.
func (t *table) allTried(tried *Tried) bool {
	return tried.all(t.members) && (t.backups == nil || tried.all(t.backups.members))
}

func (m member) isBackup() bool  { return m.backup }
func (m member) isPrimary() bool { return !m.backup }

// hasBackupFor reports whether a backup can take the requests of e, which is none itself.
func hasBackupFor(e *Endpoint, all []member) bool {
	if slices.ContainsFunc(all, func(m member) bool { return m.backup && m.Endpoint == e }) {
		return false
	}
	return slices.ContainsFunc(all, func(m member) bool {
		return m.backup && (m.state.rank() == available || m.state.is(circuitHalfOpen))
	})
}
