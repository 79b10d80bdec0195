// Load and latency of each node.

import { chart } from "./charts.mjs";
import { badge, card, changeButton, colorOf, gauge, heading, nodeName, table } from "./components.mjs";
import { h } from "./dom.mjs";
import { bytes, count, duration, micros, NONE, percent } from "./format.mjs";
import { HISTORY_MS, memberOf, RECENT_MS, state } from "./state.mjs";

const RANGES = new Map([[RECENT_MS, "5 minutes"], [HISTORY_MS, "1 hour"]]);

export function view() {
  const { nodes } = state.cluster;
  const points = (node, metric) =>
    state.history.get(node.id).map(point => [point.atMs, metric(point)]).filter(([, value]) => value !== null);
  const lines = metric => nodes.map(node => ({ color: colorOf(node.id), points: points(node, metric) }));
  const chartCard = (title, metric, ...scale) =>
    card(title, chart(`${title} of each node over ${RANGES.get(state.chartRangeMs)}`, lines(metric), ...scale));
  return [
    heading("Nodes", "Each request is counted on the node that its client is connected to.",
      h("p.legend", nodes.map(node => nodeName(node.id))),
      h("div.choices", { role: "group", "aria-label": "Time range" }, [...RANGES].map(([ms, name]) =>
        h("button.button", { "data-action": `range ${ms}`, "aria-pressed": `${ms === state.chartRangeMs}` }, name)))),
    h("div.charts",
      chartCard("Requests per second", point => point.requests, count, 10),
      chartCard("Latency, p99", point => point.p99Micros, micros, 1000),
      chartCard("CPU usage", point => point.cpuShare, percent, 0.1),
      // A node of an older version reports no memory in its history.
      chartCard("Memory", point => point.memoryBytes || null, bytes, 1 << 20, max => 2 ** Math.ceil(Math.log2(max)))),
    h("section.card",
      table(["Node", "State", "#Requests/s", "#p50", "#p99", "#Clients", "#Keys", "#Memory", "#On disk", "#Hints",
        "Version", ""], nodes.map(row))),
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
  const ifReported = text => vitals ? text : NONE;
  return [
    [h("span.strong", nodeName(node.id)), h("span.small.below", node.respAddress || node.peerAddress)],
    [badge(node), h("span.small.below",
      [vitals && duration(node.uptimeSeconds), member?.isVoter && "voter"].filter(Boolean).join(" · "))],
    count(load?.requests), micros(load?.p50Micros || undefined), micros(load?.p99Micros || undefined),
    ifReported(count(node.clients)), ifReported(count(node.keys)),
    ifReported(h("span",
      { title: `${percent(vitals?.memoryBytes / vitals?.memoryBytesMax)} of ${bytes(vitals?.memoryBytesMax)}` },
      gauge(bytes(vitals?.memoryBytes), vitals?.memoryBytes / vitals?.memoryBytesMax))),
    ifReported(bytes(node.diskBytes)), bytes(vitals?.hintBytes || undefined), node.version || NONE,
    member?.role === "normal" && !state.cluster.outlook.isChanging && removalButton(member),
  ];
}

function removalButton({ id, isUp }) {
  return changeButton([isUp ? "Decommission" : "Remove", h("span.visually-hidden", ` node ${id}`), "…"],
    [isUp ? "leave" : "remove", id]);
}
