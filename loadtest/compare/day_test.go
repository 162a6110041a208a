package main

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"sluice/conf"
	"sluice/internal/testkit/long"
	"sluice/loadtest/compare/day"
)

func dayNames(rows []dayRow) (names []string) {
	for _, row := range rows {
		names = append(names, row.name)
	}
	return names
}

func TestSelectRows(t *testing.T) {
	usual, _ := choose(contestants, "")
	for _, c := range []struct {
		only            string
		days, saturated []string
	}{
		{"", dayNames(dayRows), names(usual)},
		{"day,whole", dayNames(dayRows), nil},
		{"day", dayNames(dayRows[:len(dayRows)-3]), nil},
		{"whole", []string{"whole-direct", "whole-nginx", "whole-cluster"}, nil},
		{"saturated", nil, names(usual)},
		{"sluice-observed,day-redis,day-haproxy", []string{"day-haproxy", "day-redis"}, []string{"sluice-observed"}},
	} {
		days, saturated, err := selectRows(c.only)
		if err != nil || !slices.Equal(dayNames(days), c.days) || !slices.Equal(names(saturated), c.saturated) {
			t.Errorf("%q: got %v, %v, %v; want %v, %v", c.only, dayNames(days), names(saturated), err, c.days, c.saturated)
		}
	}
	if _, _, err := selectRows("day,night"); err == nil {
		t.Error("an unknown name was accepted")
	}
}

func TestEachGroupHasBothBinariesAndTheBasesOfItsProtocol(t *testing.T) {
	for only, want := range map[string][][]string{
		"day-haproxy,day-alone": {{"day-haproxy", "day-alone", "day-alone-before"}},
		"day-haproxy,day-cluster,day-redis,day-cluster-80": {
			{"day-haproxy", "day-cluster", "day-cluster-before", "day-cluster-80", "day-cluster-80-before"},
			{"day-haproxy", "day-redis", "day-redis-before"},
		},
		"day-haproxy,day-control,day-haproxy-h2,day-cluster-h2": {
			{"day-haproxy", "day-control"},
			{"day-haproxy-h2", "day-cluster-h2", "day-cluster-h2-before"},
		},
	} {
		rows, _, err := selectRows(only)
		if err != nil {
			t.Fatal(err)
		}
		rows, _ = withDayBefore(rows)
		var got [][]string
		for _, group := range dayGroups(rows) {
			got = append(got, dayNames(group))
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s: %s", only, diff)
		}
	}
}

// A goal whose rows have no common rounds would be left out of the table.
func TestTheRowsOfEachGoalOfTheDayTakeTurns(t *testing.T) {
	rows, ratios := withDayBefore(dayRows)
	for _, g := range append(ratios, dayGoals()...) {
		together := slices.ContainsFunc(dayGroups(rows), func(group []dayRow) bool {
			names := append(dayNames(group), "")
			return slices.Contains(names, g.Name) && slices.Contains(names, g.Base)
		})
		if !together {
			t.Errorf("%s: %s and %s are in no group together", g.What, g.Name, g.Base)
		}
	}
}

func TestTheConfigurationsOfTheDayAreValid(t *testing.T) {
	for name, settings := range map[string]daySite{
		"alone": {Tiers: day.Tiers},
		"everything": {
			Tiers: day.Tiers, Strict: true, Bare: true,
			Bind: "127.0.0.1:7946", Advertise: "127.0.0.1:7947", Join: "127.0.0.1:7948",
			Secret: "TDNRN1pLMlY1WEo0TkJSNldZQ0hEUEZB", Store: "/tmp/store.db",
			Redis: "127.0.0.1:6379", RedisTimeout: 900 * time.Millisecond,
		},
	} {
		dir := t.TempDir()
		s := site{
			Name: name, Dir: dir, Address: "127.0.0.1:8081", Upstream: "127.0.0.1:8082", Log: dir + "/access.log",
			Admin: "127.0.0.1:8083", AdminToken: "a-token-of-an-operator-0123456789", Day: settings,
			Issuer: "https://issuer.example/", Audience: "https://api.example", JWKS: dir + "/jwks.json",
		}
		if err := s.render("day-sluice.yaml"); err != nil {
			t.Fatal(err)
		}
		if _, problems := conf.Load(s.config); len(problems) > 0 {
			t.Errorf("%s: %v", name, problems)
		}
	}
}

