// A stream in the key browser: its entries, and its consumer groups with their consumers and pending entries.

import { bytesLabel, label } from "./bytes.mjs";
import { stream } from "./collections.mjs";
import { button, table } from "./components.mjs";
import { fill, h } from "./dom.mjs";
import { elementsView } from "./elements.mjs";
import { count, duration, NONE } from "./format.mjs";
import { bytesField, confirm, submitFields, textField } from "./forms.mjs";
import { pager, rangePage } from "./pager.mjs";
import { read, write } from "./store.mjs";

export function streamView(key, onChanged) {
  const body = h("div.stack", { tabindex: -1 });
  const navigate = content => {
    fill(body, content);
    body.focus({ preventScroll: true });
  };
  const tabs = Object.entries({
    "Entries": () => elementsView(stream, key, onChanged),
    "Consumer groups": () => groupsView(key, group => navigate(groupView(key, group))),
  }).map(([title, view]) => button(title, event => {
    tabs.forEach(tab => tab.setAttribute("aria-pressed", tab === event.currentTarget));
    fill(body, view());
  }, ".slim"));
  tabs[0].click();
  return [h("div.choices", tabs), body];
}

/** Pages through an XINFO reply in the browser, because the command has no cursor. */
function infoTable(database, command, columns, row, emptyText) {
  const range = async (first, last) => (await read(database, "XINFO", ...command)).slice(first, last + 1);
  const pages = pager((cursor, size) => rangePage(range, cursor, size), ({ items }) =>
    items.length === 0 ? h("p.small", emptyText) : table(columns, items.map(([, info]) => row(info))));
  pages.reload();
  return pages;
}

function groupsView({ database, name }, openGroup) {
  const columns = ["Group", "#Consumers", "#Pending", "#Lag", "Last delivered", ""];
  const groups = infoTable(database, ["GROUPS", name], columns, row, "This stream has no consumer groups.");

  function row(info) {
    const group = info.get("name"), title = `group ${label(group)}`;
    // The lag is null if deleted entries make it impossible to compute.
    const counts = ["consumers", "pending", "lag"].map(field => info.get(field))
      .map(value => value === null ? NONE : count(Number(value)));
    return [bytesLabel(group), ...counts, h("code.key", info.get("last-delivered-id")), [
      button(["Open", title], () => openGroup(group), ".slim"),
      button(["Remove", title], () => remove(group), ".slim.risky"),
    ]];
  }

  async function add() {
    const fields = [bytesField("Name"), textField("Start after ID (0 for all entries, $ for new entries)", "$")];
    await submitFields("Add group", fields, "Add", (group, id) => write(database, "XGROUP", "CREATE", name, group, id));
    await groups.reload();
  }

  async function remove(group) {
    const text = ["The group ", bytesLabel(group), " and its consumers will be removed. The stream keeps its entries."];
    await confirm("Remove this group?", text, "Remove", () => write(database, "XGROUP", "DESTROY", name, group));
    await groups.reload();
  }

  return [h("div", button("Add group…", add)), h("div.wrapping", groups.element)];
}

function groupView({ database, name }, group) {
  const consumers = infoTable(database, ["CONSUMERS", name, group], ["Consumer", "#Pending", "#Idle"],
    info => [bytesLabel(info.get("name")), count(Number(info.get("pending"))), duration(info.get("idle") / 1000)],
    "This group has no consumers.");
  const pending = pager(async (cursor, size) => {
    const found = await read(database, "XPENDING", name, group, cursor ?? "-", "+", size + 1);
    return { items: found.slice(0, size), next: found[size]?.[0] ?? null };
  }, ({ items }) => items.length === 0
    ? h("p.small", "No entries are pending.")
    : table(["ID", "Consumer", "#Idle", "#Deliveries", ""], items.map(([id, consumer, idleMs, deliveries]) => [
      h("code.key", id), bytesLabel(consumer), duration(idleMs / 1000), deliveries,
      button(["Acknowledge", id], () => acknowledge(id), ".slim"),
    ])));

  async function acknowledge(id) {
    const text = [`The entry ${id} will count as processed by the group `, bytesLabel(group), "."];
    await confirm("Acknowledge this entry?", text, "Acknowledge", () => write(database, "XACK", name, group, id));
    await Promise.all([consumers.reload(), pending.reload()]);
  }

  pending.reload();
  return h("div.stack.wrapping",
    h("h3", "Consumers of ", bytesLabel(group)), consumers.element, h("h3", "Pending entries"), pending.element);
}
