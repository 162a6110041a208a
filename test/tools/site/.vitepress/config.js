// The manual as a static site: make site. The pages are GitHub Markdown, and know nothing of this generator.
//
//   SITE_DOCS    the folder of the pages; default: the repository's docs
//   SITE_BASE    the path at which the site is served, such as /sluice; default: /
//   SITE_SOURCE  the URL below which the repository's files are; without it, links to them become text
import path from "node:path";
import { slug } from "github-slugger";
import { defineConfig } from "vitepress";

import { checkAnchors, repositoryLinks } from "../links.js";
import { movedPages, sidebar } from "../navigation.js";
import { search } from "../search.js";

const here = path.resolve(import.meta.dirname, "..");
const docs = path.resolve(process.env.SITE_DOCS || path.join(here, "../../../docs"));
const base = (process.env.SITE_BASE ?? "").replace(/\/?$/, "/");

/** literalBraces keeps Vue from reading {{ }} in a page as a template. */
function literalBraces(md) {
  for (const name of ["text", "code_inline"]) {
    const render = md.renderer.rules[name];
    md.renderer.rules[name] = (...args) => render(...args).replaceAll("{{", "&#123;&#123;");
  }
}

export default defineConfig({
  title: "sluice",
  description: "The manual of sluice, an API gateway with per-tenant rate limiting.",
  base,
  srcDir: docs,
  srcExclude: movedPages(docs),
  rewrites: { "README.md": "index.md" },
  head: [["link", { rel: "icon", href: "data:," }]],
  markdown: {
    anchor: { slugify: (heading) => slug(heading) },
    attrs: { disable: true },
    languageAlias: { haproxy: "ini", rego: "hcl", promql: "ini" },
    config: (md) => md.use(literalBraces).use(repositoryLinks, docs, process.env.SITE_SOURCE),
  },
  themeConfig: { sidebar: sidebar(docs), outline: [2, 3], search },
  buildEnd: (site) => checkAnchors(site.outDir, base),
  vite: {
    // The pages are outside this folder, so their imports would not find its modules.
    resolve: {
      alias: [
        { find: /^vue$/, replacement: path.join(here, "node_modules/vue/dist/vue.runtime.esm-bundler.js") },
        { find: "vue/server-renderer", replacement: path.join(here, "node_modules/vue/server-renderer/index.mjs") },
      ],
    },
    build: { chunkSizeWarningLimit: 2000 }, // the search index, which loads on the first search
  },
});
