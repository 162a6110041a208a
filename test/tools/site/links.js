// Links that VitePress does not handle: those that leave docs/, and anchors. It rejects links to missing pages itself.
import fs from "node:fs";
import path from "node:path";

/**
 * repositoryLinks is a plugin of markdown-it. A link to a file outside docs leads to that file below the URL source.
 * Without a source, it becomes its text and the file's path.
 */
export function repositoryLinks(md, docs, source) {
  md.core.ruler.push("repository_links", (state) => {
    for (const block of state.tokens) {
      const tokens = block.children ?? [];
      for (const [i, token] of tokens.entries()) {
        if (token.type === "link_open") {
          rewrite(tokens.slice(i), state.env.path);
        }
      }
    }
  });

  function rewrite(tokens, page) {
    const [open] = tokens;
    const href = open.attrGet("href");
    if (/^(#|[a-z]+:)/.test(href)) {
      return;
    }
    const [target, anchor] = href.split(/(?=#)/);
    const file = path.resolve(path.dirname(page), target);
    if (file === path.join(docs, "README.md")) {
      open.attrSet("href", `/${anchor ?? ""}`);
    }
    if (file.startsWith(docs + path.sep)) {
      return;
    }
    if (!fs.existsSync(file)) {
      throw new Error(`${page} links to ${href}, which does not exist`);
    }
    const name = path.relative(path.dirname(docs), file);
    if (source) {
      open.attrSet("href", `${source}/${name}${anchor ?? ""}`);
    } else {
      replaceByPath(tokens, name);
    }
  }

  function replaceByPath(tokens, name) {
    const end = tokens.findIndex((token) => token.type === "link_close");
    const text = tokens.slice(1, end).map((token) => token.content).join("");
    const note = ` <span class="repository-path">(<code>${md.utils.escapeHtml(name)}</code> in the repository)</span>`;
    Object.assign(tokens[0], { type: "html_inline", content: "" });
    Object.assign(tokens[end], { type: "html_inline", content: text.includes(name) ? "" : note });
  }
}

/** checkAnchors throws if a link in the built site leads to a page or a heading that is not there. */
export function checkAnchors(site, base) {
  const files = fs.readdirSync(site, { recursive: true }).filter((file) => file.endsWith(".html"));
  const pages = new Map(files.map((file) => [base + file, fs.readFileSync(path.join(site, file), "utf8")]));
  const dead = [];
  for (const [page, html] of pages) {
    for (const [, href] of html.matchAll(/<a [^>]*?href="([^":]*)"/g)) {
      const url = new URL(href, `file://${page}`);
      const target = pages.get(url.pathname.replace(/\/$/, "/index.html"));
      const id = decodeURIComponent(url.hash.slice(1));
      if (!target || (id && !target.includes(` id="${id}"`))) {
        dead.push(`${page} links to ${href}`);
      }
    }
  }
  if (dead.length > 0) {
    throw new Error(`dead links:\n${dead.join("\n")}`);
  }
}
