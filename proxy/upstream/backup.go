package upstream

import "slices"

// preferPrimaries moves the backups out of the members, unless there are no others. They stay in the table for
// requests that have failed at every member, and get no trial requests.
func (t *table) preferPrimaries(all []member) {
	if !slices.ContainsFunc(t.members, func(m member) bool { return !m.backup }) {
		return
	}
	backups := &table{members: slices.DeleteFunc(slices.Clone(t.members), func(m member) bool { return !m.backup })}
	if len(backups.members) > 0 {
		backups.turns = turns(backups.members)
		t.backups = backups
		t.members = slices.DeleteFunc(slices.Clone(t.members), func(m member) bool { return m.backup })
	}
	t.trials = slices.DeleteFunc(t.trials, func(e *Endpoint) bool { return isBackup(e, all) })
}

// allTried reports whether tried has every member and every backup.
func (t *table) allTried(tried *Tried) bool {
	return tried.all(t.members) && (t.backups == nil || tried.all(t.backups.members))
}

func isBackup(e *Endpoint, all []member) bool {
	return slices.ContainsFunc(all, func(m member) bool { return m.Endpoint == e && m.backup })
}

// hasBackupFor reports whether a backup can take the requests of e, which is none itself.
func hasBackupFor(e *Endpoint, all []member) bool {
	return !isBackup(e, all) && slices.ContainsFunc(all, func(m member) bool { return m.backup && m.state.available() })
}
