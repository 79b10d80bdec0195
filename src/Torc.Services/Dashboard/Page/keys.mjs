// The key browser: a search on one side, and the open key on the other. Both are recorded in the URL, so that reloads,
// links and the Back button work.

import { readAddress, writeAddress } from "./address.mjs";
import { escaped, fromText, unescaped } from "./bytes.mjs";
import { button, empty, heading } from "./components.mjs";
import { fill, h } from "./dom.mjs";
import { databaseField, menuField, NO_AUTOCORRECT } from "./forms.mjs";
import { KeySearch } from "./key-search.mjs";
import { createKey, keyView } from "./key.mjs";
import { isExactName } from "./scan.mjs";
import { state } from "./state.mjs";
import { read } from "./store.mjs";
import { TYPES } from "./types.mjs";

const TYPE_OPTIONS = [["", "All types"], ...[...TYPES].map(([name, { title }]) => [name, title])];

/** Selects a menu's option, or its first option if the value is unknown. */
function select({ menu }, value) {
  menu.value = value;
  menu.selectedIndex = Math.max(menu.selectedIndex, 0);
}

class KeyBrowser {
  #pattern = h("input.code", { type: "search", placeholder: "user:42 or user:*", ...NO_AUTOCORRECT });
  #databases = databaseField(() => this.#startSearch());
  #types = menuField("Type", TYPE_OPTIONS, () => this.#startSearch());
  #views = menuField("View", [["", "List"], ["tree", "Tree"]], () => this.#updateListAndAddress());
  #results = h("section.card", { "aria-label": "Keys" });
  #detail = h("section.card.stack.detail", { "aria-label": "Key", tabindex: -1 });
  #search = null;
  #searchedText = "";
  #openName = null;

  element = h("div.page",
    heading("Keys", "Open a key by name, or search the whole cluster by pattern and type.",
      button("New key…", () => this.#create(), ".primary")),
    h("form.card.toolbar", { role: "search", onsubmit: event => this.#onSubmit(event) },
      h("label.field.grow", "Name or pattern", this.#pattern),
      this.#databases.element, this.#types.element, this.#views.element, h("button.button", "Search")),
    h("div.browser", this.#results, this.#detail));

  /** Applies the URL's parameters. The link in the navigation bar has none, and keeps the search and the open key. */
  onShown = () => {
    const { parameters } = readAddress();
    if (parameters.size === 0) {
      select(this.#databases, state.database);
      this.#startSearch();
      return;
    }
    select(this.#databases, parameters.get("db"));
    select(this.#types, parameters.get("type"));
    select(this.#views, parameters.get("view"));
    this.#pattern.value = parameters.get("match") ?? "";
    state.database = Number(this.#databases.menu.value);
    // Going back to an earlier key of the same search keeps the results and the expanded folders.
    const query = this.#search?.query;
    const isSameSearch = query?.database === state.database && query.type === this.#types.menu.value
      && this.#searchedText === this.#pattern.value;
    if (isSameSearch)
      this.#updateListAndAddress();
    else
      this.#startSearch();
    const name = parameters.has("key") ? unescaped(fromText(parameters.get("key")), letter => `\\${letter}`) : null;
    if (name !== this.#openName)
      this.#open(name);
  };

  async #onSubmit(event) {
    event.preventDefault();
    this.#startSearch();
    const search = this.#search, { database, pattern } = search.query, openName = this.#openName;
    if (isExactName(pattern)) {
      this.#open(pattern, true);
    } else if (/[?[\\]/.test(pattern)) {
      // A name such as cart[7] or /page?id=1 only looks like a pattern.
      const type = await read(database, "TYPE", pattern).catch(() => "none");
      if (type !== "none" && search === this.#search && openName === this.#openName)
        this.#open(pattern, true);
    }
  }

  async #startSearch(text = this.#pattern.value) {
    const isNewDatabase = this.#search?.query.database !== state.database;
    const query = { database: state.database, pattern: fromText(text), type: this.#types.menu.value };
    const search = new KeySearch(query, name => this.#choose(name), () => {
      this.#open(null);
      this.#startSearch(text);
    });
    this.#search = search;
    this.#searchedText = text;
    fill(this.#results, search.element);
    if (isNewDatabase)
      this.#open(null);
    else
      this.#updateListAndAddress();
    await search.start();
    if (isNewDatabase && search === this.#search && this.#openName === null && search.names.length === 1)
      this.#open(search.names[0]);
  }

  #updateListAndAddress(addsHistoryEntry = false) {
    const { list, query } = this.#search, openName = this.#openName, view = this.#views.menu.value;
    list.update({ isTree: view === "tree", openName });
    writeAddress("keys", {
      db: query.database,
      match: this.#searchedText || null,
      type: query.type || null,
      view: view || null,
      key: openName === null ? null : escaped(openName),
    }, addsHistoryEntry);
  }

  #open(name, addsHistoryEntry = false) {
    const { database } = this.#search.query;
    const isStillOpen = () => this.#openName === name && this.#search.query.database === database;
    const onReplaced = newName => isStillOpen() && this.#replaceOpenKey(newName);
    this.#openName = name;
    this.#updateListAndAddress(addsHistoryEntry);
    fill(this.#detail, name === null
      ? empty("keys", "No key is open", "Choose a key to see and edit its value.")
      : keyView({ database, name }, onReplaced, () => this.#search.list.reloadDetails([name])));
  }

  #choose(name) {
    this.#open(name, true);
    this.#detail.focus();
    // On a narrow screen the key is below the list.
    if (this.#detail.offsetTop > this.#results.offsetTop)
      this.#detail.scrollIntoView();
  }

  /** Opens a key that was just created or renamed. Null means that the open key was deleted. */
  #replaceOpenKey(name) {
    if (name === null)
      this.#search.remove(this.#openName);
    else
      this.#startSearch(this.#searchedText);
    // Do not take the focus from a user who is already typing the next search.
    if (document.activeElement.closest("[role=search]"))
      this.#open(name);
    else
      this.#choose(name);
  }

  async #create() {
    const name = await createKey(this.#search.query.database);
    if (name !== null)
      this.#replaceOpenKey(name);
  }
}

export function mount() {
  return new KeyBrowser();
}
