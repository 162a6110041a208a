// Package model says who may reach which service. It is written from the manual and from the specification of the
// Gateway API, not from the gateway's code, and imports only the standard library. It is slow and plain on purpose:
// it sorts all routes for each request, and remembers nothing.
//
// Where the manual leaves a choice, a request has several verdicts, and each of them is right. When the gateway and the
// model differ, the manual says which of them to change. If it does not, change the manual first.
package model
