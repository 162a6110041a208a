// Package auditapi serves the audit log, the operators who appear in it, and the changes that the database has lost.
//
// No response contains the hash of an API key.
package auditapi
