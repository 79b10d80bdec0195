// Form fields, and the dialogs that are made of them.

import { defaultNotation, fromText, NOTATIONS } from "./bytes.mjs";
import { ask, close, problem } from "./dialog.mjs";
import { fill, h } from "./dom.mjs";
import { isJson } from "./json.mjs";
import { state } from "./state.mjs";

/** @typedef {{element: HTMLElement, read: () => import("./bytes.mjs").Bytes}} Field read() throws on invalid input. */

export const NO_AUTOCORRECT = { autocomplete: "off", autocapitalize: "off", spellcheck: "false" };
const DATABASES = 16, TTL_SECONDS_MAX = 1e12;

let nextFieldId = 0;

/**
 * Edits bytes as text, as formatted JSON, with escape sequences or in hex.
 * @returns {Field}
 */
export function bytesField(name, bytes = "", { rows = 1, readonly = false } = {}) {
  const id = `field-${nextFieldId++}`, isMultiline = rows > 1;
  const input = h(isMultiline ? "textarea" : "input.code",
    { id, rows: isMultiline && rows, readonly, ...NO_AUTOCORRECT });
  const menu = h("select", { "aria-label": `Notation of ${name}`, onchange: convert },
    Object.keys(NOTATIONS).filter(option => isMultiline || option !== "JSON").map(option => h("option", option)));
  const note = h("p.note.warning", { role: "alert" });
  // The bytes and text at the last change of notation. Viewing JSON without editing it must keep its whitespace.
  let notation = defaultNotation(bytes, isMultiline), unedited = null;
  const read = () => input.value === unedited.text ? unedited.bytes : NOTATIONS[notation].read(input.value);
  menu.value = notation;
  display(bytes);

  function display(value) {
    const text = NOTATIONS[menu.value].write(value, isMultiline);
    if (text === null && menu.value === "JSON")
      throw new Error("This value is not valid JSON.");
    if (text === null)
      throw new Error("These bytes are not plain text. Use Escaped or Hex, which keep every byte.");
    input.value = text;
    notation = menu.value;
    unedited = { bytes: value, text };
  }

  function convert() {
    try {
      display(notation === "JSON" && !isJson(input.value) ? fromText(input.value) : read());
      fill(note);
    } catch (error) {
      menu.value = notation;
      fill(note, error.message);
    }
  }

  return { element: h("div.bytes", h("label", { for: id }, name), menu, input, note), read };
}

/** For numbers and IDs. They are sent as typed, because a JavaScript number would round them. @returns {Field} */
export function textField(name, value = "", attributes = { required: true }) {
  const input = h("input.code", { value, ...NO_AUTOCORRECT, ...attributes });
  return { element: h("label.field", name, input), read: () => fromText(input.value.trim()) };
}

/** Edits a TTL in seconds. A negative TTL means no expiry, and leaves the field empty. */
export function ttlField(ttlMs = -1) {
  const seconds = ttlMs < 0 ? "" : `${Math.ceil(ttlMs / 1000)}`;
  const limits = { inputmode: "numeric", pattern: "[1-9][0-9]*", maxlength: Math.log10(TTL_SECONDS_MAX) };
  const hints = { placeholder: "No expiry", title: "A whole number of seconds, at least 1" };
  return textField("TTL in seconds", seconds, { ...limits, ...hints });
}

/** @param {[value: string, title: string][]} options */
export function menuField(name, options, onchange) {
  const id = `field-${nextFieldId++}`;
  const menu = h("select", { id, onchange }, options.map(([value, title]) => h("option", { value }, title)));
  return { element: h("div.field", h("label", { for: id }, name), menu), menu };
}

/** Chooses state.database, which the key browser and the console share. */
export function databaseField(onchange = () => {}) {
  return menuField("Database", Array.from({ length: DATABASES }, (_, index) => [index, `${index}`]), event => {
    state.database = Number(event.target.value);
    onchange();
  });
}

/**
 * Shows a dialog until action() succeeds (true) or the user cancels (false). An error is shown in the dialog, and
 * the fields keep what the user has typed.
 */
export async function submit(title, content, verb, action, style = ".primary") {
  let failure = null;
  content.map(part => part.querySelector("input, textarea")).find(Boolean)?.setAttribute("autofocus", "");
  while (await ask(title, [content, failure && problem(failure)], verb, style)) {
    try {
      await action();
      close();
      return true;
    } catch (error) {
      failure = error.message;
    }
  }
  return false;
}

/** submit() for a list of fields, whose values action() receives. */
export function submitFields(title, fields, verb, action) {
  return submit(title, fields.map(field => field.element), verb, () => action(...fields.map(field => field.read())));
}

/** Asks before a destructive action. The focus starts on the button that declines. */
export function confirm(title, text, verb, action) {
  return submit(title, [h("p", text)], verb, action, ".danger");
}
