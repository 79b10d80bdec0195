// The cards that show the status of autoscaling and backups.

import { card, permissionMessage } from "./components.mjs";
import { h } from "./dom.mjs";
import { duration, plural, timeOfDay } from "./format.mjs";
import { may, state } from "./state.mjs";

export const SCALING_PERMISSION = "torc.autoscale|status";

function summary(title, severity, word, ...text) {
  return h("section.card.automation", h("div.node-head", h("h2", title), h(`span.badge.${severity}`, word)),
    h("p.small", text));
}

export function scalingSummary() {
  const { mode, nodesMin, nodesMax } = state.cluster.outlook.scaling;
  const bounds = `${nodesMin} to ${plural(nodesMax, "node")}. `;
  const decisionsLink = h("a", { href: "#changes" }, "See its decisions");
  return mode === "off"
    ? summary("Autoscaling", "idle", "off", h("code", "torc autoscale suggest"), " shows what the autoscaler would do.")
    : summary("Autoscaling", mode === "on" ? "well" : "notice", mode === "suggest" ? "suggestions only" : mode, bounds,
      decisionsLink);
}

export function backupSummary() {
  const reports = state.cluster.nodes.map(node => node.vitals?.backup).filter(Boolean);
  if (reports.length === 0)
    return summary("Backups", "idle", "none", "No backup destination is configured.");
  const lastMs = Math.max(...reports.map(backup => backup.lastCompleteMs));
  const archivedMs = Math.min(...reports.map(backup => backup.archivedUntilMs)), { everyMs } = reports[0];
  const [severity, word] = reports.some(backup => backup.problem) ? ["warning", "has a problem"]
    : reports.some(backup => backup.isUnderWay) ? ["notice", "in progress"]
    : everyMs > 0 ? ["well", `every ${duration(everyMs / 1000)}`] : ["idle", "no schedule"];
  return summary("Backups", severity, word, lastMs > 0 ? `The latest backup is from ${timeOfDay(lastMs)}.`
    : "No backup has completed yet.", archivedMs > 0 && ` The archive ends at ${timeOfDay(archivedMs)}.`);
}

/** Shows the autoscaler's decisions. The status is the reply to TORC.AUTOSCALE STATUS, once it has been loaded. */
export function scalingCard(status) {
  return card("Autoscaling",
    !may(SCALING_PERMISSION) ? h("p.small", permissionMessage(SCALING_PERMISSION)) : status && [
    h("p", status.reason),
    h("p.small", [status.mode, `${status["nodes-min"]} to ${plural(status["nodes-max"], "node")}`,
      `p99 within ${status["p99-goal-ms"]} ms`,
      status.provisioner ? `provisioner: ${status.provisioner}` : "no provisioner"].join(" · ")),
    h("ol.notes", status.notes.toReversed().map(([ms, text]) => h("li", h("span.small", timeOfDay(ms)), text))),
  ]);
}
