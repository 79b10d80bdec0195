// The paged table of a collection's elements, with its dialogs for adding, editing and removing.

import { bytesLabel, fromText, label } from "./bytes.mjs";
import { button, table } from "./components.mjs";
import { ask, problem } from "./dialog.mjs";
import { fill, h } from "./dom.mjs";
import { count } from "./format.mjs";
import { confirm, NO_AUTOCORRECT, submitFields } from "./forms.mjs";
import { pager } from "./pager.mjs";
import { write, writeIf } from "./store.mjs";

const NAME_BYTES_MAX = 40;

/** A pager for the elements that match a pattern. A long scan shows its progress, and can be stopped. */
function elementPages(collection, key, pattern, row) {
  let isStopped = false;
  const status = h("span.small");
  const progress = h("div.spread", { hidden: true }, status, button("Stop", () => (isStopped = true), ".slim"));

  function onProgress(examined) {
    progress.hidden = false;
    fill(status, `Searched about ${count(examined)} ${collection.noun}s…`);
    return !isStopped && progress.isConnected;
  }

  function load(cursor, size) {
    isStopped = false;
    return collection.page(key, cursor, size, { pattern, onProgress }).finally(() => (progress.hidden = true));
  }

  function view({ items, next, isFirst }) {
    if (items.length > 0)
      return table([...collection.columns, ""], items.map(row));
    if (next !== null)
      return h("p.small", "The search was stopped. Choose Next to continue it.");
    if (pattern === "")
      return h("p.small", "Nothing on this page.");
    return h("p.small", isFirst ? "No matches. Try *word* to match a part of a name." : "No more matches.");
  }

  const { element, reload } = pager(load, view);
  return { element: [progress, element], reload };
}

function searchForm(noun, onSearch) {
  const input = h("input.code", {
    type: "search", "aria-label": `Find ${noun}s`, placeholder: "Name or pattern", ...NO_AUTOCORRECT,
  });
  const onsubmit = event => {
    event.preventDefault();
    onSearch(fromText(input.value));
  };
  return h("form.find", { onsubmit }, input, h("button.button", "Find"));
}

/**
 * @param {import("./collections.mjs").Collection} collection
 * @param {import("./store.mjs").Key & {type: string}} key
 * @param {() => void} onChanged
 */
export function elementsView(collection, key, onChanged) {
  const { noun } = collection;
  const results = h("div.stack");
  let pages = null;

  function search(pattern) {
    pages = elementPages(collection, key, pattern, element => [...collection.cells(element), actions(element)]);
    fill(results, pages.element);
    pages.reload();
  }

  function actions(element) {
    const name = `${noun} ${label(`${element[0]}`, NAME_BYTES_MAX)}`;
    return [
      collection.edit
        ? button(["Edit", name], () => reloadAfter(edit(element, name)), ".slim")
        : button(["View", name], () => view(element, name), ".slim"),
      collection.editTtl && button(["TTL", `of ${name}`], () => reloadAfter(editTtl(element, name)), ".slim"),
      button(["Remove", name], () => reloadAfter(remove(element)), ".slim.risky"),
    ];
  }

  /** Reloads even if the dialog was dismissed, because saving may have failed on a concurrent change. */
  async function reloadAfter(dialog) {
    await dialog;
    await pages.reload();
    onChanged();
  }

  function change(element, commands) {
    return collection.unchanged
      ? writeIf(key, { conditions: [collection.unchanged(key.name, element)], commands })
      : write(key.database, ...commands[0]);
  }

  function view(element, name) {
    return ask(`View ${name}`, collection.fields(element).map(field => field.element));
  }

  function edit(element, name) {
    return submitFields(`Edit ${name}`, collection.fields(element), "Save",
      (...values) => change(element, collection.edit(key.name, element, ...values)));
  }

  function editTtl(element, name) {
    const title = `Set the TTL of ${name}`;
    return collection.editTtl(key, element, title).catch(error => ask(title, problem(error.message)));
  }

  function remove(element) {
    const text = [`The ${noun} `, bytesLabel(`${element[0]}`), " will be removed from ", bytesLabel(key.name), "."];
    return confirm(`Remove this ${noun}?`, text, "Remove", () => change(element, collection.remove(key.name, element)));
  }

  /** Never re-creates a key that has expired since it was loaded, because the new key would have no TTL. */
  async function add(...values) {
    const gone = "the key no longer exists";
    if (collection.append) {
      if ([null, "0"].includes(await write(key.database, ...collection.append(key.name, ...values))))
        throw new Error(`Nothing was added, because ${gone}.`);
      return;
    }
    const absent = collection.absent?.(key.name, ...values);
    await writeIf(key, {
      conditions: [[["TYPE", key.name], [key.type]], ...(absent ? [absent] : [])],
      commands: [collection.add(key.name, ...values)],
      conflict: `Nothing was added, because ${absent ? `this ${noun} already exists, or ` : ""}${gone}.`,
    });
  }

  search("");
  const onAdd = () => reloadAfter(submitFields(`Add ${noun}`, collection.newFields(), "Add", add));
  return h("div.stack.elements",
    h("div.spread", button(`Add ${noun}…`, onAdd), collection.isSearchable && searchForm(noun, search)), results);
}
