package node

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"sluice/cluster/query"
	"sluice/conf"
	"sluice/internal/atomicfile"
	"sluice/proxy/mcp"
	"sluice/telemetry"
)

// newMCP returns the state of the guards of MCP servers, and connects it with the cluster.
func (a *app) newMCP(doc *conf.Document) *mcp.Node {
	n := mcp.NewNode(func() [32]byte {
		secret, err := mcpSecret(doc)
		if err != nil {
			secret = []byte(rand.Text())
			a.log.Error("MCP sessions have no lasting key, and end with this process", telemetry.KeyError, err)
		}
		return sha256.Sum256(append([]byte("sluice mcp sessions\x00"), secret...))
	})
	if doc.Cluster == nil {
		return n
	}
	topic := query.Add(a.gossip, query.Options[mcp.CallID, struct{}]{
		Name: "mcp-cancel", Timeout: 500 * time.Millisecond,
		Local: func(_ context.Context, c *mcp.CallID) *struct{} {
			n.Cancelled(*c)
			return new(struct{})
		},
	})
	n.TellOthers = func(ctx context.Context, c mcp.CallID) { topic.AskOthers(ctx, &c) }
	ids := query.Add(a.gossip, query.Options[mcp.IDQuery, bool]{
		Name: "mcp-ids", Timeout: 200 * time.Millisecond,
		Local: func(_ context.Context, q *mcp.IDQuery) *bool { return new(n.HasUsed(*q)) },
	})
	n.OthersHaveUsed = func(q mcp.IDQuery) bool {
		responses, _ := ids.AskOthers(context.Background(), &q) // in doubt, nobody pays
		for _, used := range responses {
			if *used {
				return true
			}
		}
		return false
	}
	return n
}

// mcpKeyFile is in the data directory of a single node, from its first MCP session on.
const mcpKeyFile = "mcp.key"

// mcpSecret returns the secret from which the key of sessions is derived. Nodes that share their counts have a common
// secret already, also those that share only Redis.
func mcpSecret(doc *conf.Document) ([]byte, error) {
	if doc.Redis != nil || doc.Cluster != nil {
		secret, err := limitsSecret(doc)
		return secret[:], err
	}
	path := filepath.Join(doc.Node.DataDir, mcpKeyFile)
	secret, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) || (err == nil && len(secret) < 16) {
		secret = []byte(rand.Text() + "\n")
		err = atomicfile.WriteSynced(path, secret, 0o600)
	}
	return secret, err
}
