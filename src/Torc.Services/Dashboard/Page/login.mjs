import * as api from "./api.mjs";
import { ask, close, problem } from "./dialog.mjs";
import { h } from "./dom.mjs";
import { icon } from "./parts.mjs";
import { refreshVisitor } from "./state.mjs";

/** Asks for a name and a password until they fit; false when the visitor gives up. */
export async function logIn(reason = "Use the same user name and password as your Redis clients.") {
  let user = "default", wrong = null;
  while (true) {
    const fields = await ask("Log in", [
      h("p", reason),
      h("label.field", "User", h("input", { name: "user", value: user, autocomplete: "username", autocapitalize: "off", required: true })),
      h("label.field", "Password", h("input", { name: "password", type: "password", autocomplete: "current-password", autofocus: true })),
      !isSecureContext && h("p.note.warning", icon("warning"), "This page does not use TLS, so anyone on the network path can read the password."),
      wrong && problem(wrong),
    ], "Log in");
    if (!fields)
      return false;
    try {
      await api.logIn(user = fields.user, fields.password);
      await refreshVisitor();
      close();
      return true;
    } catch (error) {
      wrong = error.message;
    }
  }
}
