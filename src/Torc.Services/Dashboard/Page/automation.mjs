// What the cluster does by itself: scaling and backups.

import { h } from "./dom.mjs";
import { moment, plural, span } from "./format.mjs";
import { card, reasonFor } from "./parts.mjs";
import { may, state } from "./state.mjs";

export const SCALING_RIGHT = "torc.autoscale|status";

function summary(title, severity, word, ...text) {
  return h("section.card.upkeep", h("div.node-head", h("h2", title), h(`span.badge.${severity}`, word)), h("p.small", text));
}

export function scalingSummary() {
  const { mode, nodesMin, nodesMax } = state.cluster.outlook.scaling;
  const bounds = `${nodesMin} to ${plural(nodesMax, "node")}. `, why = h("a", { href: "#changes" }, "See its decisions");
  return mode === "off" ? summary("Autoscaling", "idle", "off", h("code", "torc autoscale suggest"), " shows what the autoscaler would do.")
    : summary("Autoscaling", mode === "on" ? "well" : "notice", mode === "suggest" ? "suggests" : mode, bounds, why);
}

export function backupSummary() {
  const told = state.cluster.nodes.map(node => node.vitals?.backup).filter(Boolean);
  if (told.length === 0)
    return summary("Backups", "idle", "none", "No node has a ", h("code", "backup-destination"), ".");
  const lastMs = Math.max(...told.map(backup => backup.lastCompleteMs)), archivedMs = Math.min(...told.map(backup => backup.archivedUntilMs)), { everyMs } = told[0];
  const [severity, word] = told.some(backup => backup.problem) ? ["warning", "has a problem"] : told.some(backup => backup.isUnderWay) ? ["notice", "in progress"]
    : everyMs > 0 ? ["well", `every ${span(everyMs / 1000)}`] : ["idle", "no schedule"];
  return summary("Backups", severity, word, lastMs > 0 ? `The latest backup is from ${moment(lastMs)}.` : "No backup has completed yet.", archivedMs > 0 && ` The archive ends at ${moment(archivedMs)}.`);
}

/** The controller in its own words, which not everybody may read: status is the reply to TORC.AUTOSCALE STATUS, if there is one. */
export function scalingCard(status) {
  return card("Autoscaling", !may(SCALING_RIGHT) ? h("p.small", reasonFor(SCALING_RIGHT)) : status && [
    h("p", status.reason),
    h("p.small", [status.mode, `${status["nodes-min"]} to ${plural(status["nodes-max"], "node")}`, `p99 within ${status["p99-goal-ms"]} ms`, status.provisioner ? `provisioner: ${status.provisioner}` : "no provisioner"].join(" · ")),
    h("ol.notes", status.notes.toReversed().map(([ms, text]) => h("li", h("span.small", moment(ms)), text))),
  ]);
}
