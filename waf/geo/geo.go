// Package geo finds the country and the autonomous system of an address in MMDB files (MaxMind DB file format
// 2.0), such as those of MaxMind, DB-IP and IPinfo. The operator supplies the files; none is shipped.
//
// A replaced file is read again within [Poll]. When it cannot be read, the previous data stays in use, and an
// error is logged.
//
// Files are read into memory, not mapped, because a file may be overwritten in place while it is used.
//
// Files and Databases are safe for concurrent use.
package geo

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/oschwald/maxminddb-golang/v2"

	"sluice/internal/resources"
	"sluice/internal/wait"
	"sluice/telemetry"
)

// Poll is the interval at which files are checked for changes.
const Poll = 5 * time.Second

// A file may have maxFile bytes, and one of memoryParts of the memory, because two versions are in it during a change.
const maxFile, memoryParts = 1 << 30, 3

// The metadata of a file begins with a marker, within its last bytes.
const metadataMarker, maxMetadata = "\xab\xcd\xefMaxMind.com", 128 << 10

// Files are the databases in use, by path.
type Files struct {
	log *slog.Logger
	mu  sync.Mutex
	all map[string]*Database // guarded by mu
}

// NewFiles returns an empty Files.
func NewFiles(log *slog.Logger) *Files {
	return &Files{log: cmp.Or(log, slog.New(slog.DiscardHandler)), all: make(map[string]*Database)}
}

// Database is one file. While it is in use, it is read again when the file is replaced.
type Database struct {
	path   string
	reader atomic.Pointer[maxminddb.Reader]
	stamp  fileVersion // guarded by Files.mu

	hasCountries, hasSystems atomic.Bool
	stale                    atomic.Pointer[error] // why the file's present content is not in use; nil: it is
}

// fileVersion identifies a version of a file.
type fileVersion struct {
	size     int64
	modified time.Time
}

func versionOf(info fs.FileInfo) fileVersion { return fileVersion{info.Size(), info.ModTime()} }

// Open returns the database at path. Several configurations may share it.
func (f *Files) Open(path string) (*Database, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if d := f.all[path]; d != nil {
		return d, nil
	}
	d := &Database{path: path}
	if err := d.loadLocked(); err != nil {
		return nil, err
	}
	f.all[path] = d
	return d, nil
}

// Use drops all databases but the given ones.
func (f *Files) Use(inUse ...*Database) {
	f.mu.Lock()
	defer f.mu.Unlock()
	clear(f.all)
	for _, d := range inUse {
		if d != nil {
			f.all[d.path] = d
		}
	}
}

// readFile reads a file, unless its size or its end show that it cannot be used.
func readFile(path string, info fs.FileInfo) ([]byte, error) {
	if !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a file", path)
	}
	if most := resources.Share(memoryParts, maxFile); info.Size() > most {
		return nil, fmt.Errorf("%s: is larger than %d MiB; the limit is a third of the memory, at most 1 GiB", path, most>>20)
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	end := make([]byte, min(info.Size(), maxMetadata))
	if _, err := f.ReadAt(end, info.Size()-int64(len(end))); err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	if !bytes.Contains(end, []byte(metadataMarker)) {
		return nil, fmt.Errorf("%s is not an MMDB file: it has no metadata", path)
	}
	text := make([]byte, info.Size())
	if _, err := io.ReadFull(f, text); err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	return text, nil
}

func (d *Database) loadLocked() error {
	info, err := os.Stat(d.path)
	if err != nil {
		return err
	}
	text, err := readFile(d.path, info)
	if err != nil {
		return err
	}
	r, err := maxminddb.OpenBytes(text)
	if err != nil {
		return fmt.Errorf("%s is not an MMDB file: %w", d.path, err)
	}
	d.reader.Store(r)
	d.stamp = versionOf(info)
	d.stale.Store(nil)
	d.survey(r)
	return nil
}

// surveyed is how many networks are looked at to learn what kind of database a file is.
const surveyed = 10_000

