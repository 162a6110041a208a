package event

import "strings"

// isAttack reports whether an attacker was found or refused. A caller who is banned only for sending more than its
// limit is a customer.
func (e *Event) isAttack() bool {
	return (e.Kind == Firewall || e.Kind == Ban || e.Kind == Suspicion) &&
		e.Action != "detect" && e.Action != "observe" && !strings.HasPrefix(e.Reason, "throttled: ")
}

// Attacks returns how often attackers were found or refused since the start.
func (l *Log) Attacks() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.attacks
}
