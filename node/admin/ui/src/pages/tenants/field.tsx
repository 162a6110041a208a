import { useRef, useState } from "preact/hooks";
import { api, ok } from "../../api/client";
import { Field, Name, Rest, searchText, useLoad } from "../../kit";
import { useTenantName } from "./name";

interface Props {
  value?: string | undefined;
  help?: string;
  required?: boolean;
  autoFocus?: boolean;
  onInput?: (tenant: string) => void;
}

/**
 * A field for a tenant's id, which offers the tenants whose name or id contains the text. Only the operator's choice
 * turns a name into an id, because a tenant may name itself after another one.
 */
export function TenantField({ help, onInput, ...rest }: Props) {
  const [q, setQ] = useState<string>(); // undefined: nothing has been typed
  const box = useRef<HTMLDivElement>(null);
  const found = useLoad(async (signal) => (q ? ok(api.GET("/api/v1/usage", { params: { query: { q, limit: 5 } }, signal })) : undefined), [q]);
  const tenants = found.data?.items ?? [];
  const offered = tenants.filter((t) => t.tenant !== q);
  const given = useTenantName(rest.value ?? "");
  const name = q === undefined && given !== rest.value ? given : tenants.find((t) => t.tenant === q)?.name;
  const type = (text: string) => {
    const wanted = searchText(text);
    setQ(wanted);
    onInput?.(wanted);
  };
  const pick = (id: string) => {
    const input = box.current?.querySelector("input");
    if (!input) return;
    input.value = id;
    input.focus();
    type(id);
  };
  return (
    <div ref={box} class="picker">
      <Field {...rest} label="Tenant" name="tenant" onInput={type}
        help={found.error ? "The search has failed. Enter the tenant's ID." : name ? <>This is <Name>{name}</Name>.</> : help} />
      {offered.length > 0 && (
        <div role="group" aria-label="Matching tenants">
          {offered.map((t) => (
            <button key={t.tenant} type="button" onClick={() => pick(t.tenant)}>
              <bdi>{t.name ?? t.tenant}</bdi> {t.name && <small>{t.tenant}</small>}
            </button>
          ))}
          <Rest shown={tenants.length} total={found.data?.total ?? 0}>Type more to find the others.</Rest>
        </div>
      )}
    </div>
  );
}
