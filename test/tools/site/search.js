// The site's search, which runs in the browser. Each section of a page is one result.
//
// VitePress sends tokenize, processTerm and the search options to the browser as source text, so these functions
// cannot use anything outside themselves.

/** tokenize returns the words of a text. A name such as max_body or X-Request-ID counts whole, and by its parts. */
function tokenize(text) {
  const names = text.replace(/&#?\w+;/g, " ").match(/[\p{L}\p{N}]+(?:[_-][\p{L}\p{N}]+)*/gu) ?? [];
  return names.flatMap((name) => (/[_-]/.test(name) ? [name, ...name.split(/[_-]/)] : [name]));
}

/** processTerm gives the forms and synonyms of a word one spelling, and drops the filler words of a question. */
function processTerm(term) {
  const filler = new RegExp(
    "^(a|an|and|are|as|at|be|by|can|do|does|for|from|happens?|how|i|if|in|is|it|its|me|my|of|on|or|our|s|should|" +
      "sluice|so|that|the|their|them|there|this|to|we|what|when|where|which|why|will|with|you|your)$",
  );
  const word = term.toLowerCase();
  if (filler.test(word)) {
    return null;
  }
  const stem = word
    .replace(/(?<=..)ie[sd]$/, "y")
    .replace(/(?<=..[^su])s$/, "")
    .replace(/(?<=[aeiouy].*)(?<=...)(ing|ed)$/, "")
    .replace(/(?<=...[ts])ion$/, "")
    .replace(/(?<=...)e$/, "")
    .replace(/(?<=..)([gnpt])\1$/, "$1");
  const synonyms = new Map([
    ["allowlist", "allow"], ["whitelist", "allow"], ["blacklist", "deny"], ["blocklist", "deny"], ["denylist", "deny"],
    ["cert", "certificat"], ["config", "configurat"], ["configur", "configurat"], ["customer", "tenant"],
    ["db", "databas"], ["env", "environment"], ["k8", "kubernet"], ["k8s", "kubernet"], ["plan", "tier"],
    ["postgr", "postgresql"], ["refus", "reject"], ["ssl", "tls"], ["waf", "firewall"], ["backend", "upstream"],
  ]);
  return synonyms.get(stem) ?? stem;
}

/** boostDocument ranks the sections that explain a task before generated tables, indexes and internals. */
function boostDocument(id, _term, section) {
  if (/\/#/.test(id)) {
    return 0.3; // the contents
  }
  if (id.includes("/internals/")) {
    return 0.5;
  }
  return [...section.titles, section.title].includes("Settings") ? 0.6 : 1;
}

/** render returns the HTML that is indexed. The index of settings is left out, because it has every word. */
function render(markdown, env, md) {
  const [text] = markdown.split("<!-- From here on an index");
  return md.render(text, env).replace(/<span class="lang">.*?<\/span>/g, "");
}

export const search = {
  provider: "local",
  options: {
    detailedView: true,
    _render: render,
    miniSearch: {
      options: { tokenize, processTerm },
      searchOptions: {
        boost: { title: 2.5, titles: 1, text: 1 },
        boostDocument,
        // A short word or a status code is the beginning of too many others, unless it is still being typed.
        prefix: (term, i, terms) => !/^\d+$/.test(term) && (term.length > 3 || i === terms.length - 1),
        fuzzy: (term) => (term.length > 4 ? 0.2 : false),
        weights: { prefix: 0.3, fuzzy: 0.15 },
        // A long section has many of the words by chance, so a match in it gets no fixed minimum (d).
        bm25: { k: 1.2, b: 0.75, d: 0 },
      },
    },
  },
};
