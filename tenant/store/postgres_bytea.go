package store

import (
	"bytes"
	"context"
	"errors"
	"strconv"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
)

// readAnyBytea lets a connection read both values of bytea_output. The driver knows only hex, and a setting of the
// session would not last behind a pooler.
func readAnyBytea(_ context.Context, conn *pgx.Conn) error {
	conn.TypeMap().RegisterType(&pgtype.Type{Name: "bytea", OID: pgtype.ByteaOID, Codec: byteaCodec{}})
	return nil
}

type byteaCodec struct{ pgtype.ByteaCodec }

// PlanScan implements [pgtype.Codec].
func (c byteaCodec) PlanScan(m *pgtype.Map, oid uint32, format int16, target any) pgtype.ScanPlan {
	usual := c.ByteaCodec.PlanScan(m, oid, format, target)
	if usual == nil || format != pgtype.TextFormatCode {
		return usual
	}
	return byteaPlan{hex: usual, binary: c.ByteaCodec.PlanScan(m, oid, pgtype.BinaryFormatCode, target)}
}

type byteaPlan struct{ hex, binary pgtype.ScanPlan }

// Scan implements [pgtype.ScanPlan].
func (p byteaPlan) Scan(src []byte, target any) error {
	if src == nil || bytes.HasPrefix(src, []byte(`\x`)) {
		return p.hex.Scan(src, target)
	}
	plain, err := unescapeBytea(src)
	if err != nil {
		return err
	}
	return p.binary.Scan(plain, target)
}

var errByteaEscape = errors.New("a bytea is neither in the hex nor in the escape format")

// unescapeBytea decodes the escape format, in which a backslash precedes another one or three octal digits.
func unescapeBytea(text []byte) ([]byte, error) {
	plain := make([]byte, 0, len(text))
	for len(text) > 0 {
		switch {
		case text[0] != '\\':
			plain = append(plain, text[0])
			text = text[1:]
		case bytes.HasPrefix(text, []byte(`\\`)):
			plain = append(plain, '\\')
			text = text[2:]
		case len(text) < 4:
			return nil, errByteaEscape
		default:
			octet, err := strconv.ParseUint(string(text[1:4]), 8, 8)
			if err != nil {
				return nil, errByteaEscape
			}
			plain = append(plain, byte(octet))
			text = text[4:]
		}
	}
	return plain, nil
}
