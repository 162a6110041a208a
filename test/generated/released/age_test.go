package released

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"sluice/internal/must"
	"sluice/internal/testkit"
)

// copyReleasedData copies the folder of a release from test/testdata, and changes the times in the copy at which
// the ban, quotas, credits and corrections would end. It overwrites bytes in place, so that the formats remain those
// of the release, and the result does not depend on the date.
func copyReleasedData(t *testing.T, commit string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(filepath.Join(testkit.Root(t), "test/testdata/released", commit))); err != nil {
		t.Fatal(err)
	}
	// A lease file says when and in which boot of the machine it was begun. It now says: just before this boot.
	patchFile(t, dir, "data/limits/00000002.lease", func(b []byte) {
		const unixNSAt, bootAt = 1 + 16 + 8 + 8, 1 + 16 + 8 + 8 + 8 + 1
		frame := b[len("sluice lease 1\n"):]
		head := frame[8 : 8+binary.LittleEndian.Uint32(frame)]
		binary.LittleEndian.PutUint64(head[unixNSAt:], uint64(time.Now().UnixNano()))
		head[bootAt] = '-'
		binary.LittleEndian.PutUint32(frame[4:], checksum(head))
	})
	prolongBan(t, dir)
	// Credits and corrections end a year after a release. They now end in the 2090s.
	for _, name := range []string{"data/sluice.db", "data/policies.json"} {
		patchFile(t, dir, name, func(b []byte) { copy(b, endOfBooking.ReplaceAll(b, []byte(`"until":"209$1`))) })
	}
	return dir
}

// endOfBooking matches the year of an end, also in the audit log.
var endOfBooking = regexp.MustCompile(`"until":"20\d(\d-)`)

// endOfBan matches the end of the only ban, in the audit log.
var endOfBan = regexp.MustCompile(`203\.0\.113\.7.{0,200}?"until":"([^"]+)"`)

// prolongBan makes the ban in a copy of released data end 70 years later.
func prolongBan(t *testing.T, dir string) {
	t.Helper()
	from := must.Get(time.Parse(time.RFC3339, endOfBan.FindStringSubmatch(readFile(t, dir, "data/sluice.db"))[1]))
	to := from.AddDate(70, 0, 0)
	encode := func(at time.Time) []byte { return binary.AppendUvarint(nil, uint64(at.UnixMilli())) }
	patchFile(t, dir, "data/facts.snap", func(b []byte) {
		body := b[:len(b)-4]
		copy(body, bytes.ReplaceAll(body, encode(from), encode(to)))
		binary.LittleEndian.PutUint32(b[len(body):], checksum(body))
	})
}

func checksum(b []byte) uint32 { return crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)) }

func patchFile(t *testing.T, dir, name string, patch func([]byte)) {
	t.Helper()
	path := filepath.Join(dir, name)
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	patch(b)
	if err := os.WriteFile(path, b, 0o600); err != nil {
		t.Fatal(err)
	}
}

func readFile(t *testing.T, dir, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
