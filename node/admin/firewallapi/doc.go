// Package firewallapi serves the firewall's rules and dry runs, address lists, security rules, the explanation of a
// request, and the exclusions for a false alarm.
//
// Only operators and admins see the unmasked text that a rule has matched, because it may be secret.
package firewallapi
