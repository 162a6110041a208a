// A TypeScript client uses the route of the guide's first example: node guide.mjs sdk|client URL TOKEN
import assert from "node:assert/strict";

const [kind, url, token] = process.argv.slice(2);
const { Client, StreamableHTTPClientTransport } = kind === "sdk"
  ? {
    ...await import("@modelcontextprotocol/sdk/client/index.js"),
    ...await import("@modelcontextprotocol/sdk/client/streamableHttp.js"),
  }
  : await import("@modelcontextprotocol/client");

const headers = { Authorization: `Bearer ${token}` };
const transport = new StreamableHTTPClientTransport(new URL(url), { requestInit: { headers } });
const client = new Client({ name: "test", version: "1" });
await client.connect(transport);
await client.notification({ method: "notifications/acme/focused" });
const { tools } = await client.listTools();
assert.deepEqual(tools.map((tool) => tool.name).sort(), ["export", "search"]);
const search = () => client.callTool({ name: "search", arguments: {} });
assert.equal((await search()).content[0].text, "search");

// The guide says that the client begins no new session after a 404.
const ended = await fetch(url, { method: "DELETE", headers: { ...headers, "Mcp-Session-Id": transport.sessionId } });
assert.ok(ended.ok);
await assert.rejects(search);
await assert.rejects(search);
await client.close();
console.log("finished");
