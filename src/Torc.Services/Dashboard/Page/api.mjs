// Requests to the node that served the page. A password is kept in this module only, until the page is left.

const PATIENCE_MS = 15_000, DATA_PATIENCE_MS = 35_000;

let authorization = null;

/** The node has answered, and not as was hoped. */
export class Refusal extends Error {
  constructor(status, text) {
    super(text.trim());
    this.status = status;
  }
}

async function ask(path, options = {}, login = authorization) {
  const headers = { "Torc-Dashboard": "1", ...(login && { Authorization: login }) };
  const signal = AbortSignal.timeout(PATIENCE_MS);
  const response = await fetch(path, { signal, ...options, headers, cache: "no-store" });
  if (response.ok)
    return response.json();
  if (response.status === 401 && login === authorization)
    authorization = null;
  throw new Refusal(response.status, await response.text());
}

export function status(seconds) {
  return ask(`v1/status?seconds=${seconds}`);
}

export function ring() {
  return ask("v1/ring");
}

export function visitor() {
  return ask("dashboard/login", { method: "POST" });
}

/** A node that runs no commands for this visitor may still tell its status for the password, which is then kept for that. */
export async function logIn(user, password) {
  const login = `Basic ${btoa(String.fromCharCode(...new TextEncoder().encode(`${user}:${password}`)))}`;
  try {
    await ask("dashboard/login", { method: "POST" }, login);
  } catch (error) {
    if (error.status !== 403)
      throw error;
    await ask("v1/node", {}, login);
  }
  authorization = login;
}

export function logOut() {
  authorization = null;
}

export function hasPassword() {
  return authorization !== null;
}

/** What each node answers: [{node, reply}, {node, error}]. */
export function runOnAll(...command) {
  return ask("dashboard/run", { method: "POST", body: JSON.stringify({ command, onAllNodes: true }) });
}

/** The reply of this node; its error is thrown. */
export function run(...command) {
  return runOn(undefined, ...command);
}

/** A request of the key browser or the console; see store.mjs. */
export function data(request) {
  const signal = AbortSignal.timeout(DATA_PATIENCE_MS);
  return ask("dashboard/data", { method: "POST", body: JSON.stringify(request), signal });
}

/** Like run(), on the node with the given ID. */
export async function runOn(onNode, ...command) {
  const body = JSON.stringify({ command, onNode });
  const [{ reply, error }] = await ask("dashboard/run", { method: "POST", body });
  if (error)
    throw new Refusal(200, error.replace(/^ERR /, ""));
  return reply;
}
