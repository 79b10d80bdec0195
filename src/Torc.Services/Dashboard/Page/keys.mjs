// The key browser: a search with SCAN on one side, and the open key on the other.

import { fromText, shown } from "./bytes.mjs";
import { fill, h } from "./dom.mjs";
import { span } from "./format.mjs";
import { databaseField, menuField, VERBATIM } from "./forms.mjs";
import { createKey, keyView } from "./key.mjs";
import { pager, scanPage } from "./pager.mjs";
import { button, empty, heading } from "./parts.mjs";
import { state } from "./state.mjs";
import { readAll } from "./store.mjs";
import { typeBadge, TYPES } from "./types.mjs";

/** A page of keys, each with its type (null if the user may not read the key) and its TTL in milliseconds. */
async function loadKeys(database, filter, cursor, count) {
  const { items, next } = await scanPage(database, from => ["SCAN", from, ...filter], cursor, count);
  const names = items.toSorted(), types = await readAll(database, names.map(name => ["TYPE", name]));
  const failure = types.find(type => type instanceof Error && !type.message.startsWith("NOPERM"));
  if (failure)
    throw failure;
  const keys = names.map((name, place) => ({ name, type: types[place] instanceof Error ? null : types[place] }));
  const readable = keys.filter(key => key.type !== null);
  const ttls = await readAll(database, readable.map(key => ["PTTL", key.name]));
  readable.forEach((key, place) => Object.assign(key, { ttlMs: Number(ttls[place]) }));
  return { items: keys.filter(key => key.type !== "none"), next };
}

export function mount() {
  const pattern = h("input.code", { type: "search", placeholder: "user:*", ...VERBATIM });
  const databases = databaseField(search);
  const types = menuField("Type", [["", "All types"], ...[...TYPES].map(([name, { title }]) => [name, title])], search);
  const list = h("section.card", { "aria-label": "Keys" });
  const detail = h("section.card.stack.detail", { "aria-label": "Key", tabindex: -1 });
  const rows = new Map();
  let pages = null, database = null, openName = null;

  function search() {
    const isFirstLook = database !== state.database;
    database = state.database;
    const searched = database, type = types.menu.value;
    const filter = [...(pattern.value ? ["MATCH", fromText(pattern.value)] : []), ...(type ? ["TYPE", type] : [])];
    if (isFirstLook)
      open(null);
    const own = pages = pager((cursor, count) => loadKeys(searched, filter, cursor, count),
      page => own === pages && listView(page, filter.length > 0, isFirstLook));
    fill(list, own.element);
    own.reload();
  }

  function listView({ items, next }, isFiltered, opensOnlyKey) {
    rows.clear();
    if (items.length === 0 && next !== null)
      return empty("indexes", "No matches so far", "Choose Next to search more of the database.");
    if (items.length === 0 && isFiltered)
      return empty("indexes", "No matching keys", "A pattern must match the whole name. Try *word* for a part.");
    if (items.length === 0)
      return empty("keys", `No keys in database ${database}`, "Create one with New key, or choose another database.");
    items.forEach(({ name, type, ttlMs }) => rows.set(name,
      h("button", { type: "button", "aria-current": name === openName && "true", onclick: () => choose(name) },
        typeBadge(type), shown(name), h("span.small", ttlMs >= 0 && `TTL ${span(ttlMs / 1000)}`))));
    if (opensOnlyKey && openName === null && items.length === 1 && items[0].type !== null)
      open(items[0].name);
    return h("ul.key-list", [...rows.values()].map(row => h("li", row)));
  }

  function open(name) {
    rows.get(openName)?.removeAttribute("aria-current");
    rows.get(name)?.setAttribute("aria-current", "true");
    openName = name;
    const opened = database, isStillOpen = () => openName === name && database === opened;
    fill(detail, name === null
      ? empty("keys", "No key is open", "Choose a key to see and edit its value.")
      : keyView({ database, name }, other => isStillOpen() && replace(other), () => pages.reload()));
  }

  function choose(name) {
    open(name);
    detail.focus();
    // On a narrow screen the key is below the list.
    if (detail.offsetTop > list.offsetTop)
      detail.scrollIntoView();
  }

  /** This may happen after the user has moved on to the pattern, which must then keep the focus. */
  function replace(name) {
    if (document.activeElement.closest("[role=search]"))
      open(name);
    else
      choose(name);
    pages.reload();
  }

  async function create() {
    const name = await createKey(database);
    if (name !== null)
      replace(name);
  }

  function onsubmit(event) {
    event.preventDefault();
    search();
  }

  return {
    element: h("div.page",
      heading("Keys", "Search the whole cluster by pattern and type.", button("New key…", create, ".primary")),
      h("form.card.toolbar", { role: "search", onsubmit },
        h("label.field.grow", "Pattern", pattern), databases.element, types.element, h("button.button", "Search")),
      h("div.browser", list, detail)),
    onShown() {
      databases.menu.value = state.database;
      if (database === state.database)
        pages.reload();
      else
        search();
    },
  };
}
