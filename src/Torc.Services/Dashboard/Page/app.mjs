// The frame around the pages: which one is open, when it is refreshed, and what its buttons do.
// A page has view(), and may have load(), whose result view() gets, and the right that load() takes; with isShownWithout, view() does not wait for it.
// A page that the user types into has mount() instead, which returns {element, onShown}. The frame never redraws that
// element, and keeps it until another user logs in, so that drafts and the console's history survive.

import { readAddress } from "./address.mjs";
import * as api from "./api.mjs";
import * as changes from "./changes.mjs";
import * as clients from "./clients.mjs";
import * as consolePage from "./console.mjs";
import { fill, h, show } from "./dom.mjs";
import * as feeds from "./feeds.mjs";
import { moment, plural } from "./format.mjs";
import * as hot from "./hot.mjs";
import * as indexes from "./indexes.mjs";
import * as keys from "./keys.mjs";
import { logIn } from "./login.mjs";
import * as nodes from "./nodes.mjs";
import * as overview from "./overview.mjs";
import { empty, icon, locked, nameOf, reasonFor } from "./parts.mjs";
import * as placement from "./placement.mjs";
import { start } from "./plans.mjs";
import * as slow from "./slow.mjs";
import { may, refreshCluster, refreshVisitor, setChartRange, state, STEP_MS } from "./state.mjs";

const PAGES = new Map([
  ["overview", ["Overview", overview]], ["keys", ["Keys", keys]], ["console", ["Console", consolePage]],
  ["indexes", ["Indexes", indexes]], ["feeds", ["Feeds", feeds]], ["clients", ["Clients", clients]],
  ["nodes", ["Nodes", nodes]], ["placement", ["Placement", placement]], ["hot", ["Hot keys", hot]],
  ["slow", ["Slow", slow]], ["changes", ["Changes", changes]],
]);

/** A tab that nobody looks at keeps only its title fresh. */
const HIDDEN_STEP_MS = 15_000;

/** What a page loads is a command, which may be a line of the audit. */
const LOAD_STEP_MS = 5_000;

const main = document.getElementById("main");
let timer = 0, isAsking = false, isWantedAgain = false, loadedMs = 0;

const frameContent = document.getElementById("content"), workspace = document.getElementById("workspace");
const mounted = new Map();
let mountedUser = null;

function openName() {
  const { page } = readAddress();
  return PAGES.has(page) ? page : "overview";
}

function openPage() {
  return PAGES.get(openName())[1];
}

/** Asks the node now, and from then on regularly. A node that is slow to answer is not asked twice at a time. */
async function refresh() {
  isWantedAgain = isAsking;
  if (isAsking)
    return;
  isAsking = true;
  clearTimeout(timer);
  await refreshCluster();
  isAsking = false;
  timer = setTimeout(refresh, isWantedAgain ? 0 : document.hidden ? HIDDEN_STEP_MS : STEP_MS);
  draw();
  await load();
}

async function load() {
  const page = openPage(), isDue = !page.right || (may(page.right) && Date.now() - loadedMs >= LOAD_STEP_MS);
  if (!page.load || !isDue || state.failure || !state.cluster || document.hidden)
    return;
  const begun = loadedMs = Date.now();
  const extra = await Promise.resolve(page.load(state.extra?.value)).then(value => ({ value }), error => ({ error }));
  if (page !== openPage() || begun !== loadedMs)
    return;
  state.extra = extra;
  if (page.right && [401, 403].includes(extra.error?.status))
    await refreshVisitor();
  draw();
}

function forgetLoaded() {
  state.extra = null;
  loadedMs = 0;
}

function draw() {
  const { cluster, failure } = state, name = openName();
  const severity = failure ? "critical" : cluster?.verdict.severity, isBad = severity === "warning" || severity === "critical";
  const page = openPage(), lacksOnlyStatus = Boolean(page.mount && state.visitor) && failure?.status === 403;
  const headline = failure && !lacksOnlyStatus ? failureTitle() : cluster?.verdict.headline;
  document.title = `${headline ?? "Dashboard"} · Torc`;
  show(document.getElementById("pages"), [...PAGES].map(([id, [title]]) => h("a", { href: `#${id}`, "aria-current": id === name && "page" }, icon(id), title)));
  show(document.getElementById("tools"), tools());
  show(frameContent, failure && !lacksOnlyStatus && failureBanner(),
    !failure && isBad && name !== "overview" && h(`a.note.${severity}`, { href: "#overview" }, icon(severity), `${cluster.verdict.headline}: ${cluster.verdict.findings[0].title}`),
    page.mount
      ? cluster && !failure && !state.visitor && locked(state.obstacle ?? "Log in to work with the cluster's data.")
      : cluster && !(failure && name === "overview")
        && h(failure ? "div.page.stale" : "div.page", { inert: failure !== null }, content(page)));
  drawWorkspace(page);
  show(document.getElementById("footer"), cluster && [cluster.clusterId && `Cluster ${cluster.clusterId}`, `epoch ${cluster.epoch}`, plural(cluster.nodes.length, "node"),
    `seen by ${nameOf(cluster.answeredBy).toLowerCase()} at ${moment(state.seenMs)}`].filter(Boolean).join(" · "));
}

