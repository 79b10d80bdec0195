// The one dialog. The browser keeps the focus in it, closes it on Escape, and gives the focus back.

import { h } from "./dom.mjs";
import { icon } from "./parts.mjs";

const dialog = document.getElementById("dialog");

export function close() {
  dialog.close();
}

/**
 * Shows a form until it is given up (null) or sent (its fields). A dialog that was sent stays, without effect, until the next question or close().
 * Without a label for sending it only tells.
 */
export function ask(title, content, send = null, style = ".primary", dismissLabel = send ? "Not now" : "Close") {
  const dismiss = h("button.button", { type: "button" }, dismissLabel);
  const form = h("form", h("h2", { id: "dialog-title" }, title), content, h("div.buttons", dismiss, send && h(`button.button${style}`, send)));
  dialog.replaceChildren(form);
  if (!dialog.open)
    dialog.showModal();
  (form.querySelector("[autofocus]") ?? dismiss).focus();
  dismiss.addEventListener("click", close);
  return new Promise(resolve => {
    // The event of an earlier closing may come when the dialog is open again.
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
