// Shows a long sequence one page at a time, so that neither the node nor the browser ever holds all of it.

import { button } from "./components.mjs";
import { problem } from "./dialog.mjs";
import { fill, h } from "./dom.mjs";

/** @typedef {{items: any[], next: any}} Page next is the cursor of the following page, or null after the last. */

/** COUNT is only a hint to a scan, so a longer result is split into pages of SHOWN_MAX items. */
const PAGE_ITEMS = 50, SHOWN_MAX = 100;

/**
 * @param {(cursor: any, count: number) => Promise<Page>} load Gets a null cursor for the first page.
 * @param {(page: Page & {isFirst: boolean}) => any} view
 * @returns {{element: HTMLElement, reload: () => Promise<void>}} The first reload() loads the first page.
 */
export function pager(load, view) {
  // The start of each page up to the current one, and of the following page.
  let starts = [{ cursor: null, skip: 0 }], next = null, loaded = null, latestRequest = 0;
  const body = h("div.stack", h("p.small", "Loading…")), footer = h("div.stack");
  const element = h("div.stack", { tabindex: -1 }, body, footer);
  const position = h("span.small", { role: "status" });
  const previousButton = button("Previous", () => starts.length > 1 && go(starts.slice(0, -1)), ".slim");
  const nextButton = button("Next", () => next !== null && go([...starts, next]), ".slim");
  const controls = h("div.spread", position, h("div.choices", previousButton, nextButton));

  /** Elements may be so large that only one fits in a reply. */
  function fetchPage(cursor) {
    return load(cursor, PAGE_ITEMS)
      .catch(error => error.code === "too-large" ? load(cursor, 1) : Promise.reject(error))
      .catch(error => ({ error, items: [], next: null }));
  }

  async function go(wanted, isReload = false) {
    const request = ++latestRequest, { cursor, skip } = wanted.at(-1), end = skip + SHOWN_MAX;
    const page = !isReload && cursor === starts.at(-1).cursor ? loaded : await fetchPage(cursor);
    if (request !== latestRequest)
      return;
    [starts, loaded] = [wanted, page];
    next = page.items.length > end ? { cursor, skip: end } : page.next === null ? null : { cursor: page.next, skip: 0 };
    const hadFocus = body.contains(document.activeElement), items = page.items.slice(skip, end);
    fill(body, page.error ? problem(page.error.message) : view({ ...page, items, isFirst: starts.length === 1 }));
    if (hadFocus)
      element.focus({ preventScroll: true });
    fill(position, `Page ${starts.length}`);
    // Unlike "disabled", this lets a button keep the keyboard focus.
    previousButton.setAttribute("aria-disabled", starts.length === 1);
    nextButton.setAttribute("aria-disabled", next === null);
    if (starts.length === 1 && next === null)
      fill(footer);
    else if (!footer.contains(controls))
      fill(footer, controls);
  }

  return { element, reload: () => go(starts, true) };
}

/** A page of a sequence that is read by position. range(first, last) includes both ends. @returns {Promise<Page>} */
export async function rangePage(range, cursor, count) {
  const first = cursor ?? 0, found = await range(first, first + count);
  const items = found.slice(0, count).map((item, index) => [first + index, item]);
  return { items, next: found.length > count ? first + count : null };
}
