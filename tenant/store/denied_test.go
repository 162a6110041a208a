package store

import (
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
)

// The texts with the code 08P01 are PgBouncer's.
func TestOnlyAWrongLoginIsDenied(t *testing.T) {
	for _, c := range []struct {
		code, message string
		want          bool
	}{
		{"28P01", `password authentication failed for user "sluice"`, true},
		{"3D000", `database "typo" does not exist`, true},
		{"57P03", "the database system is starting up", false},
		{"08P01", "SASL authentication failed", true},
		{"08P01", "no such database: typo", true},
		{"08P01", "query_wait_timeout", false},
	} {
		err := fmt.Errorf("connect: %w", &pgconn.PgError{Code: c.code, Message: c.message})
		if got := isDenied(err); got != c.want {
			t.Errorf("%s %s: denied is %v, want %v", c.code, c.message, got, c.want)
		}
	}
}
