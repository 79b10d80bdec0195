// The Overview page: the cluster's health, problems and load. The server computes the health summary ("verdict").

import { backupSummary, scalingSummary } from "./automation.mjs";
import { combined, ring, sparkline } from "./charts.mjs";
import { badge, changeButton, fact, gauge, icon, nameOf } from "./components.mjs";
import { h } from "./dom.mjs";
import { bytes, count, duration, micros, NONE, percent, plural, sum, timeOfDay } from "./format.mjs";
import { healthOf, state } from "./state.mjs";

const CHANGE_LABELS = {
  join: "Review the join", remove: "Review the removal", replace: "Review the replacement", cancel: "Cancel the change",
};
const SLOW_LOG_LINK = ["slow", "See the slow log"], PROGRESS_LINK = ["changes", "See the progress"];

/** For each kind of finding, the page with more details and the text of the link to it. */
const DETAIL_LINKS = {
  change: PROGRESS_LINK, "catching-up": PROGRESS_LINK, busy: ["hot", "See the hot keys"],
  failures: SLOW_LOG_LINK, latency: SLOW_LOG_LINK,
};

const NODES_SHOWN_MAX = 12;

export function view() {
  const { verdict, nodes, outlook } = state.cluster;
  return [
    banner(verdict.severity, verdict.headline, verdict.summary, nodes, verdict.findings.map(finding)),
    outlook && tiles(),
    h("div.nodes",
      nodes.toSorted((one, other) => nodes.length > NODES_SHOWN_MAX ? (one.state === "up") - (other.state === "up") : 0)
        .slice(0, NODES_SHOWN_MAX).map(nodeCard)),
    nodes.length > NODES_SHOWN_MAX && h("p.centered", h("a", { href: "#nodes" }, `All ${nodes.length} nodes`)),
    outlook && h("div.action-cards", scalingSummary(), backupSummary()),
  ];
}

export function banner(severity, headline, summary, nodes, findings) {
  return h(`section.verdict.${severity === "notice" ? "well" : severity}`, { id: "verdict" },
    h("div.verdict-head", ring(severity, nodes), h("div", { role: "status" }, h("h1", headline), h("p", summary))),
    findings.length > 0 && h("ul.findings", findings));
}

export function findingItem(severity, title, detail, advice, ...actions) {
  return h(`li.finding.${severity}`,
    h("span.severity", { role: "img", "aria-label": severity }, icon(severity)),
    h("div.description", h("h2", title), detail && h("p", detail)),
    h("div.advice", h("p.label", "What to do"), h("p", withCommands(advice))),
    h("div.actions", actions));
}

/** Formats the commands in a message as code. The server encloses them in single quotes. */
function withCommands(text) {
  return text.split(/(?<!\w)'([^']+)'(?!\w)/).map((part, index) => index % 2 === 1 ? h("code", part) : part);
}

function finding({ severity, kind, title, detail, advice, change }) {
  return findingItem(severity, title, detail || null, advice,
    change.length > 0 && changeButton(CHANGE_LABELS[change[0]], change, change[0] === "join" ? ".primary" : ""),
    DETAIL_LINKS[kind] !== undefined && h("a.button", { href: `#${DETAIL_LINKS[kind][0]}` }, DETAIL_LINKS[kind][1]));
}

function tiles() {
  const { nodes, partitions } = state.cluster;
  const loads = nodes.map(node => node.vitals?.load).filter(Boolean), busy = loads.filter(load => load.p99Micros > 0);
  const failures = sum(loads, load => load.failures);
  // Nodes may share a machine, so their CPU counts cannot be added up.
  const cpuShares = nodes.filter(node => node.vitals?.load)
    .map(({ vitals }) => vitals.load.processors / vitals.processors);
  // Each responding replica counts its keys, so the totals must be divided by the number of replicas.
  const perReplica = partitions / Math.max(sum(nodes, node => node.partitions), 1);
  const total = values => sum(values, value => value), average = values => total(values) / values.length;
  return h("div.tiles",
    tile("Requests per second", count(sum(loads, load => load.requests)),
      failures > 0 ? `${count(failures)} failing` : "no failures", combined(point => point.requests, total)),
    tile("Latency, p99", busy.length > 0 ? micros(Math.max(...busy.map(load => load.p99Micros))) : NONE,
      busy.length > 0 ? "on the slowest node" : "no requests",
      combined(point => point.p99Micros, values => Math.max(...values))),
    tile("CPU usage", percent(average(cpuShares)), `average of ${plural(cpuShares.length, "node")}`,
      combined(point => point.cpuShare, average)),
    h("section.tile", h("h2", h("a", { href: "#keys" }, "Keys")),
      h("p.big", count(Math.round(perReplica * sum(nodes, node => node.keys)))), h("p.small", replication()),
      h("dl.facts", fact("Data", bytes(perReplica * sum(nodes, node => node.bytes))),
        fact("Clients", count(sum(nodes, node => node.clients))))));
}

function replication() {
  const { nodes, partitions, replicationFactor, outlook } = state.cluster;
  const factor = `replication factor ${Math.min(replicationFactor, nodes.length)}`;
  const degraded = outlook.partitionsDegraded / partitions;
  return degraded > 0 ? `${factor}; ${percent(Math.max(degraded, 0.01))} are missing a replica` : factor;
}

function tile(title, metric, note, points) {
  return h("section.tile", h("h2", title), h("p.big", metric), h("p.small", note), sparkline(points));
}

function nodeCard(node) {
  const { vitals } = node, load = vitals?.load, last = state.history.get(node.id)?.at(-1);
  const diskUsage = 1 - vitals?.diskFreeBytes / vitals?.diskSizeBytes;
  return h(`section.card.node.${healthOf(node).severity}`, { "data-node": node.id },
    h("div.node-head", h("h2", nameOf(node.id)), badge(node)),
    h("p.small", [node.respAddress || node.peerAddress, node.dataCentre && `${node.dataCentre}/${node.rack}`,
      vitals && `up for ${duration(node.uptimeSeconds)}`].filter(Boolean).join(" · ")),
    vitals
      ? h("dl.facts",
        fact("Requests/s", count(load?.requests)), fact("p99", micros(load?.p99Micros || undefined)),
        fact("Keys", count(node.keys)),
        fact("CPU usage", gauge(percent(load?.processors / vitals.processors), load?.processors / vitals.processors)),
        fact("Memory", gauge(bytes(vitals.memoryBytes), vitals.memoryBytes / vitals.memoryBytesMax)),
        fact("Disk", vitals.diskSizeBytes > 0 ? gauge(`${bytes(vitals.diskFreeBytes)} free`, diskUsage) : NONE))
      : h("p.no-metrics", `No metrics: ${node.problem || "it runs an older version"}.`,
        last && ` The last update was at ${timeOfDay(last.atMs)}.`));
}
