import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { useQuery } from "../address";
import { csv, download, type Cell } from "./csv";
import { Icon } from "./icon";
import { Failure, Missing, useLoad } from "./load";
import { toast, toastError } from "./toast";

export interface Column<Row> {
  title: string;
  cell: (row: Row) => ComponentChildren;
  /** The value for CSV. Columns without it are not exported. */
  text?: (row: Row) => Cell;
  /** The API's name of this order. Columns without it cannot be sorted by. */
  sort?: string;
  /** Numbers are aligned to the right and sorted with the largest first. */
  number?: boolean;
  /** Not shown on a phone. */
  minor?: boolean;
}

/** The part of a list that a table requests from the API. */
export interface PageQuery {
  limit: number;
  after?: string;
  sort?: string;
}

interface TableProps<Row> {
  /** What the rows are: tenants. Also the name of the exported file. */
  name: string;
  columns: readonly Column<Row>[];
  /** Columns that only the CSV has, each with its title. They follow the others. */
  more?: readonly (readonly [string, (row: Row) => Cell])[];
  /** missing has the nodes that did not respond. */
  load: (page: PageQuery, signal: AbortSignal) => Promise<{ items: Row[]; next?: string | undefined; missing?: readonly string[] | undefined }>;
  /** Filters that load uses. A change leads back to the first page. */
  deps: readonly unknown[];
  id: (row: Row) => string;
  /** Shown when there are no rows: how to fill the table, or which filter hides them. */
  empty: ComponentChildren;
  /** The default order. */
  order?: string;
  /** Milliseconds between reloads. */
  every?: number;
  /** Prefix of the table's parameters in the address, for pages with several tables. */
  prefix?: string;
  limit?: number;
}

const exported = 100_000;

/** The cursor from which the viewer came to each page. It outlives the table, so that it also holds after Back. */
const previous = new Map<string, string | undefined>();

/** A table that the API sorts, filters and pages. Order and page are in the address. */
export function Table<Row>({ name, columns, more = [], load, deps, id, empty, order, every = 0, prefix = "", limit = 50 }: TableProps<Row>) {
  const [query, setQuery] = useQuery();
  const sort = query[`${prefix}sort`] ?? order;
  const after = query[`${prefix}after`];
  const page = { limit, ...(after && { after }), ...(sort && { sort }) };
  const filters = JSON.stringify(deps);
  const asked = `${name} ${sort} ${filters}`;
  // eslint-disable-next-line react-hooks/exhaustive-deps -- load is new in each render; deps say when its query changes
  const rows = useLoad(async (signal) => ({ ...await load(page, signal), asked, after }), [after, sort, limit, ...deps], { every });
  const last = useRef({ filters, after });
  useEffect(() => {
    const was = last.current;
    last.current = { filters, after };
    if (after && after === was.after && filters !== was.filters) setQuery({ [`${prefix}after`]: undefined });
  }, [filters, after, prefix, setQuery]);

  const turn = (to: string | undefined) => setQuery({ [`${prefix}after`]: to }, "push");
  const turning = rows.data?.after !== after && !rows.error; // the rows are still those of the page before
  const forward = () => {
    if (rows.data?.after !== after) return;
    previous.set(`${asked} ${rows.data?.next}`, after);
    turn(rows.data?.next);
  };
  const sortBy = (column: Column<Row>) => {
    const up = column.sort ?? "";
    const first = column.number ? `-${up}` : up;
    setQuery({ [`${prefix}sort`]: sort === first ? (column.number ? up : `-${up}`) : first, [`${prefix}after`]: undefined });
  };
  const save = async () => {
    const kept = [...columns.filter((c) => c.text), ...more.map(([title, text]) => ({ title, text }))];
    const lines: Cell[][] = [kept.map((c) => c.title)];
    const missing = new Set<string>();
    let next: string | undefined;
    do {
      const part = await load({ limit: 1000, ...(next && { after: next }), ...(sort && { sort }) }, new AbortController().signal);
      for (const row of part.items) lines.push(kept.map((c) => c.text?.(row)));
      for (const node of part.missing ?? []) missing.add(node);
      next = part.next;
    } while (next && lines.length <= exported);
    download(`${name}.csv`, csv(lines));
    if (missing.size > 0) toast(`The file lacks the ${name} of ${[...missing].join(", ")}, which did not respond.`);
    if (next) toast(`Exported the first ${lines.length - 1} ${name}. Use filters to export the rest.`);
  };
  const [saving, setSaving] = useState(false);
  const saveOnce = () => {
    if (saving) return;
    setSaving(true);
    void save().catch(toastError).finally(() => setSaving(false));
  };

  const items = rows.data?.items ?? [];
  return (
    <div class="table" aria-busy={rows.busy}>
      {rows.error && <Failure error={rows.error} retry={rows.reload} stale={rows.data !== undefined} />}
      <Missing nodes={rows.data?.missing} />
      {rows.data && items.length === 0 && !after ? empty : (
        <div class="scroll" tabIndex={0} role="region" aria-label={name}>
          <table>
            <thead>
              <tr>
                {columns.map((c) => (
                  <th key={c.title} scope="col" class={look(c)} aria-sort={c.sort ? direction(sort, c.sort) : undefined}>
                    {c.sort ? (
                      <button type="button" onClick={() => sortBy(c)}>
                        {c.title}
                        {direction(sort, c.sort) !== "none" && <Icon name={direction(sort, c.sort) === "ascending" ? "up" : "down"} />}
                      </button>
                    ) : c.title}
                  </th>
                ))}
              </tr>
            </thead>
            <tbody>
              {items.map((row) => (
                <tr key={id(row)}>{columns.map((c) => <td key={c.title} class={look(c)}>{c.cell(row)}</td>)}</tr>
              ))}
              {!rows.data && !rows.error && Array.from({ length: 8 }, (_, i) => (
                <tr key={i} class="coming">{columns.map((c) => <td key={c.title} class={look(c)}><span /></td>)}</tr>
              ))}
            </tbody>
          </table>
        </div>
      )}
      {(items.length > 0 || after) && (
        <div class="pager">
          <button type="button" class="quiet" aria-busy={saving} onClick={saveOnce}><Icon name="download" /> CSV</button>
          {after && (
            <button type="button" onClick={() => turn(previous.get(`${asked} ${after}`))}>
              <Icon name="left" /> {previous.has(`${asked} ${after}`) ? "Previous" : "First page"}
            </button>
          )}
          {rows.data?.next && rows.data.asked === asked && ( // rows of another order lead to no page of this one
            <button type="button" aria-busy={turning} onClick={forward}>Next <Icon name="right" /></button>
          )}
        </div>
      )}
    </div>
  );
}

function look<Row>(c: Column<Row>): string | undefined {
  return [c.number && "number", c.minor && "minor"].filter(Boolean).join(" ") || undefined;
}

function direction(sort: string | undefined, by: string): "ascending" | "descending" | "none" {
  return sort === by ? "ascending" : sort === `-${by}` ? "descending" : "none";
}