function drawWorkspace(page) {
  const user = state.visitor?.user ?? null;
  if (user !== mountedUser && (user !== null || state.obstacle === null)) {
    mounted.clear();
    mountedUser = user;
  }
  if (!page.mount || user === null) {
    fill(workspace);
    return;
  }
  if (!mounted.has(page))
    mounted.set(page, page.mount());
  const { element, onShown } = mounted.get(page);
  if (!element.isConnected) {
    fill(workspace, element);
    onShown();
  }
}

function content(page) {
  if (!page.load || page.isShownWithout)
    return page.view(state.extra?.value);
  if (page.right && !may(page.right))
    return locked(reasonFor(page.right));
  return state.extra?.error ? h("section.card", empty("warning", "This page could not be loaded", state.extra.error.message))
    : state.extra ? page.view(state.extra.value) : h("p.small.centred", "Loading…");
}

function tools() {
  const { visitor, failure } = state;
  return [
    failure?.status !== 403 && h(failure ? "span.live.critical" : "span.live.well", failure ? "Not live" : "Live"),
    h("button.button.quiet", { "data-action": "theme", "aria-label": "Switch between the light and dark theme" }, icon("theme")),
    visitor && !visitor.isGuest && h("span.user", visitor.user),
    api.hasPassword() ? h("button.button", { "data-action": "logout" }, "Log out") : h("button.button", { "data-action": "login" }, "Log in"),
  ];
}

function failureTitle() {
  return [401, 403].includes(state.failure.status) ? "Login required" : "This node is not responding";
}

function failureBanner() {
  const { failure, cluster } = state;
  if ([401, 403].includes(failure.status))
    return h("section.card", empty("lock", failureTitle(), "Log in as a user who may run INFO to see the cluster's status."), h("p.centred", h("button.button.primary", { "data-action": "login" }, "Log in")));
  const others = cluster?.nodes.filter(node => node.id !== cluster.answeredBy && node.state !== "down").slice(0, 3) ?? [];
  return overview.banner("critical", failureTitle(), cluster ? `It last responded at ${moment(state.seenMs)}. The page keeps retrying.` : "The page keeps retrying.", [], [
    overview.findingItem("critical", "The current state of the cluster is unknown", failure.status ? failure.message : "The node is down or unreachable.",
      others.length > 0 ? "Open the dashboard of another node." : "Check whether it is running.",
      others.map(node => h("a.button", { href: `${location.protocol}//${node.httpAddress}/` }, nameOf(node.id)))),
  ]);
}

function setTheme(theme) {
  if (theme)
    document.documentElement.dataset.theme = theme;
}

const ACTIONS = {
  skip: () => main.focus(),
  theme() {
    const isDark = (document.documentElement.dataset.theme ?? (matchMedia("(prefers-color-scheme: dark)").matches ? "dark" : "light")) === "dark";
    setTheme(isDark ? "light" : "dark");
    remembered(storage => storage.setItem("theme", document.documentElement.dataset.theme));
  },
  login: () => logIn(),
  async logout() {
    api.logOut();
    forgetLoaded();
    await refreshVisitor();
  },
  order([order]) {
    state.hotOrder = order;
    loadedMs = 0;
  },
  range: ([ms]) => setChartRange(Number(ms)),
  async disconnect(words) {
    await clients.disconnect(...words);
    loadedMs = 0;
  },
  async change(words) {
    if (await start(words))
      location.hash = "changes";
  },
};

/** A browser may forbid storage; the choice then lasts until the page is left. */
function remembered(use) {
  try {
    return use(localStorage);
  } catch {
    return null;
  }
}

document.addEventListener("click", async event => {
  const [name, ...words] = event.target.closest("[data-action]")?.dataset.action.split(" ") ?? [];
  if (!name)
    return;
  await ACTIONS[name](words);
  await refresh();
});
document.addEventListener("input", event => {
  const choice = event.target.dataset.input;
  if (!choice)
    return;
  state[choice] = event.target.value;
  draw();
});
document.addEventListener("visibilitychange", refresh);
window.addEventListener("hashchange", () => {
  forgetLoaded();
  frameContent.replaceChildren();
  workspace.replaceChildren(); // so that onShown() runs even if only the page's parameters have changed
  main.focus({ preventScroll: true });
  draw();
  window.scrollTo(0, 0);
  load();
});

setTheme(remembered(storage => storage.getItem("theme")));
draw();
refresh();
