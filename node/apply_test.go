package node

import (
	"testing"

	"sluice/conf"
)

// The logger is built once. Its level follows a reload, its format does not.
func TestAChangedLogFormatNeedsARestart(t *testing.T) {
	a := &app{startConfig: &conf.Document{Logs: conf.Logs{Level: "info", Format: "json"}}}
	got := a.restartWarnings(&conf.Document{Logs: conf.Logs{Level: "debug", Format: "text"}})
	if len(got) != 1 || got[0].Path != "logs.format" {
		t.Errorf("warnings: %v", got)
	}
}

func TestOnlyPasswordsOfTheDatabaseAndRedisChangeWithoutARestart(t *testing.T) {
	store := func(url conf.Secret) *conf.Document { return &conf.Document{Store: &conf.Store{URL: url}} }
	redis := func(r conf.Redis) *conf.Document { return &conf.Document{Redis: &r} }
	for name, c := range map[string]struct {
		was, is *conf.Document
		restart bool
	}{
		"password":          {store("postgres://u:a@x:1,y:2/d"), store("postgres://u:b%40@x:1,y:2/d"), false},
		"password in query": {store("postgres://u@x/d?password=a&port=1"), store("postgres://u@x/d?password=b&port=1"), false},
		"port in query":     {store("postgres://u@x/d?password=a&port=1"), store("postgres://u@x/d?password=b&port=2"), true},
		"user":              {store("postgres://u:a@x/d"), store("postgres://v:b@x/d"), true},
		"host":              {store("postgres://u:a@x/d"), store("postgres://u:b@y/d"), true},
		"port":              {store("postgres://x:1/d?user=u@x"), store("postgres://x:2/d?user=u@x"), true},
		"no store":          {store("postgres://u:a@x/d"), new(conf.Document), true},
		"Redis password":    {redis(conf.Redis{Password: "a"}), redis(conf.Redis{Password: "b"}), false},
		"Redis user":        {redis(conf.Redis{Username: "u"}), redis(conf.Redis{Username: "v"}), true},
		"sentinels":         {redis(conf.Redis{SentinelPassword: "a"}), redis(conf.Redis{SentinelPassword: "b"}), true},
		"new Redis":         {new(conf.Document), redis(conf.Redis{}), true},
	} {
		a := &app{startConfig: c.was}
		if got := a.needsUpgrade(c.is); (got != nil) != c.restart {
			t.Errorf("%s: %v need a restart, want one: %t", name, got, c.restart)
		}
		if !c.restart {
			continue
		}
		a.usePasswords(c.is)
		if a.databases.Rotated.Load() != nil {
			t.Errorf("%s: the new URL is in use", name)
		}
	}
}