// survey finds out whether the database knows countries, and autonomous systems.
func (d *Database) survey(r *maxminddb.Reader) {
	countries, systems := false, false
	left := surveyed
	for network := range r.Networks() {
		countries = countries || countryOf(network) != ""
		systems = systems || systemOf(network) != ""
		left--
		if left == 0 || (countries && systems) {
			break
		}
	}
	d.hasCountries.Store(countries)
	d.hasSystems.Store(systems)
}

// CheckCountries returns an error if the database knows no countries.
func (d *Database) CheckCountries() error {
	if d.hasCountries.Load() {
		return nil
	}
	return fmt.Errorf("%s has no countries, so no client has one: name a database of countries or cities", d.path)
}

// CheckSystems returns an error if the database knows no autonomous systems.
func (d *Database) CheckSystems() error {
	if d.hasSystems.Load() {
		return nil
	}
	return fmt.Errorf("%s has no autonomous systems, so none is rejected: name a database of them in waf.geo.asn",
		d.path)
}

// Trouble returns why the present content of the file is not in use, or nil.
func (d *Database) Trouble() error {
	if err := d.stale.Load(); err != nil {
		return fmt.Errorf("the database that was read before stays in use: %w", *err)
	}
	return nil
}

// Run reads replaced files again until ctx is done.
func (f *Files) Run(ctx context.Context) error {
	for range wait.Ticks(ctx, Poll) {
		f.reload()
	}
	return nil
}

// Reread reads the files that have changed without waiting for the next poll. It returns which are not in use.
func (f *Files) Reread() []error {
	f.reload()
	f.mu.Lock()
	defer f.mu.Unlock()
	var list []error
	for _, d := range f.all {
		if err := d.Trouble(); err != nil {
			list = append(list, err)
		}
	}
	return list
}

// reload reads the files that have changed.
func (f *Files) reload() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, d := range f.all {
		info, err := os.Stat(d.path)
		if err != nil { // the file is being replaced, or was removed: keep the data in memory
			d.stale.Store(&err)
			d.stamp = fileVersion{}
			continue
		}
		if versionOf(info) == d.stamp {
			continue
		}
		if err := d.loadLocked(); err != nil {
			d.stale.Store(&err)
			f.log.Warn("a replaced database cannot be read; the previous one stays in use",
				telemetry.KeyFile, d.path, telemetry.KeyError, err)
			d.stamp = versionOf(info) // log it once
			continue
		}
		f.log.Info("database read again", telemetry.KeyFile, d.path)
	}
}

// Country returns the ISO 3166 code of the country in which a is, or "" when it is unknown. When only the
// country of registration is known, it returns that one. A nil Database knows no address.
func (d *Database) Country(a netip.Addr) string {
	if d == nil || !a.IsValid() {
		return ""
	}
	return countryOf(d.reader.Load().Lookup(a.Unmap()))
}

func countryOf(r maxminddb.Result) string {
	if !r.Found() {
		return ""
	}
	for _, path := range countryPaths {
		var code string
		if r.DecodePath(&code, path...) == nil && len(code) == 2 {
			return code
		}
	}
	return ""
}

// countryPaths are the places where vendors store the code.
var countryPaths = [][]any{{"country", "iso_code"}, {"registered_country", "iso_code"}, {"country_code"}, {"country"}}

// ASN returns the number of the autonomous system of a, or "" when it is unknown. A nil Database knows no
// address.
func (d *Database) ASN(a netip.Addr) string {
	if d == nil || !a.IsValid() {
		return ""
	}
	return systemOf(d.reader.Load().Lookup(a.Unmap()))
}

func systemOf(r maxminddb.Result) string {
	if !r.Found() {
		return ""
	}
	var number uint
	if r.DecodePath(&number, "autonomous_system_number") == nil && number != 0 {
		return strconv.FormatUint(uint64(number), 10)
	}
	var text string
	if r.DecodePath(&text, "asn") == nil { // AS64496, as IPinfo writes it
		return strings.TrimPrefix(text, "AS")
	}
	return ""
}
