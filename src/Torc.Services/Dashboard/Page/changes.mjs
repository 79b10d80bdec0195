// Changes and repairs: what goes on, what can be started, and what was.

import * as api from "./api.mjs";
import { h } from "./dom.mjs";
import { count, moment, NONE, plural, span } from "./format.mjs";
import { card, changeButton, empty, heading, icon, nameOf, table } from "./parts.mjs";
import { state } from "./state.mjs";
import { SCALING_RIGHT, scalingCard } from "./upkeep.mjs";

const ENDED_SHOWN_MAX = 12;

export const right = SCALING_RIGHT, isShownWithout = true;

function isScaled() {
  return (state.cluster.outlook?.scaling.mode ?? "off") !== "off";
}

export function load() {
  return isScaled() ? api.run("TORC.AUTOSCALE", "STATUS") : null;
}

export function view(scaling) {
  const { outlook, nodes, answeredBy } = state.cluster;
  // Each node sees a change; one of them is enough to tell of it.
  const work = nodes.flatMap(node => (node.vitals?.work ?? []).filter(({ kind }) => kind !== "change" || node.id === answeredBy).map(work => ({ ...work, node: node.id })));
  const running = work.filter(({ endedMs }) => endedMs === 0);
  const ended = work.filter(({ endedMs }) => endedMs > 0).sort((one, other) => other.endedMs - one.endedMs).slice(0, ENDED_SHOWN_MAX);
  return [
    heading("Changes and repairs", "You review a plan first. The operation then runs in the background while clients are served."),
    card("In progress", running.length > 0 ? running.map(progress) : h("p.small", "Nothing.")),
    outlook && h("div.offers", join(outlook),
      offer("Decommission a node", "Its data is copied to the other nodes first.", h("a.button", { href: "#nodes" }, "Choose a node")),
      offer("Repair", "Nodes compare their replicas continuously. A repair runs a full comparison now.", changeButton("Repair…", ["repair"]))),
    isScaled() && scalingCard(scaling),
    card("Recently finished", ended.length === 0 ? empty("changes", "Nothing yet", "Each node lists the operations that have finished since it started.") : table(["Operation", "Finished", "#Duration", "Outcome"], ended.map(past))),
  ];
}

function titleOf({ kind, what, node }) {
  return kind === "change" ? what : `${what} ${kind === "repair" ? "of" : "on"} ${nameOf(node).toLowerCase()}`;
}

function progress(work) {
  const { kind, done, total, rows, beganMs } = work, isChange = kind === "change";
  return h("div.work",
    h("div.node-head", h("p.strong", titleOf(work)), isChange && changeButton("Cancel…", ["cancel"])),
    h("progress", { value: done, max: Math.max(total, 1), "aria-label": titleOf(work) }),
    h("p.small", `${count(done)} of ${count(total)} ${kind === "repair" ? "comparisons" : "partitions"}`, !isChange && ` · ${plural(rows, "row")} fetched`, ` · since ${moment(beganMs)}`),
    isChange && state.cluster.outlook?.waits.map(wait => h("p.note.warning", icon("warning"), wait)));
}

function past(work) {
  const { kind, total, skipped, rows, beganMs, endedMs } = work;
  const outcome = kind === "change" ? total > 0 ? `${plural(total, "partition")} planned to move` : NONE
    : kind === "repair" ? `${plural(total - skipped, "comparison")}${skipped > 0 ? `, ${count(skipped)} skipped` : ""}, ${plural(rows, "row")} fetched`
      : `${plural(total, "partition")}, ${plural(rows, "row")} fetched`;
  return [h("span.strong", titleOf(work)), moment(endedMs), endedMs - beganMs < 1000 ? "< 1 s" : span((endedMs - beganMs) / 1000), outcome];
}

function offer(title, text, action) {
  return h("section.card.offer", h("h2", title), h("p", text), action);
}

function join({ candidates, isChanging }) {
  const seed = state.cluster.nodes.find(node => node.id === state.cluster.answeredBy).peerAddress;
  return candidates.length > 0
    ? offer("Add nodes", `Waiting: ${candidates.join(", ")}.`, !isChanging && changeButton("Join…", ["join", ...candidates], ".primary"))
    : offer("Add nodes", "No node is waiting. Start one with this command, and it appears here:", h("code.command", `torc serve --seeds ${seed}`));
}
