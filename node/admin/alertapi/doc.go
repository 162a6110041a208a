// Package alertapi serves alerts, their rules, receivers and silences, and sends test messages.
//
// Alerts and silences work without the database, because an alert may report that it is down. Every silence has an end.
package alertapi
