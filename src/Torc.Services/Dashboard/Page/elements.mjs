// The paged table of a collection's elements, with its dialogs for adding, editing and removing.

import { label, shown } from "./bytes.mjs";
import { ask } from "./dialog.mjs";
import { h } from "./dom.mjs";
import { confirm, submitFields } from "./forms.mjs";
import { pager } from "./pager.mjs";
import { button, table } from "./parts.mjs";
import { write, writeIf } from "./store.mjs";

const NAME_BYTES_MAX = 40;

/**
 * @param {import("./collections.mjs").Collection} collection
 * @param {import("./store.mjs").Key & {type: string}} key
 * @param {() => void} onChanged
 */
export function elementsView(collection, key, onChanged) {
  const { noun } = collection;
  const pages = pager((cursor, count) => collection.page(key, cursor, count), ({ items }) => items.length === 0
    ? h("p.small", "Nothing on this page.")
    : table([...collection.columns, ""], items.map(element => [...collection.cells(element), actions(element)])));

  function actions(element) {
    const name = `${noun} ${label(`${element[0]}`, NAME_BYTES_MAX)}`;
    return [
      collection.edit
        ? button(["Edit", name], () => afterwards(edit(element, name)), ".slim")
        : button(["View", name], () => view(element, name), ".slim"),
      button(["Remove", name], () => afterwards(remove(element)), ".slim.risky"),
    ];
  }

  /** Also reloads after a dialog was given up, because the reason may be that the element has changed. */
  async function afterwards(dialog) {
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

  function remove(element) {
    const text = [`The ${noun} `, shown(`${element[0]}`), " will be removed from ", shown(key.name), "."];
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

  pages.reload();
  const onAdd = () => afterwards(submitFields(`Add ${noun}`, collection.newFields(), "Add", add));
  return h("div.stack.elements", h("div", button(`Add ${noun}…`, onAdd)), pages.element);
}
