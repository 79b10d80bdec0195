// The search indexes that the user may read.

import { bytesLabel, quoted } from "./bytes.mjs";
import { button, empty, heading, table } from "./components.mjs";
import { fill, h } from "./dom.mjs";
import { bytes, count, NONE, percent, plural } from "./format.mjs";
import { confirm } from "./forms.mjs";
import { pager, rangePage } from "./pager.mjs";
import { state } from "./state.mjs";
import { read, readAll, write } from "./store.mjs";

/** Indexes cover the keys of this database only. */
const DATABASE = 0;

async function range(first, last) {
  const names = (await read(DATABASE, "FT._LIST")).toSorted().slice(first, last + 1);
  const details = await readAll(DATABASE, names.map(name => ["FT.INFO", name]));
  return names.map((name, index) => ({ name, info: details[index] }));
}

function status(info) {
  const failures = Number(info.get("hash_indexing_failures"));
  return [
    info.get("indexing") === "0"
      ? h("span.badge.well", "ready")
      : h("span.badge.notice", `building, ${percent(Number(info.get("percent_indexed")))}`),
    failures > 0 && h("span.small.below", `${plural(failures, "key")} not indexed`),
  ];
}

function cells(info) {
  if (info instanceof Error)
    return [h("span.small.key", info.message), NONE, NONE, NONE, NONE];
  const definition = info.get("index_definition");
  const prefixes = definition.get("prefixes").map(prefix => h("div", bytesLabel(`${prefix}*`)));
  const field = attribute =>
    h("div", bytesLabel(attribute.get("attribute")), " ", h("span.small", attribute.get("type")));
  return [
    [prefixes, h("span.small", definition.get("key_type"))],
    info.get("attributes").map(field),
    count(Number(info.get("num_docs"))),
    bytes(Math.round(Number(info.get("total_index_memory_sz_mb")) * 2 ** 20)),
    status(info),
  ];
}

function search(name) {
  Object.assign(state, { consoleDraft: `FT.SEARCH ${quoted(name)} * LIMIT 0 10`, database: DATABASE });
  location.hash = "console";
}

export function mount() {
  const body = h("section.card.wrapping");
  const pages = pager((cursor, size) => rangePage(range, cursor, size), ({ items }) => items.length === 0
    ? empty("indexes", "No indexes", "Create one with FT.CREATE in the ", h("a", { href: "#console" }, "console"), ".")
    : table(["Index", "Keys", "Fields", "#Documents", "#Memory", "State", ""], items.map(([, index]) => row(index))));

  function row({ name, info }) {
    const { textContent } = bytesLabel(name);
    return [h("span.strong", bytesLabel(name)), ...cells(info), [
      button(["Search", textContent], () => search(name), ".slim"),
      button(["Drop", textContent], () => drop(name), ".slim.risky"),
    ]];
  }

  async function drop(name) {
    const text = ["Searches of ", bytesLabel(name), " will fail until the index is created again. Its keys are kept."];
    if (await confirm("Drop this index?", text, "Drop", () => write(DATABASE, "FT.DROPINDEX", name)))
      await pages.reload();
  }

  fill(body, pages.element);
  const title = heading("Indexes", "The search indexes of the whole cluster.", button("Reload", pages.reload));
  return { element: h("div.page", title, body), onShown: pages.reload };
}
