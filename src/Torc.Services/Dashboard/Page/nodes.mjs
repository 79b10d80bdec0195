// Load and latency of each node.

import { chart } from "./charts.mjs";
import { h } from "./dom.mjs";
import { bytes, count, micros, NONE, percent, span } from "./format.mjs";
import { badge, card, changeButton, colourOf, gauge, heading, nodeName, table } from "./parts.mjs";
import { HISTORY_MS, memberOf, RECENT_MS, state } from "./state.mjs";

const RANGES = new Map([[RECENT_MS, "5 minutes"], [HISTORY_MS, "1 hour"]]);

export function view() {
  const { nodes } = state.cluster;
  const points = (node, figure) =>
    state.history.get(node.id).map(point => [point.atMs, figure(point)]).filter(([, value]) => value !== null);
  const lines = figure => nodes.map(node => ({ colour: colourOf(node.id), points: points(node, figure) }));
  const charted = (title, figure, ...scale) =>
    card(title, chart(`${title} of each node over ${RANGES.get(state.chartRangeMs)}`, lines(figure), ...scale));
  return [
    heading("Nodes", "Each request is counted on the node that its client is connected to.",
      h("p.legend", nodes.map(node => nodeName(node.id))),
      h("div.choices", { role: "group", "aria-label": "Time range" }, [...RANGES].map(([ms, name]) =>
        h("button.button", { "data-action": `range ${ms}`, "aria-pressed": `${ms === state.chartRangeMs}` }, name)))),
    h("div.charts",
      charted("Requests per second", point => point.requests, count, 10),
      charted("Latency, p99", point => point.p99Micros, micros, 1000),
      charted("CPU usage", point => point.cpuShare, percent, 0.1),
      // A node of an older version reports no memory in its history.
      charted("Memory", point => point.memoryBytes || null, bytes, 1 << 20, most => 2 ** Math.ceil(Math.log2(most)))),
    h("section.card", table(["Node", "State", "#Requests/s", "#p50", "#p99", "#Clients", "#Keys", "#Memory", "#On disk", "#Hints", "Version", ""], nodes.map(row))),
    ...pagedValues(nodes),
  ];
}

/** Shown only if some node has paged values. */
function pagedValues(nodes) {
  const rows = nodes.filter(node => node.vitals?.paging?.storedBytes > 0).map(({ id, vitals: { paging } }) => [
    h("span.strong", nodeName(id)), bytes(paging.storedBytes), bytes(paging.cacheBytes),
    percent(paging.cacheHits / (paging.cacheHits + paging.cacheMisses)), count(paging.faults),
    paging.editedBytes > 0 ? `${count(paging.writtenBytes / paging.editedBytes)}×` : NONE,
  ]);
  const columns = ["Node", "#On disk", "#Page cache", "#Hit rate", "#Page faults", "#Write amplification"];
  return rows.length > 0 ? [card("Paged values", table(columns, rows))] : [];
}

function row(node) {
  const { vitals } = node, load = vitals?.load, member = memberOf(node);
  const told = text => vitals ? text : NONE;
  return [
    [h("span.strong", nodeName(node.id)), h("span.small.below", node.respAddress || node.peerAddress)],
    [badge(node), h("span.small.below", [vitals && span(node.uptimeSeconds), member?.isVoter && "voter"].filter(Boolean).join(" · "))],
    count(load?.requests), micros(load?.p50Micros || undefined), micros(load?.p99Micros || undefined), told(count(node.clients)), told(count(node.keys)),
    told(h("span", { title: `${percent(vitals?.memoryBytes / vitals?.memoryBytesMax)} of ${bytes(vitals?.memoryBytesMax)}` }, gauge(bytes(vitals?.memoryBytes), vitals?.memoryBytes / vitals?.memoryBytesMax))),
    told(bytes(node.diskBytes)), bytes(vitals?.hintBytes || undefined), node.version || NONE,
    member?.role === "normal" && !state.cluster.outlook.isChanging && takeOut(member),
  ];
}

function takeOut({ id, isUp }) {
  return changeButton([isUp ? "Leave" : "Remove", h("span.unseen", ` node ${id}`), "…"], [isUp ? "leave" : "remove", id]);
}
