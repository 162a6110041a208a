package policies

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"sluice/conf"
	"sluice/node/member"
	"sluice/tenant/store"
)

// ownDatabase is the file of the database that a node has by default, while it is in no cluster.
func ownDatabase(doc *conf.Document) string { return filepath.Join(doc.Node.DataDir, "sluice.db") }

// UsageURL returns the URL of the database that keeps doc's usage. Nodes without a common one each use their own.
func UsageURL(doc *conf.Document) string { return cmp.Or(storeURL(doc), "sqlite://"+ownDatabase(doc)) }

// openOwn opens the node's own database. It returns nil when there is none, or when doc uses it.
func openOwn(doc *conf.Document) (*store.Store, error) {
	own, err := os.Stat(ownDatabase(doc))
	if err != nil || own.Size() == 0 {
		return nil, nil // the node has never had one, or it is another user's
	}
	if file, ok := strings.CutPrefix(storeURL(doc), "sqlite://"); ok {
		if used, err := os.Stat(file); err == nil && os.SameFile(own, used) {
			return nil, nil
		}
	}
	return store.Open(store.Options{URL: "sqlite://" + ownDatabase(doc), Timeout: copyTimeout})
}

// copyTimeout limits one call to a database while it is copied. All usage is read in one.
const copyTimeout = time.Hour

// CheckOwnDatabase reports policies that the node has from its time alone, and would no longer apply. That is an
// error when it is about to join its first cluster without a database. Otherwise it is a warning: they may have
// been copied, or the node has long done without them.
func CheckOwnDatabase(doc *conf.Document) conf.Problems {
	own, err := openOwn(doc)
	if own == nil || err != nil {
		return nil
	}
	defer own.Close()
	count, err := own.Policies(context.Background())
	if err != nil {
		return nil
	}
	file := ownDatabase(doc)
	what, them := fmt.Sprintf("API keys, tenants or other policies (%d)", count), "them"
	if count == 0 {
		if used, _ := own.HasUsage(context.Background()); !used || doc.Store == nil {
			return nil
		}
		what, them = "usage for invoices", "it"
	}
	if doc.Store != nil {
		return conf.Problems{{
			Position: doc.Pos("store.url"), Path: "store.url", Severity: conf.SeverityWarning,
			Message: file + " has " + what + ", and is not the database in use",
			Hint: fmt.Sprintf("sluice cluster database copy adds %s to this one; afterwards, "+
				"or if you do not need %[1]s, move the file away", them),
		}}
	}
	severity := conf.SeverityError
	if _, err := os.Stat(member.PeersFile(doc.Node.DataDir)); err == nil {
		severity = conf.SeverityWarning
	}
	return conf.Problems{{
		Position: doc.Pos("cluster"), Path: "cluster", Severity: severity,
		Message: fmt.Sprintf("the API keys, tenants or other policies in %s (%d) would be lost: "+
			"nodes of a cluster need a common database", file, count),
		Hint: fmt.Sprintf(`add store: {url: "postgres://…"} and run sluice cluster database copy; `+
			`for nodes on one machine, add store: {url: "sqlite://%s"}; `+
			`if you do not need them, move the file away`, file),
	}}
}

// Copied is the result of [CopyOwnDatabase].
type Copied struct {
	AllUsage bool   `json:"all_usage"` // false: the usage of the last hour is not copied yet
	File     string `json:"file"`
	Policies int    `json:"policies"`
}

// CopyOwnDatabase adds the content of the node's own database to the one in store.url.
func CopyOwnDatabase(ctx context.Context, doc *conf.Document) (Copied, error) {
	if doc.Store == nil {
		return Copied{}, errors.New(`the configuration names no database to copy to: add store: {url: "postgres://…"}`)
	}
	own, err := openOwn(doc)
	if err != nil {
		return Copied{}, err
	}
	if own == nil {
		return Copied{}, fmt.Errorf("nothing to copy: %s does not exist, or is the database in store.url", ownDatabase(doc))
	}
	defer own.Close()
	common, err := store.Open(store.Options{URL: storeURL(doc), Timeout: time.Minute})
	if err != nil {
		return Copied{}, err
	}
	defer common.Close()
	count, err := own.CopyTo(ctx, common)
	if err != nil {
		return Copied{}, fmt.Errorf("copy %s: %w", ownDatabase(doc), err)
	}
	zone, err := conf.TimeZone(doc.Usage.TimeZone)
	if err != nil {
		return Copied{}, err
	}
	all, err := own.CopyUsageTo(ctx, common, zone, time.Now())
	if err != nil {
		return Copied{}, fmt.Errorf("copy the usage in %s: %w", ownDatabase(doc), err)
	}
	return Copied{AllUsage: all, File: ownDatabase(doc), Policies: count}, nil
}
