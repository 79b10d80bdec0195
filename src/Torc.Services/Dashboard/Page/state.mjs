// The state that the pages share, and the functions that refresh it.

import * as api from "./api.mjs";

/** The two ranges of the charts. The hour is fetched only on demand, because it has 1,800 points for each node. */
export const RECENT_MS = 300_000, HISTORY_MS = 3_600_000;
export const REFRESH_MS = 2_000;

export const state = {
  /**
   * The latest response of /v1/status, and the time at which it arrived. Its "verdict" is the health summary, its
   * "outlook" describes the membership and pending changes, and each node's "vitals" are that node's metrics.
   */
  cluster: null,
  receivedAtMs: 0,
  /** The error of the last status request, or null if it succeeded. */
  failure: null,
  /** The load samples of each node, by node ID, oldest first. */
  history: new Map(),
  /**
   * The current user as {user, isGuest, may}, where "may" lists the permitted commands. If it is null, accessError says
   * why, or is also null if the user only needs to log in.
   */
  account: null,
  accessError: null,
  /** The result of the open page's load(): {value} or {error}. */
  pageData: null,
  /** The values of the pages' filters and switches. */
  hotOrder: "REQUESTS",
  key: "",
  clientFilter: "",
  chartRangeMs: RECENT_MS,
  /** The database of the key browser and the console. */
  database: 0,
  /** A command that another page wants to put into the console's input. */
  consoleDraft: null,
};

/** When all live nodes last reported their history. A refresh requests only the samples since then. */
let historyCompleteAtMs = 0, needsFullRange = false;

export function setChartRange(ms) {
  state.chartRangeMs = ms;
  needsFullRange = true;
}

export async function refreshAccount() {
  try {
    Object.assign(state, { account: await api.account(), accessError: null });
  } catch (error) {
    Object.assign(state, { account: null, accessError: error.status === 401 ? null : error.message });
  }
}

export async function refreshCluster() {
  try {
    const missingMs = Date.now() - historyCompleteAtMs + 3 * REFRESH_MS;
    const isStale = Date.now() - state.receivedAtMs > RECENT_MS, fetchesFullRange = needsFullRange || isStale;
    const wantedMs = fetchesFullRange ? state.chartRangeMs : Math.min(missingMs, RECENT_MS);
    const cluster = await api.status(Math.ceil(wantedMs / 1000));
    needsFullRange &&= !fetchesFullRange;
    // ACL users are stored in the cluster map, so a new epoch may mean new permissions.
    const mayHaveChanged = state.failure !== null || cluster.epoch !== state.cluster?.epoch;
    Object.assign(state, { cluster, receivedAtMs: Date.now(), failure: null });
    state.history = new Map(cluster.nodes.map(node =>
      [node.id, merged(state.history.get(node.id) ?? [], historyOf(node))]));
    if (cluster.nodes.every(node => node.state !== "down" || !memberOf(node)?.isUp))
      historyCompleteAtMs = state.receivedAtMs;
    if (mayHaveChanged)
      await refreshAccount();
  } catch (error) {
    // A user who may not see the status may still use the key browser and the console.
    if (error.status === 403 && state.failure?.status !== 403)
      await refreshAccount();
    state.failure = error;
    if (error.status === 401)
      Object.assign(state, { cluster: null, account: null });
  }
}

/** Each point gets its CPU usage as a share of the node's CPUs, which is how every page shows it. */
function historyOf({ vitals }) {
  return vitals?.history?.map(point => ({ ...point, cpuShare: point.processors / vitals.processors })) ?? [];
}

function merged(known, fresh) {
  return [...known.filter(point => fresh.length === 0 || point.atMs < fresh[0].atMs), ...fresh]
    .slice(-HISTORY_MS / REFRESH_MS);
}

export function may(command) {
  return state.account?.may.includes(command) ?? false;
}

export function memberOf(node) {
  return state.cluster.outlook?.members.find(member => member.id === node.id);
}

/** A short label for a node's state, and its severity. */
export function healthOf(node) {
  const member = memberOf(node);
  if (member?.role === "gone")
    return { word: "being removed", severity: "notice" };
  if (node.state === "down")
    return member?.isUp ? { word: "no metrics", severity: "warning" } : { word: "down", severity: "critical" };
  const problem = state.cluster.verdict.findings.find(finding => finding.nodes.includes(node.id)
    && finding.severity !== "notice" && !["security", "failures"].includes(finding.kind));
  const word = member && member.role !== "normal" ? member.role : node.state === "incomplete" ? "catching up"
    : node.state;
  return problem ? { word: word === "up" ? "has a problem" : word, severity: problem.severity }
    : { word, severity: word === "up" ? "well" : "notice" };
}
