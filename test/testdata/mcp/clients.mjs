// Twenty TypeScript clients live through the scene of mcp_test.go: node clients.mjs KIND URL TOKEN DISTURB_URL
import assert from "node:assert/strict";

const [kind, url, token, disturb] = process.argv.slice(2);
const { Client, StreamableHTTPClientTransport } = kind === "sdk"
  ? {
    ...await import("@modelcontextprotocol/sdk/client/index.js"),
    ...await import("@modelcontextprotocol/sdk/client/streamableHttp.js"),
  }
  : await import("@modelcontextprotocol/client");

async function connect() {
  const options = kind === "stateless" ? { versionNegotiation: { mode: "auto" } } : {};
  const client = new Client({ name: "test", version: "1" }, options);
  const requestInit = { headers: { Authorization: `Bearer ${token}` } };
  await client.connect(new StreamableHTTPClientTransport(new URL(url), { requestInit }));
  if (kind === "stateless") assert.equal(client.getNegotiatedProtocolVersion(), "2026-07-28");
  return client;
}

async function call(client, name, isError, text) {
  const result = await client.callTool({ name, arguments: {} });
  assert.equal(result.isError ?? false, isError, JSON.stringify(result));
  assert.match(result.content[0].text, text);
}

async function work(client) {
  const { tools } = await client.listTools();
  assert.deepEqual(tools.map((tool) => tool.name).sort(), ["bulk", "search", "wait"]);
  await call(client, "search", false, /^search$/);
}

const clients = await Promise.all(Array.from({ length: 20 }, connect));
await Promise.all(clients.map(work));
await call(clients[0], "bulk", false, /^bulk$/);
await Promise.all(clients.map((client) => call(client, "bulk", true, /has used its .* Request id: /)));
assert.ok((await fetch(disturb)).ok);
await Promise.all(clients.map(work));
await Promise.all(clients.map((client) => client.close()));
console.log(`${clients.length} finished`);
