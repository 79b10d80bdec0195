import * as api from "./api.mjs";
import { icon } from "./components.mjs";
import { ask, close, problem } from "./dialog.mjs";
import { h } from "./dom.mjs";
import { refreshAccount } from "./state.mjs";

/** Prompts for a user name and password until the login succeeds. Returns false if the user cancels. */
export async function logIn(reason = "Use the same user name and password as your Redis clients.") {
  let user = "default", errorMessage = null;
  while (true) {
    const fields = await ask("Log in", [
      h("p", reason),
      h("label.field", "User",
        h("input", { name: "user", value: user, autocomplete: "username", autocapitalize: "off", required: true })),
      h("label.field", "Password",
        h("input", { name: "password", type: "password", autocomplete: "current-password", autofocus: true })),
      !isSecureContext
        && h("p.note.warning", icon("warning"),
          "This page does not use TLS, so anyone on the network path can read the password."),
      errorMessage && problem(errorMessage),
    ], "Log in");
    if (!fields)
      return false;
    try {
      await api.logIn(user = fields.user, fields.password);
      await refreshAccount();
      close();
      return true;
    } catch (error) {
      errorMessage = error.message;
    }
  }
}
