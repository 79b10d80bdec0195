// What the page knows, and how it is kept fresh. Views only read it.

import * as api from "./api.mjs";

/** The two ranges of the charts. The hour is fetched only on demand, because it has 1,800 points for each node. */
export const RECENT_MS = 300_000, HISTORY_MS = 3_600_000;
export const STEP_MS = 2_000;

export const state = {
  /** Of /v1/status, and when it came. */
  cluster: null,
  seenMs: 0,
  /** Why the last request for it failed. */
  failure: null,
  /** For each node's id its points of load, oldest first. */
  history: new Map(),
  /** {user, isGuest, may}, or null with the reason in obstacle; both are null for who has to log in. */
  visitor: null,
  obstacle: null,
  /** What the open page has fetched for itself: {value} or {error}. */
  extra: null,
  /** Choices on the pages. */
  hotOrder: "REQUESTS",
  key: "",
  clientFilter: "",
  chartRangeMs: RECENT_MS,
  /** The database of the key browser and the console. */
  database: 0,
  /** A command that another page offers to the console. */
  consoleDraft: null,
};

/** When all nodes that are up last told their history: it is asked for from there on. */
let wholeMs = 0, isRangeDue = false;

export function setChartRange(ms) {
  state.chartRangeMs = ms;
  isRangeDue = true;
}

export async function refreshVisitor() {
  try {
    Object.assign(state, { visitor: await api.visitor(), obstacle: null });
  } catch (error) {
    Object.assign(state, { visitor: null, obstacle: error.status === 401 ? null : error.message });
  }
}

export async function refreshCluster() {
  try {
    const missingMs = Date.now() - wholeMs + 3 * STEP_MS;
    const wasAway = Date.now() - state.seenMs > RECENT_MS, asksForRange = isRangeDue || wasAway;
    const wantedMs = asksForRange ? state.chartRangeMs : Math.min(missingMs, RECENT_MS);
    const cluster = await api.status(Math.ceil(wantedMs / 1000));
    isRangeDue &&= !asksForRange;
    // Users are in the cluster's map, so rights may have changed with its epoch.
    const mayHaveChanged = state.failure !== null || cluster.epoch !== state.cluster?.epoch;
    Object.assign(state, { cluster, seenMs: Date.now(), failure: null });
    state.history = new Map(cluster.nodes.map(node => [node.id, merged(state.history.get(node.id) ?? [], historyOf(node))]));
    if (cluster.nodes.every(node => node.state !== "down" || !memberOf(node)?.isUp))
      wholeMs = state.seenMs;
    if (mayHaveChanged)
      await refreshVisitor();
  } catch (error) {
    // A user who may not see the status may still use the key browser and the console.
    if (error.status === 403 && state.failure?.status !== 403)
      await refreshVisitor();
    state.failure = error;
    if (error.status === 401)
      Object.assign(state, { cluster: null, visitor: null });
  }
}

/** Each point gets its CPU usage as a share of the node's CPUs, which is how every page shows it. */
function historyOf({ vitals }) {
  return vitals?.history?.map(point => ({ ...point, cpuShare: point.processors / vitals.processors })) ?? [];
}

function merged(known, fresh) {
  return [...known.filter(point => fresh.length === 0 || point.atMs < fresh[0].atMs), ...fresh].slice(-HISTORY_MS / STEP_MS);
}

export function may(command) {
  return state.visitor?.may.includes(command) ?? false;
}

export function memberOf(node) {
  return state.cluster.outlook?.members.find(member => member.id === node.id);
}

/** A node's state in one word, and how bad that is. */
export function conditionOf(node) {
  const member = memberOf(node);
  if (member?.role === "gone")
    return { word: "being removed", severity: "notice" };
  if (node.state === "down")
    return member?.isUp ? { word: "no metrics", severity: "warning" } : { word: "down", severity: "critical" };
  const own = state.cluster.verdict.findings.find(finding => finding.nodes.includes(node.id) && finding.severity !== "notice" && !["security", "failures"].includes(finding.kind));
  const word = member && member.role !== "normal" ? member.role : node.state === "incomplete" ? "catching up" : node.state;
  return own ? { word: word === "up" ? "has a problem" : word, severity: own.severity } : { word, severity: word === "up" ? "well" : "notice" };
}
