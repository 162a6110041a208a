// Package auditapi serves the audit log, the operators who appear in it, and lost changes: restrictions that nodes
// still enforce, although the database has lost them in a failover or a restore.
//
// No response contains the hash of an API key.
package auditapi
