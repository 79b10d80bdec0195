// Shows key names as a sorted list, or as a tree of their colon-separated prefixes. Types and TTLs cost two commands
// per key, so they are loaded only for the rows that are shown.

import { bytesLabel } from "./bytes.mjs";
import { icon } from "./components.mjs";
import { problem } from "./dialog.mjs";
import { h, render } from "./dom.mjs";
import { count, duration, plural } from "./format.mjs";
import { readAll } from "./store.mjs";
import { typeBadge } from "./types.mjs";

/** Each level of the tree starts with this many rows, and "Show more" adds as many again. */
const ROWS_PER_STEP = 50;

/** Maps each name to {type, ttlMs}. The type is null if the user may not read the key. */
async function loadDetails(database, names) {
  const types = await readAll(database, names.map(name => ["TYPE", name]));
  const failure = types.find(type => type instanceof Error && !type.message.startsWith("NOPERM"));
  if (failure)
    throw failure;
  const details = new Map(names.map((name, index) =>
    [name, { type: types[index] instanceof Error ? null : types[index] }]));
  const readable = names.filter(name => details.get(name).type !== null);
  const ttls = await readAll(database, readable.map(name => ["PTTL", name]));
  readable.forEach((name, index) => Object.assign(details.get(name), { ttlMs: Number(ttls[index]) }));
  return details;
}

/** The children of a prefix in the tree: first its folders as {prefix, names}, and then its keys as {name}. */
function childrenOf(prefix, names) {
  const groups = Map.groupBy(names, name => name.slice(0, name.indexOf(":", prefix.length) + 1));
  const isFolder = ([groupPrefix, members]) => groupPrefix !== "" && members.length > 1;
  return [
    ...[...groups].filter(isFolder).map(([groupPrefix, members]) => ({ prefix: groupPrefix, names: members })),
    ...[...groups].filter(group => !isFolder(group)).flatMap(([, members]) => members).sort().map(name => ({ name })),
  ];
}

export class KeyList {
  element = h("div.key-list", { onclick: event => this.#actions[event.target.closest("button")?.value]?.() });
  #database;
  #onChoose;
  #view = { names: [], isTree: false, openName: null };
  #expandedPrefixes = new Set();
  #rowLimits = new Map();
  /** The type and TTL by key name, or null while they are loading. */
  #details = new Map();
  #error = null;
  /** The click handler of each row, indexed by its button's value. Redrawing reuses the buttons to keep the focus. */
  #actions = [];

  constructor(database, onChoose) {
    this.#database = database;
    this.#onChoose = onChoose;
  }

  /** Redraws the list after changing any of names (which must be sorted), isTree and openName. */
  update(changes = {}) {
    Object.assign(this.#view, changes);
    const unloaded = [];
    this.#actions = [];
    render(this.element, this.#error && problem(this.#error.message), this.#level("", this.#view.names, unloaded));
    if (unloaded.length > 0)
      this.reloadDetails(unloaded);
  }

  async reloadDetails(names) {
    names.forEach(name => this.#details.set(name, null));
    try {
      (await loadDetails(this.#database, names)).forEach((details, name) => this.#details.set(name, details));
    } catch (error) {
      this.#error = error;
    }
    this.update();
  }

  /** Renders the rows below a prefix, and adds the keys that still need their details to unloaded. */
  #level(prefix, names, unloaded) {
    const children = this.#view.isTree ? childrenOf(prefix, names) : names.map(name => ({ name }));
    const limit = this.#rowLimits.get(prefix) ?? ROWS_PER_STEP;
    const showMore = () => {
      this.#rowLimits.set(prefix, limit + ROWS_PER_STEP);
      this.update();
    };
    return h("ul",
      children.slice(0, limit)
        .map(child => h("li", child.names ? this.#folder(child, unloaded) : this.#key(child.name, unloaded))),
      children.length > limit
        && h("li", this.#row(showMore, { class: "more" }, `Show more (${count(children.length - limit)} left)`)));
  }

  #folder({ prefix, names }, unloaded) {
    const isExpanded = this.#expandedPrefixes.has(prefix);
    const toggle = () => {
      this.#expandedPrefixes[isExpanded ? "delete" : "add"](prefix);
      this.update();
    };
    return [
      this.#row(toggle, { "aria-expanded": `${isExpanded}` },
        icon("chevron"), bytesLabel(prefix), h("span.small", plural(names.length, "key"))),
      isExpanded && this.#level(prefix, names, unloaded),
    ];
  }

  #key(name, unloaded) {
    const details = this.#details.get(name);
    if (details === undefined)
      unloaded.push(name);
    return this.#row(() => this.#onChoose(name), { "aria-current": name === this.#view.openName && "true" },
      details ? typeBadge(details.type) : h("span"), bytesLabel(name),
      h("span.small", details?.ttlMs >= 0 && `TTL ${duration(details.ttlMs / 1000)}`));
  }

  #row(action, attributes, ...content) {
    return h("button", { type: "button", value: this.#actions.push(action) - 1, ...attributes }, content);
  }
}
