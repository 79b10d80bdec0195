// UI components that several pages share.

import { h } from "./dom.mjs";
import { healthOf, state } from "./state.mjs";

const ICONS = {
  well: "M5 12.5l4.5 4.5L19 7.5",
  notice: "M12 11v6M12 7v.01M12 2a10 10 0 1 0 0 20 10 10 0 0 0 0-20",
  warning: "M12 10v4M12 17.5v.01M12 3l10 18H2z",
  critical: "M9 9l6 6M15 9l-6 6M8 2h8l6 6v8l-6 6H8l-6-6V8z",
  overview: "M2 12h5l3-8 4 16 3-8h5",
  keys: "M11 13l9-9M17 7l3 3M7.5 12a4.5 4.5 0 1 0 0 9 4.5 4.5 0 0 0 0-9",
  console: "M4 6l6 6-6 6M13 18h7",
  indexes: "M16 16l5 5M10.5 3a7.5 7.5 0 1 0 0 15 7.5 7.5 0 0 0 0-15",
  feeds: "M5 11a8 8 0 0 1 8 8M5 4a15 15 0 0 1 15 15M5.5 18.5v.01",
  clients: "M4 21a8 7 0 0 1 16 0M12 3a4 4 0 1 0 0 8 4 4 0 0 0 0-8",
  nodes: "M3 4h18v7H3zM3 14h18v7H3zM7 7.5v.01M7 17.5v.01",
  placement: "M4 4h6v6H4zM14 4h6v6h-6zM4 14h6v6H4zM14 14h6v6h-6z",
  hot: "M12 2c1 5 7 7 7 13a7 7 0 0 1-14 0c0-2 1-4 3-6 0 2 1 3 2 3 1-3 0-6 2-10",
  slow: "M12 7v5l3 3M12 2a10 10 0 1 0 0 20 10 10 0 0 0 0-20",
  changes: "M4 8h15M15 4l4 4-4 4M20 16H5M9 12l-4 4 4 4",
  theme: "M20 14.5A8.5 8.5 0 1 1 9.5 4 7 7 0 0 0 20 14.5z",
  chevron: "M9 6l6 6-6 6",
  lock: "M5 11h14v10H5zM8 11V7a4 4 0 0 1 8 0v4",
};

export function icon(name) {
  return h("svg.icon", { viewBox: "0 0 24 24", "aria-hidden": "true" }, h("path", { d: ICONS[name] }));
}

export function heading(title, text, ...tools) {
  return h("div.heading", h("div", h("h1", title), h("p", text)), tools);
}

export function card(title, ...content) {
  return h("section.card", h("h2", title), content);
}

export function empty(name, title, ...text) {
  return h("div.empty", icon(name), h("p.strong", title), h("p", text));
}

export function badge(node) {
  const { word, severity } = healthOf(node);
  return h(`span.badge.${severity}`, word);
}

/** The class that gives a node its color in charts. */
export function colorOf(id) {
  return `color${Math.max(id, 0) % 8}`;
}

export function nameOf(id) {
  return id < 0 ? "New node" : `Node ${id}`;
}

export function nodeName(id) {
  return h("span.node-name", h(`span.swatch.${colorOf(id)}`), nameOf(id));
}

/** A value with a bar below it, filled to the given fraction. */
export function gauge(text, fraction) {
  return h("span.gauge", text,
    Number.isFinite(fraction) && h("progress", { value: Math.min(fraction, 1), "aria-hidden": "true" }));
}

/** A button with a click listener. The label may be [visible text, extra text for screen readers]. */
export function button(label, onclick, style = "") {
  const [text, screenReaderText] = [label].flat();
  return h(`button.button${style}`,
    { type: "button", onclick, "aria-label": screenReaderText && `${text} ${screenReaderText}` }, text);
}

export function fact(name, ...value) {
  return h("div", h("dt", name), h("dd", value));
}

/** A button that opens the plan of a cluster change. The words are torc's arguments, such as ["leave", 2]. */
export function changeButton(label, words, style = "") {
  return h(`button.button${style}`, { "data-action": `change ${words.join(" ")}` }, label);
}

/** A # before a column's name marks it as numeric. On a narrow screen, each row becomes a block of labeled cells. */
export function table(columns, rows) {
  const names = columns.map(column => column.replace("#", ""));
  const cell = (name, index) => columns[index].startsWith("#") ? `${name}.numeric` : name;
  return h("div.table", h("table",
    h("thead", h("tr",
      names.map((name, index) => h(cell("th", index), { scope: "col" }, name || h("span.visually-hidden", "Action"))))),
    h("tbody", rows.map(row =>
      h("tr", row.map((content, index) => h(cell("td", index), { "data-name": names[index] }, content)))))));
}

/** The placeholder for content that the user has no permission to see. */
export function accessDenied(reason) {
  return h("section.card", empty("lock", "Permission required", reason),
    h("p.centered", h("button.button.primary", { "data-action": "login" }, "Log in")));
}

export function permissionMessage(command) {
  const name = command.replace("|", " ").toUpperCase();
  return state.accessError
    ?? (state.account ? `The user ${state.account.user} may not run ${name}.`
      : `Log in as a user who may run ${name}.`);
}

/** A warning for each node that returned an error to runOnAll(). */
export function nodeErrors(answers) {
  return answers.filter(answer => answer.error)
    .map(answer => h("p.note.warning", icon("warning"), `${nameOf(answer.node)}: ${answer.error}`));
}
