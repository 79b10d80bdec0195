// The editors of strings and JSON documents. Only a value that was loaded whole can be saved.

import { fromText, label, toText } from "./bytes.mjs";
import { button, icon, table } from "./components.mjs";
import { problem } from "./dialog.mjs";
import { fill, h } from "./dom.mjs";
import { bytes, count } from "./format.mjs";
import { bytesField, NO_AUTOCORRECT } from "./forms.mjs";
import { indented } from "./json.mjs";
import { pager, rangePage } from "./pager.mjs";
import { read, readAll, write, writeIf } from "./store.mjs";

const EDITED_BYTES_MAX = 256 * 1024, PAGE_BYTES = 32 * 1024, ROWS = 14;

/** A form around one field. If saving fails, the field keeps what the user has typed. */
function editor(field, save, onChanged) {
  const status = h("span.status", { role: "status" }), failure = h("div.stack");
  let isSaving = false;

  async function onsubmit(event) {
    event.preventDefault();
    if (isSaving)
      return;
    isSaving = true;
    fill(status);
    fill(failure);
    try {
      await save(field.read());
      fill(status, "Saved");
      onChanged();
    } catch (error) {
      fill(failure, problem(error.message));
    }
    isSaving = false;
  }

  return h("form.stack", { onsubmit, oninput: () => fill(status) },
    field.element, failure, h("div.buttons", status, h("button.button.primary", "Save")));
}

function notice(text) {
  return h("p.note.notice", icon("notice"), text);
}

export async function stringView({ database, name }, onChanged) {
  let loaded = await read(database, "GETRANGE", name, 0, EDITED_BYTES_MAX);
  if (loaded.length > EDITED_BYTES_MAX)
    return longStringView(database, name);
  return editor(bytesField("Value", loaded, { rows: ROWS }), async value => {
    if (await write(database, "SET", name, value, "IFEQ", loaded, "KEEPTTL") === null)
      throw new Error("Nothing was saved, because the value has changed since it was loaded. Reload it and try again.");
    loaded = value;
  }, onChanged);
}

function longStringView(database, name) {
  const pages = pager(async cursor => {
    const first = cursor ?? 0, found = await read(database, "GETRANGE", name, first, first + PAGE_BYTES);
    // A page ends before a UTF-8 character that would be split, so that text stays readable.
    const split = found.length > PAGE_BYTES ? /[\xc0-\xff][\x80-\xbf]{1,3}$/.exec(found.slice(-4))?.[0].length : 0;
    const part = found.slice(0, split ? -split : PAGE_BYTES);
    return { items: [{ first, part }], next: found.length > PAGE_BYTES ? first + part.length : null };
  }, ({ items: [{ first, part }] }) =>
    bytesField(`Bytes ${first} to ${first + part.length - 1}`, part, { rows: ROWS, readonly: true }).element);
  pages.reload();
  return [notice(`This value is read-only here, because it is larger than ${bytes(EDITED_BYTES_MAX)}.`), pages.element];
}

/** @returns {import("./forms.mjs").Field} */
export function jsonField(json = "{}") {
  const input = h("textarea", { rows: json === "{}" ? ROWS / 2 : ROWS, required: true, ...NO_AUTOCORRECT });
  input.value = indented(json);
  return { element: h("label.field.editor", h("span", "Document"), input), read: () => fromText(input.value) };
}

/** A large document is opened member by member, down to a part that is small enough to edit. */
export async function jsonView(key, onChanged) {
  const element = h("div.stack", { tabindex: -1 });

  async function open(steps) {
    const path = `$${steps.join("")}`, go = wanted => open(wanted).then(() => element.focus());
    const content = await partView(key, fromText(path), step => go([...steps, step]), onChanged)
      .catch(error => problem(error.message));
    const up = button("Up", () => go(steps.slice(0, -1)), ".slim");
    fill(element, steps.length > 0 && h("div.spread", h("code.key", path), up), content);
  }

  await open([]);
  return element;
}

async function partView(key, path, enter, onChanged) {
  const { database, name } = key;
  const [size] = await read(database, "JSON.DEBUG", "MEMORY", name, path);
  if (size === undefined)
    throw new Error("This part of the document no longer exists.");
  if (Number(size) > EDITED_BYTES_MAX)
    return membersView(key, path, enter);
  let loaded = await read(database, "JSON.GET", name, path);
  // The reply for a path is an array of its matches.
  return editor(jsonField(toText(loaded).slice(1, -1)), async json => {
    const get = ["JSON.GET", name, path];
    const [, stored] = await writeIf(key, {
      conditions: [[get, [loaded]]],
      commands: [["JSON.SET", name, path, json], get],
    });
    loaded = stored;
  }, onChanged);
}

async function membersView({ database, name }, path, enter) {
  const [length] = await read(database, "JSON.ARRLEN", name, path);
  const [members] = length === null ? await read(database, "JSON.OBJKEYS", name, path) : [null];
  if (length === null && members === null)
    return notice(`This string is larger than ${bytes(EDITED_BYTES_MAX)}. Use JSON.GET to read it.`);
  const total = members?.length ?? Number(length);
  const stepAt = index => `[${members ? JSON.stringify(toText(members[index])) : index}]`;

  async function range(first, last) {
    const steps = Array.from({ length: Math.min(last + 1, total) - first }, (_, index) => stepAt(first + index));
    const sizes = await readAll(database, steps.map(step => ["JSON.DEBUG", "MEMORY", name, path + fromText(step)]));
    return steps.map((step, index) => ({ step, size: sizes[index][0] }));
  }

  const pages = pager((cursor, size) => rangePage(range, cursor, size), ({ items }) =>
    table(["Path", "Size", ""], items.map(([, { step, size }]) => [
      h("code.key", label(fromText(step))), bytes(size && Number(size)),
      button(["Open", step], () => enter(step), ".slim"),
    ])));
  await pages.reload();
  const text = `This value is too large to edit at once. Open one of its ${count(total)} parts.`;
  return [notice(text), h("div.elements", pages.element)];
}
