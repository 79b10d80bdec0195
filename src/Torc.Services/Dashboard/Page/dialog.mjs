// The shared modal dialog. The browser traps the focus in it, closes it on Escape, and then restores the focus.

import { icon } from "./components.mjs";
import { h } from "./dom.mjs";

const dialog = document.getElementById("dialog");

export function close() {
  dialog.close();
}

/**
 * Shows a form, and resolves to its fields when it is submitted, or to null when it is dismissed. A submitted form
 * stays visible but disabled until the next ask() or close().
 * Without submitLabel, the dialog only displays its content.
 */
export function ask(title, content, submitLabel = null, style = ".primary",
  dismissLabel = submitLabel ? "Not now" : "Close") {
  const dismiss = h("button.button", { type: "button" }, dismissLabel);
  const form = h("form", h("h2", { id: "dialog-title" }, title), content,
    h("div.buttons", dismiss, submitLabel && h(`button.button${style}`, submitLabel)));
  dialog.replaceChildren(form);
  if (!dialog.open)
    dialog.showModal();
  (form.querySelector("[autofocus]") ?? dismiss).focus();
  dismiss.addEventListener("click", close);
  return new Promise(resolve => {
    // Ignore a late close event from the previous dialog.
    dialog.onclose = () => dialog.open || resolve(null);
    form.addEventListener("submit", event => {
      event.preventDefault();
      const fields = Object.fromEntries(new FormData(form));
      form.inert = true;
      resolve(fields);
    });
  });
}

export function problem(text) {
  return h("p.note.critical", { role: "alert" }, icon("critical"), text);
}
