package redis

import (
	"cmp"
	"errors"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"sluice/conf"
	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/limiter/lease"
	"sluice/limiter/redis/redistest"
)

// probeOnce sends what a node sends while owner nodes keep the allocation tables.
func probeOnce(t *testing.T, c *Client) error {
	t.Helper()
	_, err := c.Execute(t.Context(), []lease.Call{{Kind: lease.CallProbe}})
	return err
}

const password = "correct-horse"

// A server may answer reads while the scripts fail. A probe finds every such state, returns the server's own
// message, and also notices when it has ended.
func TestARedisThatCannotWriteSaysWhy(t *testing.T) {
	long.Test(t)
	t.Parallel()
	unsaved := t.TempDir()
	// By default, the cluster bus has the server's port plus 10000, which an outgoing connection may be using.
	_, bus, _ := net.SplitHostPort(testkit.FreeAddr(t))
	for _, c := range []struct {
		name     string
		args     []string
		settings conf.Redis
		breaks   [][]any
		fixes    [][]any // nil: the test ends with the failure
		hold     bool    // another client is connected
		want     Problem
		says     string
	}{
		{name: "out of memory", breaks: [][]any{{"config", "set", "maxmemory", "1"}},
			fixes: [][]any{{"config", "set", "maxmemory", "0"}}, want: Full, says: "OOM"},
		{name: "a replica", breaks: [][]any{{"replicaof", "127.0.0.1", "1"}},
			fixes: [][]any{{"replicaof", "no", "one"}}, want: ReadOnly, says: "READONLY"},
		{
			name: "a replica without its primary", args: []string{"--replica-serve-stale-data", "no"},
			breaks: [][]any{{"replicaof", "127.0.0.1", "1"}}, fixes: [][]any{{"replicaof", "no", "one"}},
			want: Topology, says: "MASTERDOWN",
		},
		{
			name: "a snapshot that fails", args: []string{"--dir", unsaved, "--save", "3600 1"},
			breaks: [][]any{{"set", "a", "1"}, {"bgsave"}},
			fixes:  [][]any{{"config", "set", "stop-writes-on-bgsave-error", "no"}}, want: Unsaved, says: "MISCONF",
		},
		{name: "too few replicas", breaks: [][]any{{"config", "set", "min-replicas-to-write", "1"}},
			fixes: [][]any{{"config", "set", "min-replicas-to-write", "0"}}, want: Unsaved, says: "NOREPLICAS"},
		{
			name: "a user without scripts", settings: conf.Redis{Username: "app", Password: password},
			breaks: [][]any{{"acl", "setuser", "app", "on", ">" + password, "~*", "+@read", "+@write"}},
			fixes:  [][]any{{"acl", "setuser", "app", "+@scripting", "+time"}}, want: Permission, says: "NOPERM",
		},
		{
			name: "a user who may only read", settings: conf.Redis{Username: "app", Password: password},
			breaks: [][]any{{"acl", "setuser", "app", "on", ">" + password, "~*", "+@read", "+@scripting", "+time"}},
			fixes:  [][]any{{"acl", "setuser", "app", "+hset", "+hdel", "+pexpire"}}, want: Permission,
			says: "can't run this command",
		},
		{
			name: "a user for other keys", settings: conf.Redis{Username: "app", Password: password},
			breaks: [][]any{{"acl", "setuser", "app", "on", ">" + password, "~other:*", "+@all"}},
			fixes:  [][]any{{"acl", "setuser", "app", "~sluice:*"}}, want: Permission, says: "NOPERM",
		},
		{
			name: "a wrong password", settings: conf.Redis{Password: "wrong-" + password},
			breaks: [][]any{{"config", "set", "requirepass", password}}, want: Credentials, says: "WRONGPASS",
		},
		{name: "no password", breaks: [][]any{{"config", "set", "requirepass", password}}, want: Credentials,
			says: "NOAUTH"},
		{
			name: "a renamed command of the programs", args: []string{"--rename-command", "PEXPIRE", ""},
			want: Permission, says: "nknown",
		},
		{
			name:     "renamed commands that quote what they were given",
			args:     []string{"--rename-command", "AUTH", "", "--rename-command", "HELLO", ""},
			settings: conf.Redis{Password: password}, want: Permission, says: "nknown command",
		},
		{
			name: "too many clients", settings: conf.Redis{Timeout: conf.Duration(50 * time.Millisecond)},
			breaks: [][]any{{"config", "set", "maxclients", "1"}}, hold: true,
			want: Unreachable, says: "max number of clients",
		},
		{
			name: "a node of a cluster", args: []string{"--cluster-enabled", "yes", "--cluster-port", bus},
			want: Topology, says: "CLUSTERDOWN",
		},
		{name: "no cluster", settings: conf.Redis{Cluster: true}, want: Topology, says: "cluster support disabled"},
		{name: "no sentinel", settings: conf.Redis{Master: "m"}, want: Topology, says: "sentinel"},
		{name: "TLS with a server that has none",
			settings: conf.Redis{TLS: &conf.RedisTLS{}, Timeout: conf.Duration(50 * time.Millisecond)}, want: Insecure,
			says: "TLS handshake"},
		{
			name: "keys of a newer format", breaks: [][]any{{"hset", "sluice:{0}:register", "format", "2"}},
			fixes: [][]any{{"hdel", "sluice:{0}:register", "format"}}, want: Format, says: "FORMAT 2",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			s := redistest.StartWith(t, c.args...)
			c.settings.Addresses, c.settings.Timeout = []string{s.Address},
				cmp.Or(c.settings.Timeout, conf.Duration(5*time.Second))
			client := New(c.settings, Options{TLS: plainTLS})
			defer client.Close()
			if c.want == Unsaved && c.args != nil {
				if err := os.RemoveAll(unsaved); err != nil {
					t.Fatal(err)
				}
			}
			for _, b := range c.breaks {
				s.Try(b...)
			}
			if c.hold {
				other, err := net.Dial("tcp", s.Address)
				if err != nil {
					t.Fatal(err)
				}
				defer other.Close()
			}
			var err error
			testkit.Eventually(t, testkit.Timeout, func() error { // a snapshot fails after a moment
				if err = probeOnce(t, client); err == nil {
					return errors.New("the probe was answered")
				} else if client.Trouble().Problem == Timeout {
					return err // the reason is known once the connection attempt has failed
				}
				return nil
			})
			trouble := client.Trouble()
			t.Log(trouble)
			if trouble.Problem != c.want || !strings.Contains(trouble.Text, c.says) {
				t.Errorf("%s: %s; want %s: …%s…", trouble.Problem, trouble.Text, c.want, c.says)
			}
			if strings.Contains(err.Error(), password) {
				t.Errorf("the password is in %q", err)
			}
			if c.fixes == nil {
				return
			}
			for _, m := range c.fixes {
				s.Do(m...)
			}
			if err := probeOnce(t, client); err != nil || client.Trouble() != nil {
				t.Errorf("still failing after the fix: %v, %v", err, client.Trouble())
			}
		})
	}
}

