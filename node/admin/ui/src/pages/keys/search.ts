import { api, ok } from "../../api/client";
import { searchText, type PageQuery } from "../../kit";

/** Finds keys by id, name or secret. With exact, only a whole id or secret matches. The text is never in a URL. */
export async function searchKeys(text: string, query: PageQuery & { tenant?: string }, signal: AbortSignal, exact = false) {
  const search = (q: string) => ok(api.POST("/api/v1/keys:search", { params: { query }, body: { q, exact }, signal }));
  const cut = searchText(text);
  const page = await search(cut);
  // An imported key may look like one of sluice's own, but have another id.
  return page.items.length === 0 && cut !== text ? search(text) : page;
}
