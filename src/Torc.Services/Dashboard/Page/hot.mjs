// The Hot keys page: the keys that cause the most load.

import * as api from "./api.mjs";
import { empty, gauge, heading, nodeErrors, table } from "./components.mjs";
import { h } from "./dom.mjs";
import { bytes, count, escapeInvisible } from "./format.mjs";
import { state } from "./state.mjs";

const SHOWN_MAX = 20, MICROS_PER_PERCENT = 10_000;

/** For each sort order of TORC.HOTKEYS BY: its label, and a function that returns a key's metric. */
const ORDERS = {
  REQUESTS: ["Requests", key => key.reads + key.writes],
  BYTES: ["Bytes", key => key["read-bytes"] + key["write-bytes"]],
  CPU: ["CPU", key => key["read-cpu-us"] + key["write-cpu-us"]],
};

/** Rates are per second and rounded up, so a key that was used once reports 1. */
const REPEATED_MIN = 2;

/** A rarely used key is listed only if the metric that the list is sorted by reaches this threshold. */
const EXPENSIVE_MIN = { REQUESTS: Infinity, BYTES: 1 << 20, CPU: MICROS_PER_PERCENT };

function isHot(key) {
  const [, metric] = ORDERS[state.hotOrder];
  return Math.max(key.reads, key.writes) >= REPEATED_MIN || metric(key) >= EXPENSIVE_MIN[state.hotOrder];
}

export const permission = "torc.hotkeys";

export function load() {
  return api.run("TORC.HOTKEYS", "COUNT", `${SHOWN_MAX}`, "BY", state.hotOrder);
}

export function view({ keys: reported, "missing-nodes": missing }) {
  const keys = reported.filter(isHot);
  const cell = (key, order, format) => {
    const [, metric] = ORDERS[order];
    return gauge(format(metric(key)), order === state.hotOrder ? metric(key) / Math.max(...keys.map(metric), 1) : NaN);
  };
  return [
    heading("Hot keys",
      "Across all nodes, over the last few seconds. Torc coalesces the requests for the hottest keys.",
      h("div.choices", { role: "group", "aria-label": "Order" }, Object.entries(ORDERS).map(([order, [name]]) =>
        h("button.button", { "data-action": `order ${order}`, "aria-pressed": `${order === state.hotOrder}` }, name)))),
    nodeErrors(missing.map(node =>
      ({ node, error: "not included, because it is down or the cluster has not been upgraded yet" }))),
    h("section.card", keys.length === 0
      ? empty("hot", "No hot keys", "No key was used heavily in the last few seconds.")
      : table(["Key", "#Requests/s", "#Reads/s", "#Writes/s", "#Bytes/s", "#% of one CPU"], keys.map(key => [
        nameOf(key), cell(key, "REQUESTS", count), count(key.reads), count(key.writes), cell(key, "BYTES", bytes),
        cell(key, "CPU", micros => `${(micros / MICROS_PER_PERCENT).toFixed(1)}%`),
      ]))),
  ];
}

function nameOf({ key, cut: truncated, db, tamed: coalesced }) {
  return [
    key === null ? h("span.small", "no permission to read")
      : h("code.key", escapeInvisible(key), truncated === 1 && "…"),
    db > 0 && [" ", h("span.small", `db ${db}`)],
    coalesced === 1 && [" ", h("span.badge.well", "coalesced")],
  ];
}
