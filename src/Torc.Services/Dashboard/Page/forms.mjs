// Form fields, and the dialogs that are made of them.

import { fromText, NOTATIONS } from "./bytes.mjs";
import { ask, close, problem } from "./dialog.mjs";
import { fill, h } from "./dom.mjs";
import { state } from "./state.mjs";

/** @typedef {{element: HTMLElement, read: () => import("./bytes.mjs").Bytes}} Field read() throws on invalid input. */

export const VERBATIM = { autocomplete: "off", autocapitalize: "off", spellcheck: "false" };
const DATABASES = 16, TTL_SECONDS_MAX = 1e12;

let fieldsMade = 0;

/**
 * Edits bytes as text, with escape sequences or in hex. It starts with text unless that would alter the bytes.
 * @returns {Field}
 */
export function bytesField(name, bytes = "", { rows = 1, readonly = false } = {}) {
  const id = `field-${fieldsMade++}`, isMultiline = rows > 1;
  const input = h(isMultiline ? "textarea" : "input.code", { id, rows: isMultiline && rows, readonly, ...VERBATIM });
  const menu = h("select", { "aria-label": `Notation of ${name}`, onchange: convert },
    Object.keys(NOTATIONS).map(notation => h("option", notation)));
  const note = h("p.note.warning", { role: "alert" });
  let notation = NOTATIONS.Text.write(bytes, isMultiline) === null ? "Escaped" : "Text";
  const read = () => NOTATIONS[notation].read(input.value);
  menu.value = notation;
  input.value = NOTATIONS[notation].write(bytes, isMultiline);

  function convert() {
    try {
      const text = NOTATIONS[menu.value].write(read(), isMultiline);
      if (text === null)
        throw new Error("These bytes are not plain text. Use Escaped or Hex, which keep every byte.");
      input.value = text;
      notation = menu.value;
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
  const input = h("input.code", { value, ...VERBATIM, ...attributes });
  return { element: h("label.field", name, input), read: () => fromText(input.value.trim()) };
}

export function ttlField(seconds = "") {
  const limits = { inputmode: "numeric", pattern: "[1-9][0-9]*", maxlength: Math.log10(TTL_SECONDS_MAX) };
  const hints = { placeholder: "No expiry", title: "A whole number of seconds, at least 1" };
  return textField("TTL in seconds", seconds, { ...limits, ...hints });
}

/** @param {[value: string, title: string][]} options */
export function menuField(name, options, onchange) {
  const id = `field-${fieldsMade++}`;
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
 * Shows a dialog until action() succeeds (true) or the user gives up (false). An error is shown in the dialog, and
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
