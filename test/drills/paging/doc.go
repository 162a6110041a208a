// Package paging judges who is paged by the default alert rules, in real time and with FastAPI. Each scenario has ten
// minutes of a usual day, and then five of an outage or of an unusual but harmless night. An outage must page exactly
// once within those, with a command that shows its cause. A harmless night must not page at all, and a service
// that keeps crashing must send a ticket instead. The service always fails one request in 200. The scenarios run beside
// each other, and each logs its pages and tickets in a line with "sent:".
package paging