func TestARedisThatHangsIsATimeout(t *testing.T) {
	t.Parallel()
	network := testkit.StartFaultProxy(t, redistest.Start(t).Address)
	network.Set(testkit.Blackhole)
	client := New(conf.Redis{Addresses: []string{network.Addr}, Timeout: conf.Duration(50 * time.Millisecond)}, Options{})
	defer client.Close()
	if err := probeOnce(t, client); err == nil || client.Trouble().Problem != Timeout {
		t.Errorf("the error is %v and the trouble %+v, want a timeout", err, client.Trouble())
	}
}

// Redis 6 and older, which managed services still use, put a text of their own before the error of a command
// in a script.
func TestOlderServersAreUnderstood(t *testing.T) {
	t.Parallel()
	c := New(conf.Redis{Addresses: []string{"127.0.0.1:1"}, Password: password}, Options{})
	defer c.Close()
	wrap := "ERR Error running script (call to f_359f69785f876b7f3f60597d81534f3d6c403284): " +
		"@user_script:11: @user_script: 11: "
	for _, x := range []struct {
		said string
		want Problem
		text string
	}{
		{wrap + "-READONLY You can't write against a read only replica.", ReadOnly,
			"READONLY You can't write against a read only replica."},
		{wrap + "-OOM command not allowed when used memory > 'maxmemory'.", Full,
			"OOM command not allowed when used memory > 'maxmemory'."},
		{wrap + "-MISCONF Redis is configured to save RDB snapshots", Unsaved,
			"MISCONF Redis is configured to save RDB snapshots"},
		{wrap + "The user executing the script can't run this command or subcommand", Permission,
			"The user executing the script can't run this command or subcommand"},
		{wrap + "Unknown Redis command called from Lua script", Permission,
			"Unknown Redis command called from Lua script"},
		{"LOADING Redis is loading the dataset in memory", Loading, "LOADING Redis is loading the dataset in memory"},
		{"ERR invalid password", Credentials, "ERR invalid password"},
		{"ERR unknown command `AUTH`, with args beginning with: `" + password + "`, ", Permission,
			"ERR unknown command `AUTH`"},
		{"a proxy says that " + password + " is wrong", Other, "a proxy says that [redacted] is wrong"},
	} {
		if got := c.explain(errors.New(x.said)); got.Problem != x.want || got.Text != x.text {
			t.Errorf("%s:\n%s %s, want\n%s %s", x.said, got.Problem, got.Text, x.want, x.text)
		}
	}
}

// volatile-lru, the usual policy of managed services, evicts keys with an expiry, as those of quotas have.
func TestAServerThatEvictsKeysIsNoticed(t *testing.T) {
	t.Parallel()
	for want, args := range map[string][]string{
		"":             {"--maxmemory", "100mb", "--maxmemory-policy", "noeviction"},
		"volatile-lru": {"--maxmemory", "100mb", "--maxmemory-policy", "volatile-lru"},
	} {
		c := New(conf.Redis{Addresses: []string{redistest.StartWith(t, args...).Address},
			Timeout: conf.Duration(5 * time.Second)}, Options{})
		if err := probeOnce(t, c); err != nil || c.Evicts() != want {
			t.Errorf("%v: policy %q, %v; want %q", args, c.Evicts(), err, want)
		}
		c.Close()
	}
}
