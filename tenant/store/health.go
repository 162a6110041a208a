package store

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"modernc.org/sqlite"
)

// Errors of calls.
var (
	ErrDown    = errors.New("store: the database cannot be reached, or rejects calls")
	ErrChanged = errors.New("store: it has another revision by now")
	ErrAbsent  = errors.New("store: there is no such object")
	// ErrNoDatabase is the error of a store without a URL.
	ErrNoDatabase = errors.New("no database is configured")
)

const (
	// callTimeout limits one call to the database.
	callTimeout = 5 * time.Second
	// busyTimeout is how long SQLite waits for another writer before it reports that the database is busy.
	busyTimeout = callTimeout - time.Second
)

// health is the state of the database. Reads and changes can fail separately: a server may be a standby, a role
// may have only one of the rights, or a disk may be full.
type health struct {
	log      *slog.Logger
	onChange func(error) // may be nil

	mu                        sync.Mutex
	reads, changes, migration outcome // guarded by mu
}

// outcome is the result of the last read or the last change.
type outcome struct {
	tried  bool
	wrong  string // the public text of the error; "": none
	denied bool   // see Store.Denied
}

// isReadable reports whether the last try to read policies succeeded.
func (h *health) isReadable() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.reads.tried && h.reads.wrong == ""
}

// deniedCodes are the SQLSTATEs for a wrong role, a wrong password, an unknown database and a missing privilege.
var deniedCodes = []string{"28000", "28P01", "3D000", "42501"}

// isDenied reports whether the error is about the role, the password or the database in the URL.
func isDenied(err error) bool {
	pg, ok := errors.AsType[*pgconn.PgError](err)
	if ok && pg.Code == "08P01" { // PgBouncer has this code for all its errors, also for outages
		return strings.Contains(pg.Message, "authentication failed") || strings.HasPrefix(pg.Message, "no such database")
	}
	return ok && slices.Contains(deniedCodes, pg.Code)
}

// Denied reports whether PostgreSQL has rejected the last read because of the role, password or database in the URL.
func (s *Store) Denied() bool {
	s.health.mu.Lock()
	defer s.health.mu.Unlock()
	return s.health.reads.denied
}

// update stores the result of f, which is one of h's findings, and reports it when it differs from the last
// one.
func (h *health) update(f *outcome, err error) (changed bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	is := outcome{tried: true}
	if err != nil {
		is.wrong = publicText(err)
		is.denied = isDenied(err)
	}
	if *f == is {
		return false
	}
	was := *f
	*f = is
	var now error
	switch reads, changes := h.reads.wrong, h.changes.wrong; {
	case reads == noResponse:
		now = errors.New("the database does not answer; the policies in force stay, changes are rejected")
	case reads != "":
		now = fmt.Errorf("the policies in the database cannot be read: %s; those in force stay, changes are rejected",
			reads)
	case changes == noResponse:
		now = errors.New("the database does not answer changes, as when a table is locked; policies are read")
	case changes != "":
		now = fmt.Errorf("the database rejects changes: %s; policies are read", changes)
	case h.migration.wrong != "":
		now = fmt.Errorf("the migration of the database waits: %s; policies are read and changed", h.migration.wrong)
	}
	switch {
	case err != nil && f == &h.reads:
		h.log.Warn("policies cannot be read from the database; those in force stay, changes are refused",
			"error", err.Error())
	case err != nil && f == &h.migration:
		h.log.Warn("the migration of the database waits; policies are read and changed", "error", err.Error())
	case err != nil:
		h.log.Warn("the database refuses changes; policies are read", "error", err.Error())
	case now == nil && (was.wrong != "" || f == &h.reads):
		h.log.Info("the database answers")
	}
	if h.onChange != nil {
		h.onChange(now)
	}
	return true
}

// reportSlow reports that the first read takes too long. The result of that read replaces the report.
func (h *health) reportSlow() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.onChange != nil {
		h.onChange(errSlow)
	}
}

// databaseError describes a fault of the database in words of this package.
type databaseError struct {
	text  string
	cause error // nil: text is complete
}

func (e *databaseError) Error() string {
	if e.cause == nil {
		return e.text
	}
	return e.text + ": " + e.cause.Error()
}

func (e *databaseError) Unwrap() error { return e.cause }

// noResponse is the public text for a database that did not respond.
const noResponse = "no answer"

// publicText returns the text of an error for operators. If the server has responded, it is the server's
// message. It has no address and no part of the URL, and stays the same while the cause is the same.
func publicText(err error) string {
	if own, ok := errors.AsType[*databaseError](err); ok {
		if own.cause == nil {
			return own.text
		}
		return own.text + ": " + publicText(own.cause)
	}
	if pg, ok := errors.AsType[*pgconn.PgError](err); ok {
		if pg.Code == "28P01" { // invalid_password
			return pg.Message + " (in a URL, write % in a password as %25)"
		}
		return pg.Message
	}
	if lite, ok := errors.AsType[*sqlite.Error](err); ok {
		return lite.Error()
	}
	_, network := errors.AsType[net.Error](err)
	connecting, ok := errors.AsType[*pgconn.ConnectError](err)
	if !ok || network || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return noResponse
	}
	return rootCause(connecting).Error() // only errors about TLS remain
}

// rootCause returns the first cause of an error, without the addresses that were added to it.
func rootCause(err error) error {
	for {
		switch outer := err.(type) { // it is unwrapped here
		case interface{ Unwrap() []error }:
			err = outer.Unwrap()[0]
		case interface{ Unwrap() error }:
			inner := outer.Unwrap()
			if inner == nil {
				return err
			}
			err = inner
		default:
			return err
		}
	}
}

// Explain tells operators why a call has failed with [ErrDown].
func Explain(err error) string {
	switch text := publicText(err); {
	case errors.Is(err, errUncertain):
		return "The database did not confirm the change. Check whether it was made."
	case text == noResponse:
		return "The database does not answer. Nothing was changed, and the current policies still apply."
	default:
		return "The database rejects the call: " + text + ". Nothing was changed, and the current policies still apply."
	}
}

// Reason says why a read has failed with [ErrDown].
func Reason(err error) string {
	if text := publicText(err); text != noResponse {
		return "the database rejects the call: " + text
	}
	return "the database does not answer"
}
