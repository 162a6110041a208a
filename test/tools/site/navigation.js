// The site's pages and their order. docs/README.md owns both.
import fs from "node:fs";
import path from "node:path";

/** sidebar has a group for each section of docs/README.md, with the pages to which that section links. */
export function sidebar(docs) {
  const index = fs.readFileSync(path.join(docs, "README.md"), "utf8");
  const [, ...sections] = index.split(/^## /m);
  const groups = sections.map((section) => ({ text: section.split("\n")[0], items: pagesIn(section) }));
  return groups.filter((group) => group.items.length > 0);
}

function pagesIn(section) {
  const links = section.matchAll(/\[([^\]]+)\]\(([\w/-]+)\.md\)/g);
  return Array.from(links, ([, text, page]) => ({ text, link: `/${page}` }));
}

/** movedPages are the stubs that stay in docs/ because released versions print their paths. */
export function movedPages(docs) {
  const pages = fs.readdirSync(docs).filter((name) => name.endsWith(".md"));
  return pages.filter((name) => /^This page has moved to /m.test(fs.readFileSync(path.join(docs, name), "utf8")));
}
