// Package sessionapi lists and ends the browser sessions of users and operators on all nodes.
//
// It works without the database. A call succeeds only after the end of a session is saved, so no restart undoes it.
package sessionapi
