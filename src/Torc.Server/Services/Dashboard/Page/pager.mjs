// Shows a long sequence one page at a time, so that neither the node nor the browser ever holds all of it.

import { problem } from "./dialog.mjs";
import { fill, h } from "./dom.mjs";
import { button } from "./parts.mjs";
import { read } from "./store.mjs";

/** @typedef {{items: any[], next: any}} Page next is the cursor of the following page, or null after the last. */

const PAGE_ITEMS = 50, SCAN_CALLS_MAX = 20, SCAN_COUNT_MAX = 1_000;

/**
 * @param {(cursor: any, count: number) => Promise<Page>} load Gets a null cursor for the first page.
 * @param {(page: Page) => any} view
 * @returns {{element: HTMLElement, reload: () => Promise<void>}} The first reload() loads the first page.
 */
export function pager(load, view) {
  let cursors = [null], next = null, turn = 0;
  const body = h("div.stack", h("p.small", "Loading…")), footer = h("div.stack");
  const element = h("div.stack", { tabindex: -1 }, body, footer);
  const position = h("span.small", { role: "status" });
  const previous = button("Previous", () => cursors.length > 1 && go(cursors.slice(0, -1)), ".slim");
  const following = button("Next", () => next !== null && go([...cursors, next]), ".slim");
  const controls = h("div.spread", position, h("div.choices", previous, following));

  async function go(wanted) {
    const ownTurn = ++turn, cursor = wanted.at(-1);
    // Elements may be so large that only one fits in a reply.
    const page = await load(cursor, PAGE_ITEMS)
      .catch(error => error.code === "too-large" ? load(cursor, 1) : Promise.reject(error))
      .catch(error => ({ error, next: null }));
    if (ownTurn !== turn)
      return;
    [cursors, next] = [wanted, page.next];
    const hadFocus = body.contains(document.activeElement);
    fill(body, page.error ? problem(page.error.message) : view(page));
    if (hadFocus)
      element.focus({ preventScroll: true });
    fill(position, `Page ${cursors.length}`);
    // Unlike "disabled", this lets a button keep the keyboard focus.
    previous.setAttribute("aria-disabled", cursors.length === 1);
    following.setAttribute("aria-disabled", next === null);
    if (cursors.length === 1 && next === null)
      fill(footer);
    else if (!footer.contains(controls))
      fill(footer, controls);
  }

  return { element, reload: () => go(cursors) };
}

/**
 * A page of SCAN, HSCAN or SSCAN. A call may return few matches or none, so this repeats it a bounded number of times.
 * @param {(cursor: string) => import("./store.mjs").Command} command Without COUNT.
 * @returns {Promise<Page>}
 */
export async function scanPage(database, command, cursor, count) {
  const items = [];
  let next = cursor ?? "0", step = count;
  for (let calls = 0; calls < SCAN_CALLS_MAX && items.length < count && next !== null; calls++) {
    const [following, found] = await read(database, ...command(next), "COUNT", step);
    items.push(...found);
    next = following === "0" ? null : following;
    step = found.length < count / 4 ? Math.min(4 * step, SCAN_COUNT_MAX) : count;
  }
  return { items, next };
}

/** A page of a sequence that is read by position. range(first, last) includes both ends. @returns {Promise<Page>} */
export async function rangePage(range, cursor, count) {
  const first = cursor ?? 0, found = await range(first, first + count);
  const items = found.slice(0, count).map((item, place) => [first + place, item]);
  return { items, next: found.length > count ? first + count : null };
}
