package soak

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/test/internal/production"
)

const mebibyte = 1 << 20

// sample has a node's figures by their names in allowances.
type sample map[string]float64

// warmUp is the time in which a new node's caches grow by more than the allowances.
const warmUp = 6 * time.Minute

// allowances says by how much each figure may grow from an early quarter of the run to the last. A run of 16 minutes has
// 36 rounds between them, so one goroutine, descriptor, file or series for each round fails. An hour has 60 rounds, and
// a million requests for each node.
var allowances = []struct {
	name   string
	growth float64
}{
	{"live MiB", 12},     // the quotas' windows, the 24 hours of traffic and the cache of tokens are still filling
	{"resident MiB", 32}, // the heap doubles between two collections
	{"goroutines", 30},
	{"descriptors", 30},
	{"series", 30},
	{"series of tenants", 200}, // a further status for each of the busiest tenants
	{"files", 10},
	{"MiB of files", 8},
	{"retained MiB", math.Inf(1)},
}

// retained matches the files whose retention is days: logs, and the archive of usage.
var retained = regexp.MustCompile(`^(access|security|usage-archive/)`)

func (s sample) String() string {
	var figures []string
	for _, a := range allowances {
		figures = append(figures, fmt.Sprintf("%.0f %s", s[a.name], a.name))
	}
	return strings.Join(figures, ", ")
}

// measure reads a node's metrics, as Prometheus would, and its data folder.
func measure(t *testing.T, e *production.Example, n *production.Node) sample {
	metrics := string(n.Operator.Get("/metrics", testkit.Bearer(e.AdminToken())).Want(http.StatusOK).Body)
	metric := func(name string) (value float64) {
		_, rest, _ := strings.Cut(metrics, "\n"+name+" ")
		if _, err := fmt.Sscan(rest, &value); err != nil {
			t.Fatalf("%s has no metric %s: %v", n.Name, name, err)
		}
		return value
	}
	ofTenants := strings.Count(metrics, `tenant="`)
	s := sample{
		"live MiB":          metric("sluice_memory_live_bytes") / mebibyte,
		"resident MiB":      metric("process_resident_memory_anon_bytes") / mebibyte,
		"goroutines":        metric("go_goroutines"),
		"descriptors":       metric("process_open_fds"),
		"series":            float64(strings.Count(metrics, "\nsluice_") - ofTenants),
		"series of tenants": float64(ofTenants),
	}
	if err := fs.WalkDir(os.DirFS(filepath.Join(n.Dir, "data")), ".", s.addFile); err != nil {
		t.Fatal(err)
	}
	return s
}

func (s sample) addFile(path string, entry fs.DirEntry, err error) error {
	if err != nil || entry.IsDir() {
		return err
	}
	info, err := entry.Info()
	switch {
	case errors.Is(err, fs.ErrNotExist): // the node has just removed it
	case err != nil:
		return err
	case retained.MatchString(path):
		s["retained MiB"] += float64(info.Size()) / mebibyte
	default:
		s["files"]++
		s["MiB of files"] += float64(info.Size()) / mebibyte
	}
	return nil
}

// judgeGrowth compares the lowest figures of two quarters: the last one, and the second, or one that begins after
// warmUp. Garbage, journals and bursts come and go, while a leak raises the floor.
func judgeGrowth(t *testing.T, node string, history []sample) {
	quarter := len(history) / 4
	from := max(quarter, int(warmUp/roundLength))
	early, late := lowest(history[from:from+quarter]), lowest(history[len(history)-quarter:])
	t.Logf("%s, lowest of the early quarter: %v", node, early)
	t.Logf("%s, lowest of the last quarter: %v", node, late)
	for _, a := range allowances {
		if late[a.name] > early[a.name]+a.growth {
			t.Errorf("%s has grown from %.0f to %.0f %s", node, early[a.name], late[a.name], a.name)
		}
	}
}

func lowest(samples []sample) sample {
	low := sample{}
	for name, value := range samples[0] {
		for _, s := range samples {
			value = min(value, s[name])
		}
		low[name] = value
	}
	return low
}