func TestLogTailReadsEachLineOnceAcrossARotation(t *testing.T) {
	path := filepath.Join(t.TempDir(), "access.log")
	write := func(line string) {
		file, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
		if err != nil {
			t.Fatal(err)
		}
		defer file.Close()
		file.WriteString(line)
	}
	var log logTail
	defer log.close()
	expect := func(want string) {
		t.Helper()
		var got bytes.Buffer
		err := log.readNew(path, func(r io.Reader) error {
			_, err := got.ReadFrom(r)
			return err
		})
		if err != nil || got.String() != want {
			t.Errorf("got %q, %v; want %q", &got, err, want)
		}
	}
	write("1\n")
	expect("1\n")
	expect("")
	write("2\n")
	if err := os.Rename(path, path+".old"); err != nil {
		t.Fatal(err)
	}
	write("3\n")
	expect("2\n3\n")
}

func TestParseRedisInfo(t *testing.T) {
	got, err := parseRedisInfo("# Stats\r\ntotal_commands_processed:900\r\ntotal_reads_processed:41\r\n" +
		"total_writes_processed:40\r\n\r\n# Commandstats\r\ncmdstat_eval:calls=2,usec=15,usec_per_call=7.50\r\n" +
		"cmdstat_evalsha:calls=300,usec=9000\r\ncmdstat_get:calls=598,usec=1\r\n")
	if want := (redisCounters{roundTrips: 40, scripts: 302, commands: 900}); err != nil || got != want {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
}

func TestTheDayHasHalfOfTheBuildProfile(t *testing.T) {
	days := []cpuProfile{{"a", 6 * time.Second}, {"b", 4 * time.Second}}
	saturated := []cpuProfile{{"x", 14 * time.Second}, {"y", 15 * time.Second}}
	for _, c := range []struct {
		days, saturated []cpuProfile
		want            []string
	}{
		{days, saturated, []string{"a", "b", "a", "b", "a", "b", "x", "y"}},
		{days, nil, []string{"a", "b"}},
		{nil, saturated, []string{"x", "y"}},
	} {
		if got := weighted(c.days, c.saturated); !slices.Equal(got, c.want) {
			t.Errorf("got %v, want %v", got, c.want)
		}
	}
}

// The rivals are not installed for tests, so this only shows that their templates name what the day gives them.
func TestTheConfigurationsOfTheRivalsRender(t *testing.T) {
	for name, redis := range map[string]string{
		"day-traefik.yaml":   `endpoints: ["127.0.0.1:6379"]`,
		"day-nginx-lua.conf": `connect("127.0.0.1", 6379)`,
		"whole-nginx.conf":   `redis_port = 6379,`,
	} {
		s := site{Dir: t.TempDir(), Day: daySite{Tiers: day.Tiers, Redis: "127.0.0.1:6379"}}
		if err := s.render(name); err != nil {
			t.Fatal(err)
		}
		text, err := os.ReadFile(s.config)
		if err != nil || !bytes.Contains(text, []byte(redis)) {
			t.Errorf("%s: no %s (%v) in\n%s", name, redis, err, text)
		}
	}
}

func TestNodesThatCountAloneDoNotProveASharedQuota(t *testing.T) {
	long.Test(t)
	for _, shared := range []bool{true, false} {
		d := &deployment{row: dayRow{name: "rival", program: luaProgram}}
		used := new(atomic.Int64)
		for range day.Nodes {
			if !shared {
				used = new(atomic.Int64)
			}
			counter := used
			node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.Header.Get(day.TenantHeader) != "" && counter.Add(1) > int64(day.Tiers[0].PerHour) {
					w.WriteHeader(http.StatusTooManyRequests)
				}
			}))
			defer node.Close()
			d.addresses = append(d.addresses, node.Listener.Addr().String())
		}
		if err := d.proveSharing(t.Context(), day.New(1, 1).Overrun("")); (err == nil) != shared {
			t.Errorf("with a shared counter: %v; got %v", shared, err)
		}
	}
}
