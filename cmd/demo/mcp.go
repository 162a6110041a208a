package demo

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
)

// mcpVersions are the versions of the protocol that the demo's MCP server speaks, the newest first.
var mcpVersions = []string{"2026-07-28", "2025-11-25", "2025-06-18", "2025-03-26"}

// mcpItems are what the tools work on.
var mcpItems = []string{"anvil", "rocket skates", "giant magnet", "portable hole"}

type object = map[string]any

// mcpRequest has the members of a request that the server reads.
type mcpRequest struct {
	ID     json.RawMessage `json:"id"`
	Method string          `json:"method"`
	Params struct {
		Version   string `json:"protocolVersion"`
		Name      string `json:"name"`
		Arguments struct {
			Text string `json:"text"`
		} `json:"arguments"`
	} `json:"params"`
}

// serveMCP is the demo's MCP server. It has three tools and no sessions, and knows nothing of rights or plans.
func serveMCP(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodPost {
		w.Header().Set("Allow", http.MethodPost)
		w.WriteHeader(http.StatusMethodNotAllowed)
		return
	}
	var q mcpRequest
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, 1<<20)).Decode(&q); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	if q.ID == nil || q.Method == "" {
		w.WriteHeader(http.StatusAccepted)
		return
	}
	response := object{"jsonrpc": "2.0", "id": q.ID}
	if result := q.result(r.Header.Get("X-Tenant-ID")); result != nil {
		if r.Header.Get("MCP-Protocol-Version") == mcpVersions[0] {
			result["resultType"] = "complete"
		}
		response["result"] = result
	} else {
		response["error"] = object{"code": -32601, "message": "Method not found"}
	}
	w.Header().Set("Content-Type", "application/json")
	json.NewEncoder(w).Encode(response) // it fails only when the client has gone
}

// result returns the result of a request, or nil for an unknown method.
func (q *mcpRequest) result(tenant string) object {
	info, capabilities := object{"name": "echo", "version": "1"}, object{"tools": object{}}
	switch q.Method {
	case "initialize":
		version := q.Params.Version
		if !slices.Contains(mcpVersions[1:], version) {
			version = mcpVersions[1]
		}
		return object{"protocolVersion": version, "serverInfo": info, "capabilities": capabilities}
	case "server/discover":
		return object{
			"supportedVersions": mcpVersions, "capabilities": capabilities, "ttlMs": 0, "cacheScope": "public",
			"_meta": object{"io.modelcontextprotocol/serverInfo": info},
		}
	case "ping":
		return object{}
	case "tools/list":
		return object{"ttlMs": 0, "cacheScope": "public", "tools": []object{
			mcpTool("search", "Finds the items whose name has the text."),
			mcpTool("export", "Returns all items whose name has the text, as CSV."),
			mcpTool("delete_item", "Pretends to delete the item with this name."),
		}}
	case "tools/call":
		text, ok := callTool(q.Params.Name, q.Params.Arguments.Text, tenant)
		return object{"content": []object{{"type": "text", "text": text}}, "isError": !ok}
	}
	return nil
}

func mcpTool(name, description string) object {
	schema := object{"type": "object", "properties": object{"text": object{"type": "string"}}}
	return object{"name": name, "description": description, "inputSchema": schema}
}

func callTool(name, text, tenant string) (result string, ok bool) {
	found := slices.DeleteFunc(slices.Clone(mcpItems), func(item string) bool { return !strings.Contains(item, text) })
	switch {
	case name == "search":
		return fmt.Sprintf("%s has: %s", tenant, strings.Join(found, ", ")), true
	case name == "export":
		return "item\n" + strings.Join(found, "\n"), true
	case name == "delete_item" && slices.Contains(mcpItems, text):
		return "Deleted " + text, true
	}
	return "There is no such tool or item.", false
}
