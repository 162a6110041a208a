package store

import (
	"context"
	"encoding/json"
	"slices"
)

// Certificate is the row of a domain in the table of certificates, without the certificate itself. Rows are not
// objects, because nodes do not keep thousands of certificates in memory, and their changes are not audited.
type Certificate struct {
	Name     string
	Revision int64           // from the sequence of objects
	State    json.RawMessage // of checks and orders; nil: none
	Issued   json.RawMessage // describes the certificate; nil: there is none
}

// SetCertificateState sets the state of a domain's row, and returns the new revision.
func (s *Store) SetCertificateState(ctx context.Context, name string, state json.RawMessage) (int64, error) {
	return s.upsert(ctx, `INSERT INTO certificates (revision, name, state) VALUES ($1, $2, $3)
		ON CONFLICT (name) DO UPDATE SET revision = excluded.revision, state = excluded.state`, name, text(state))
}

// SetCertificate sets the certificate of a domain, which is the chain and its key, and returns the new revision.
func (s *Store) SetCertificate(ctx context.Context, name string, issued json.RawMessage, pem []byte) (int64, error) {
	return s.upsert(ctx, `INSERT INTO certificates (revision, name, issued, pem) VALUES ($1, $2, $3, $4)
		ON CONFLICT (name) DO UPDATE SET revision = excluded.revision, issued = excluded.issued, pem = excluded.pem`,
		name, text(issued), string(pem))
}

// upsert runs a statement whose first argument is the next number of the sequence.
func (s *Store) upsert(ctx context.Context, statement string, args ...any) (revision int64, err error) {
	err = s.inTransaction(ctx, func(tx *txn) {
		revision = tx.next()
		tx.exec(statement, append([]any{revision}, args...)...)
	})
	return revision, err
}

// CertificatesAfter returns the next rows after a revision, in their order. When it returns none, there are no more.
func (s *Store) CertificatesAfter(ctx context.Context, revision int64) ([]Certificate, error) {
	fields := func(c *Certificate) []any {
		return []any{&c.Name, &c.Revision, (*[]byte)(&c.State), (*[]byte)(&c.Issued)}
	}
	return query(ctx, s, fields,
		"SELECT name, revision, state, issued FROM certificates WHERE revision > $1 ORDER BY revision LIMIT $2",
		revision, copyBatch)
}

// CertificatePEM returns the chain and key of a domain. Errors: ErrAbsent, ErrDown.
func (s *Store) CertificatePEM(ctx context.Context, name string) (pem []byte, err error) {
	err = s.queryRow(ctx, "SELECT pem FROM certificates WHERE name = $1", []any{name}, &pem)
	if err == nil && pem == nil {
		err = ErrAbsent
	}
	return pem, err
}

// copyCertificates adds the certificates that the other database does not have.
func (s *Store) copyCertificates(ctx context.Context, to *Store) error {
	for after := int64(0); ; {
		page, err := s.CertificatesAfter(ctx, after)
		if err != nil || len(page) == 0 {
			return err
		}
		after = page[len(page)-1].Revision
		for _, c := range slices.DeleteFunc(page, func(c Certificate) bool { return c.Issued == nil }) {
			pem, err := s.CertificatePEM(ctx, c.Name)
			if err == nil {
				_, err = to.upsert(ctx, `INSERT INTO certificates (revision, name, issued, pem) VALUES ($1, $2, $3, $4)
					ON CONFLICT (name) DO NOTHING`, c.Name, text(c.Issued), string(pem))
			}
			if err != nil {
				return err
			}
		}
	}
}
