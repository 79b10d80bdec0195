// The first screen: whether all is well, what is not, and what to do. The node says so; this only shows it.

import { combined, ring, sparkline } from "./charts.mjs";
import { h } from "./dom.mjs";
import { bytes, count, micros, moment, NONE, percent, plural, span, sum } from "./format.mjs";
import { badge, changeButton, fact, gauge, icon, nameOf } from "./parts.mjs";
import { conditionOf, state } from "./state.mjs";
import { backupSummary, scalingSummary } from "./upkeep.mjs";

const CHANGES = { join: "Review the join", remove: "Review the removal", replace: "Review the replacement", cancel: "Cancel the change" };

/** The page that tells more of a kind of finding. */
const SLOW = ["slow", "See the slow requests"];
const MORE = { change: ["changes", "See the progress"], "catching-up": ["changes", "See the progress"], busy: ["hot", "See the hot keys"], failures: SLOW, latency: SLOW };

const NODES_SHOWN_MAX = 12;

export function view() {
  const { verdict, nodes, outlook } = state.cluster;
  return [
    banner(verdict.severity, verdict.headline, verdict.summary, nodes, verdict.findings.map(finding)),
    outlook && tiles(),
    h("div.nodes", nodes.toSorted((one, other) => nodes.length > NODES_SHOWN_MAX ? (one.state === "up") - (other.state === "up") : 0).slice(0, NODES_SHOWN_MAX).map(nodeCard)),
    nodes.length > NODES_SHOWN_MAX && h("p.centred", h("a", { href: "#nodes" }, `All ${nodes.length} nodes`)),
    outlook && h("div.offers", scalingSummary(), backupSummary()),
  ];
}

export function banner(severity, headline, summary, nodes, findings) {
  return h(`section.verdict.${severity === "notice" ? "well" : severity}`, { id: "verdict" },
    h("div.verdict-head", ring(severity, nodes), h("div", { role: "status" }, h("h1", headline), h("p", summary))),
    findings.length > 0 && h("ul.findings", findings));
}

export function findingItem(severity, title, detail, advice, ...actions) {
  return h(`li.finding.${severity}`,
    h("span.sign", { role: "img", "aria-label": severity }, icon(severity)),
    h("div.what", h("h2", title), detail && h("p", detail)),
    h("div.advice", h("p.label", "What to do"), h("p", withCommands(advice))),
    h("div.actions", actions));
}

/** The node puts commands between single quotes. */
function withCommands(text) {
  return text.split(/(?<!\w)'([^']+)'(?!\w)/).map((part, place) => place % 2 === 1 ? h("code", part) : part);
}

function finding({ severity, kind, title, detail, advice, change }) {
  return findingItem(severity, title, detail || null, advice,
    change.length > 0 && changeButton(CHANGES[change[0]], change, change[0] === "join" ? ".primary" : ""),
    MORE[kind] !== undefined && h("a.button", { href: `#${MORE[kind][0]}` }, MORE[kind][1]));
}

function tiles() {
  const { nodes, partitions } = state.cluster;
  const loads = nodes.map(node => node.vitals?.load).filter(Boolean), busy = loads.filter(load => load.p99Micros > 0);
  const failures = sum(loads, load => load.failures);
  // Nodes may share a machine, so their CPU counts cannot be added up.
  const cpuShares = nodes.filter(node => node.vitals?.load).map(({ vitals }) => vitals.load.processors / vitals.processors);
  // Each key is counted by each of its replicas that answers.
  const once = partitions / Math.max(sum(nodes, node => node.partitions), 1);
  const total = figures => sum(figures, figure => figure), average = figures => total(figures) / figures.length;
  return h("div.tiles",
    tile("Requests per second", count(sum(loads, load => load.requests)), failures > 0 ? `${count(failures)} failing` : "no failures", combined(point => point.requests, total)),
    tile("Latency, p99", busy.length > 0 ? micros(Math.max(...busy.map(load => load.p99Micros))) : NONE, busy.length > 0 ? "on the slowest node" : "no requests", combined(point => point.p99Micros, figures => Math.max(...figures))),
    tile("CPU usage", percent(average(cpuShares)), `average of ${plural(cpuShares.length, "node")}`,
      combined(point => point.cpuShare, average)),
    h("section.tile", h("h2", h("a", { href: "#keys" }, "Keys")),
      h("p.big", count(Math.round(once * sum(nodes, node => node.keys)))), h("p.small", replication()),
      h("dl.facts", fact("Data", bytes(once * sum(nodes, node => node.bytes))), fact("Clients", count(sum(nodes, node => node.clients))))));
}

function replication() {
  const { nodes, partitions, replicationFactor, outlook } = state.cluster;
  const factor = `replication factor ${Math.min(replicationFactor, nodes.length)}`;
  const degraded = outlook.partitionsDegraded / partitions;
  return degraded > 0 ? `${factor}; ${percent(Math.max(degraded, 0.01))} are missing a replica` : factor;
}

function tile(title, figure, note, points) {
  return h("section.tile", h("h2", title), h("p.big", figure), h("p.small", note), sparkline(points));
}

function nodeCard(node) {
  const { vitals } = node, load = vitals?.load, last = state.history.get(node.id)?.at(-1);
  const taken = 1 - vitals?.diskFreeBytes / vitals?.diskSizeBytes;
  return h(`section.card.node.${conditionOf(node).severity}`, { "data-node": node.id },
    h("div.node-head", h("h2", nameOf(node.id)), badge(node)),
    h("p.small", [node.respAddress || node.peerAddress, node.dataCentre && `${node.dataCentre}/${node.rack}`, vitals && `up for ${span(node.uptimeSeconds)}`].filter(Boolean).join(" · ")),
    vitals
      ? h("dl.facts",
        fact("Requests/s", count(load?.requests)), fact("p99", micros(load?.p99Micros || undefined)), fact("Keys", count(node.keys)),
        fact("CPU usage", gauge(percent(load?.processors / vitals.processors), load?.processors / vitals.processors)),
        fact("Memory", gauge(bytes(vitals.memoryBytes), vitals.memoryBytes / vitals.memoryBytesMax)),
        fact("Disk", vitals.diskSizeBytes > 0 ? gauge(`${bytes(vitals.diskFreeBytes)} free`, taken) : NONE))
      : h("p.absent", `No metrics: ${node.problem || "it runs an older version"}.`, last && ` The last update was at ${moment(last.atMs)}.`));
}
