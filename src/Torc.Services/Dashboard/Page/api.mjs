// HTTP requests to the node that served the page. The password is kept only in this module's memory.

const TIMEOUT_MS = 15_000, DATA_TIMEOUT_MS = 35_000;

let authorization = null;

/** The node responded with an error. The status is 200 if the HTTP request succeeded but its command failed. */
export class ResponseError extends Error {
  constructor(status, text) {
    super(text.trim());
    this.status = status;
  }
}

async function fetchJson(path, options = {}, login = authorization) {
  const headers = { "Torc-Dashboard": "1", ...(login && { Authorization: login }) };
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  const response = await fetch(path, { signal, ...options, headers, cache: "no-store" });
  if (response.ok)
    return response.json();
  if (response.status === 401 && login === authorization)
    authorization = null;
  throw new ResponseError(response.status, await response.text());
}

export function status(seconds) {
  return fetchJson(`v1/status?seconds=${seconds}`);
}

export function ring() {
  return fetchJson("v1/ring");
}

export function account() {
  return fetchJson("dashboard/login", { method: "POST" });
}

/** If the node refuses commands (403), the password is still kept as long as it gives access to the status. */
export async function logIn(user, password) {
  const login = `Basic ${btoa(String.fromCharCode(...new TextEncoder().encode(`${user}:${password}`)))}`;
  try {
    await fetchJson("dashboard/login", { method: "POST" }, login);
  } catch (error) {
    if (error.status !== 403)
      throw error;
    await fetchJson("v1/node", {}, login);
  }
  authorization = login;
}

export function logOut() {
  authorization = null;
}

export function hasPassword() {
  return authorization !== null;
}

/** Runs a command on every node. Returns {node, reply} or {node, error} for each. */
export function runOnAll(...command) {
  return fetchJson("dashboard/run", { method: "POST", body: JSON.stringify({ command, onAllNodes: true }) });
}

/** Runs a command on the node that served the page. Throws if the reply is an error. */
export function run(...command) {
  return runOn(undefined, ...command);
}

/** A request of the key browser or the console; see store.mjs. */
export function data(request) {
  const signal = AbortSignal.timeout(DATA_TIMEOUT_MS);
  return fetchJson("dashboard/data", { method: "POST", body: JSON.stringify(request), signal });
}

/** Like run(), on the node with the given ID. */
export async function runOn(onNode, ...command) {
  const body = JSON.stringify({ command, onNode });
  const [{ reply, error }] = await fetchJson("dashboard/run", { method: "POST", body });
  if (error)
    throw new ResponseError(200, error.replace(/^ERR /, ""));
  return reply;
}
