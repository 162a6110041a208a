package alert

import "strings"

// CredentialSuspected is the kind of the signal and the alert for a credential whose many firewall findings have led to
// no ban. It has no rules of its own: those of [CredentialBanned] raise it. The kinds differ so that neither an alert nor
// a Prometheus rule reports a ban.
const CredentialSuspected = "credential_suspected"

// SuspectedLabels returns the labels of such a signal. They differ from those of a later ban of the same target, so that
// receivers are notified of both.
func SuspectedLabels(target string) map[string]string {
	return map[string]string{"target": target, "banned": "no"}
}

func isSuspicion(labels map[string]string) bool { return labels["banned"] == "no" }

// maxSuspectedTarget replaces maxLabel for the target, which the command needs whole. The other label leaves it room.
const maxSuspectedTarget = 2*maxLabel - 10

// kindFor returns the kind of the rule's signal and alert with these labels.
func (r *Rule) kindFor(labels map[string]string) string {
	if r.Kind == CredentialBanned && isSuspicion(labels) {
		return CredentialSuspected
	}
	return r.Kind
}

// namesWholeTarget reports whether a ban of the label target would reach the alert's caller. A label that was cut could
// name somebody else, and a node puts quotes around a target that no command can name.
func (a *Alert) namesWholeTarget() bool {
	const widestCharacter = len(`\u0000`)
	target := a.Labels["target"]
	size := 0
	for _, c := range target {
		size += jsonSize(c)
	}
	return size+widestCharacter <= maxSuspectedTarget && !strings.HasPrefix(target, `"`)
}
