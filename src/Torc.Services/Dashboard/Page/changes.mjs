// The Changes page: running and finished topology changes and repairs, and the buttons that start them.

import * as api from "./api.mjs";
import { SCALING_PERMISSION, scalingCard } from "./automation.mjs";
import { card, changeButton, empty, heading, icon, nameOf, table } from "./components.mjs";
import { h } from "./dom.mjs";
import { count, duration, NONE, plural, timeOfDay } from "./format.mjs";
import { state } from "./state.mjs";

const ENDED_SHOWN_MAX = 12;

export const permission = SCALING_PERMISSION, isLoadOptional = true;

function isAutoscalingEnabled() {
  return (state.cluster.outlook?.scaling.mode ?? "off") !== "off";
}

export function load() {
  return isAutoscalingEnabled() ? api.run("TORC.AUTOSCALE", "STATUS") : null;
}

export function view(scaling) {
  const { outlook, nodes, answeredBy } = state.cluster;
  // Every node reports the same topology change, so use only the report of the node that served the status.
  const work = nodes.flatMap(node => (node.vitals?.work ?? [])
    .filter(({ kind }) => kind !== "change" || node.id === answeredBy).map(work => ({ ...work, node: node.id })));
  const running = work.filter(({ endedMs }) => endedMs === 0);
  const ended = work.filter(({ endedMs }) => endedMs > 0).sort((one, other) => other.endedMs - one.endedMs)
    .slice(0, ENDED_SHOWN_MAX);
  return [
    heading("Changes and repairs",
      "You review a plan first. The operation then runs in the background while clients are served."),
    card("In progress", running.length > 0 ? running.map(progress) : h("p.small", "No operation is running.")),
    outlook && h("div.action-cards", join(outlook),
      actionCard("Decommission a node", "Its data is copied to the other nodes first.",
        h("a.button", { href: "#nodes" }, "Choose a node")),
      actionCard("Repair", "Nodes compare their replicas continuously. A repair runs a full comparison now.",
        changeButton("Repair…", ["repair"]))),
    isAutoscalingEnabled() && scalingCard(scaling),
    card("Recently finished",
      ended.length === 0
        ? empty("changes", "Nothing yet", "Each node lists the operations that have finished since it started.")
        : table(["Operation", "Finished", "#Duration", "Outcome"], ended.map(finishedRow))),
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
    h("p.small", `${count(done)} of ${count(total)} ${kind === "repair" ? "comparisons" : "partitions"}`,
      !isChange && ` · ${plural(rows, "row")} fetched`, ` · since ${timeOfDay(beganMs)}`),
    isChange && state.cluster.outlook?.waits.map(wait => h("p.note.warning", icon("warning"), wait)));
}

function finishedRow(work) {
  const { kind, total, skipped, rows, beganMs, endedMs } = work;
  const outcome = kind === "change" ? total > 0 ? `${plural(total, "partition")} planned to move` : NONE
    : kind === "repair"
      ? `${plural(total - skipped, "comparison")}${skipped > 0 ? `, ${count(skipped)} skipped` : ""}, `
        + `${plural(rows, "row")} fetched`
      : `${plural(total, "partition")}, ${plural(rows, "row")} fetched`;
  return [h("span.strong", titleOf(work)), timeOfDay(endedMs),
    endedMs - beganMs < 1000 ? "< 1 s" : duration((endedMs - beganMs) / 1000), outcome];
}

function actionCard(title, text, action) {
  return h("section.card.action-card", h("h2", title), h("p", text), action);
}

function join({ candidates, isChanging }) {
  const seed = state.cluster.nodes.find(node => node.id === state.cluster.answeredBy).peerAddress;
  return candidates.length > 0
    ? actionCard("Add nodes", `Waiting: ${candidates.join(", ")}.`,
      !isChanging && changeButton("Join…", ["join", ...candidates], ".primary"))
    : actionCard("Add nodes", "No node is waiting. Start one with this command, and it appears here:",
      h("code.command", `torc serve --seeds ${seed}`));
}
