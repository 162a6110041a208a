import { Icon } from "../kit/icon";
import { Loaded, useLoad } from "../kit/load";
import { api, ok } from "./api";
import { Section } from "./section";

/** The parts of the OpenAPI document that are shown. */
interface Document {
  servers: { url: string }[];
  paths: Record<string, Record<string, Operation>>;
}

interface Operation {
  summary: string;
  description?: string;
  parameters?: { name: string; in: string; description?: string }[];
  requestBody?: { content: Record<string, { schema: { properties?: Record<string, { description?: string }> } }> };
}

/** The operations of the API behind this page. */
export function Reference() {
  const load = useLoad(async (signal) => await ok(api.GET("/api/v1/openapi.json", { signal })) as unknown as Document, []);
  const download = <a href="api/v1/openapi.json" download="openapi.json">Download OpenAPI document</a>;
  return (
    <>
      <p><a class="back" href="."><Icon name="left" />Your account</a></p>
      <h1>API reference</h1>
      <p class="lead">Manage your account from your code. Authenticate with your usual token or API key. These calls do not use your quota.</p>
      <Section title="Endpoints" controls={download}>
        <Loaded of={load} lines={8}>
          {({ servers, paths }) => (
            <ul class="rows operations">
              {Object.entries(paths).flatMap(([path, methods]) => Object.entries(methods).map(([method, operation]) => (
                <One key={method + path} method={method} path={`${servers[0]?.url ?? ""}${path}`} of={operation} />
              )))}
            </ul>
          )}
        </Loaded>
      </Section>
    </>
  );
}

function One({ method, path, of: o }: { method: string; path: string; of: Operation }) {
  const body = Object.entries(o.requestBody?.content["application/json"]?.schema.properties ?? {});
  const inputs = [...(o.parameters ?? []).filter((p) => p.in !== "path"), ...body.map(([name, { description }]) => ({ name, description }))];
  return (
    <li>
      <code><strong>{method.toUpperCase()}</strong>{path}</code>
      <p>{o.summary}. {o.description}</p>
      {inputs.length > 0 && <dl>{inputs.map((i) => <><dt key={i.name}><code>{i.name}</code></dt><dd>{i.description}</dd></>)}</dl>}
    </li>
  );
}
