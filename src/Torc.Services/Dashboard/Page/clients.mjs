// The client connections of all nodes, as one list.

import * as api from "./api.mjs";
import { empty, heading, nameOf, nodeErrors, nodeName, table } from "./components.mjs";
import { h } from "./dom.mjs";
import { bytes, count, duration, escapeInvisible, NONE, plural } from "./format.mjs";
import { confirm, NO_AUTOCORRECT } from "./forms.mjs";
import { may, state } from "./state.mjs";

const SHOWN_MAX = 200;
const SEARCHED = ["addr", "name", "user", "cmd", "lib-name"];

export const permission = "client|list";

export async function load() {
  const answers = await api.runOnAll("CLIENT", "LIST", "SKIPME", "yes");
  const clients = answers.flatMap(({ node, reply }) =>
    (reply ?? "").split("\n").filter(Boolean).map(line => ({ ...parse(line), node })));
  return { answers, clients };
}

/** A line of CLIENT LIST has name=value pairs, whose values contain no spaces. */
function parse(line) {
  return Object.fromEntries(line.split(" ").map(pair => pair.split(/=(.*)/s, 2)));
}

export function view({ answers, clients }) {
  const filter = state.clientFilter.trim().toLowerCase();
  const found = clients.filter(client => SEARCHED.some(field => client[field]?.toLowerCase().includes(filter)));
  const columns = ["Client", "Node", "User", "Last command", "#Database", "#Age", "#Idle", "#Memory", ""];
  return [
    heading("Clients", `${plural(clients.length, "connection")} on all nodes.`, h("label.field", "Filter", h("input", {
      type: "search", "data-input": "clientFilter", value: state.clientFilter, placeholder: "Address, name or user",
      ...NO_AUTOCORRECT,
    }))),
    nodeErrors(answers),
    h("section.card.wrapping", found.length === 0
      ? empty("clients", "No clients", filter ? "No connection matches the filter." : "No application is connected.")
      : table(columns, found.slice(0, SHOWN_MAX).map(row))),
    found.length > SHOWN_MAX && h("p.small.centered", `The first ${SHOWN_MAX} of ${count(found.length)} are shown.`),
  ];
}

function row(client) {
  const { node, id, addr, name, user, cmd } = client;
  const description = [name, `${client["lib-name"] ?? ""} ${client["lib-ver"] ?? ""}`.trim()].filter(Boolean);
  return [
    [h("span.strong", addr), h("span.small.below.key", escapeInvisible(description.join(" · ")))],
    nodeName(node), h("span.key", escapeInvisible(user)),
    cmd === "NULL" ? NONE : h("code", escapeInvisible(cmd).replace("|", " ").toUpperCase()),
    client.db, duration(Number(client.age)), duration(Number(client.idle)), bytes(Number(client["tot-mem"])),
    may("client|kill") && h("button.button.slim.risky", {
      "data-action": `disconnect ${node} ${id} ${addr}`, "aria-label": `Kill client ${addr}`,
    }, "Kill"),
  ];
}

/** The address is part of the filter because a node that has restarted gives the same IDs to other clients. */
export function disconnect(node, id, address) {
  const text = `${nameOf(Number(node))} will close the connection from ${address}. The client may reconnect.`;
  return confirm("Kill this client?", text, "Kill", async () => {
    if (await api.runOn(Number(node), "CLIENT", "KILL", "ID", id, "ADDR", address) === 0)
      throw new Error("The client has already disconnected.");
  });
}
