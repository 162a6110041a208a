package consumption

import (
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"sluice/telemetry/usage"
	"sluice/tenant/store"
)

// The files of a spool in the released format, with one batch.
const (
	storedBatch = "\x9e\x05\x36\xfc" + // CRC-32
		"\x00\x00\x00\x00\x6b\x2b\x4e\x4d" + // Through
		"\x01\x21\x00\x04acme" + "\xc8\x9c\xad\xd9\x06\x01\x03" // the cell
	storedState = `{"Node":"gw-1","Through":1798000205,"State":"ended","Lost":{"Requests":0,"From":0,"To":0}}`
)

const storedThrough = 1798000205

var storedCells = []usage.Cell{{
	Names: usage.Names{Tenant: "acme"}, Start: 1798000200, Counts: usage.Counts{Requests: 3},
}}

func TestASpoolIsWrittenInTheReleasedFormat(t *testing.T) {
	root := t.TempDir()
	s := newSpool(root, "gw-1")
	check(t, s.add(storedCells, storedThrough, store.WriterEnded))
	s.close(false)
	for name, want := range map[string]string{"1.batch": storedBatch, "state": storedState} {
		got, err := os.ReadFile(filepath.Join(root, s.writer(), name))
		if err != nil || string(got) != want {
			t.Errorf("%s has %q, %v; want %q", name, got, err, want)
		}
	}
}

// The database recognizes a batch that it has by its writer and its number.
func TestAnAdoptedSpoolKeepsItsWriterAndNumbers(t *testing.T) {
	root := t.TempDir()
	check(t, os.Mkdir(filepath.Join(root, "WRITER"), 0o700))
	files := map[string]string{"10.batch": storedBatch, "9.batch": storedBatch, "state": storedState}
	for name, content := range files {
		check(t, os.WriteFile(filepath.Join(root, "WRITER", name), []byte(content), 0o600))
	}
	var got []store.UsageBatch
	for orphan, err := range newSpool(root, "gw-2").disk.Orphans() {
		check(t, err)
		s := adopt(orphan, "gw-2")
		for {
			b, err := s.next()
			check(t, err)
			got = append(got, *b)
			if b.Number == 0 {
				break
			}
			s.drop()
		}
		s.close(true)
	}
	batch := func(number int64, state string, cells []usage.Cell) store.UsageBatch {
		return store.UsageBatch{
			Writer: "WRITER", Node: "gw-1", Number: number, Through: storedThrough, State: state, Cells: cells,
		}
	}
	want := []store.UsageBatch{
		batch(9, store.WriterRunning, storedCells),
		batch(10, store.WriterRunning, storedCells),
		batch(0, store.WriterEnded, nil),
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("the batches are %+v, want %+v", got, want)
	}
}
