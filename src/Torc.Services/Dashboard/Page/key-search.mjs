// Runs one search of the key browser, and shows its progress and results. The scan continues until it has enough
// matches, reaches the end of the database, is stopped by the user, or its element is removed from the page.

import { deleteMatches } from "./bulk-delete.mjs";
import { button, empty } from "./components.mjs";
import { problem } from "./dialog.mjs";
import { fill, h, render } from "./dom.mjs";
import { count, plural } from "./format.mjs";
import { KeyList } from "./key-list.mjs";
import { isExactName, scanKeys, scannedFraction } from "./scan.mjs";
import { read } from "./store.mjs";

const MATCHES_PER_SCAN = 5_000, MATCHES_MAX = 100_000;

export class KeySearch {
  /** The matches so far, sorted. */
  names = [];
  #cursor = "0";
  /** "idle", "scanning", or "stopping" while the last request is still in flight. */
  #phase = "idle";
  #error = null;
  #databaseSize = null;
  #summary = h("p.small", { role: "status" });
  #progress = h("progress", { "aria-label": "Scan progress" });
  #message = h("div.stack");
  #scanButton = button("Stop", () => this.#toggleScan(), ".slim");
  #deleteButton;

  /** @param {import("./scan.mjs").KeyQuery} query */
  constructor(query, onChoose, onBulkDeleted) {
    this.query = query;
    this.list = new KeyList(query.database, onChoose);
    this.#deleteButton = button("Delete matches…", async () => {
      if (await deleteMatches(query, this.names, this.#cursor === null))
        onBulkDeleted();
    }, ".slim.risky");
    this.element = h("div.stack",
      h("div.spread", this.#summary, h("div.choices", this.#deleteButton, this.#scanButton)),
      this.#progress, this.#message, this.list.element);
  }

  /** Call this after adding the element to the page. */
  async start() {
    await Promise.all([this.#scan(), this.#countKeys()]);
  }

  /** Removes a deleted key from the results, without scanning again. */
  remove(name) {
    this.#setNames(this.names.filter(other => other !== name));
    this.#countKeys();
  }

  /** The total is omitted if DBSIZE fails, for example because the user may not run it. */
  async #countKeys() {
    this.#databaseSize = await read(this.query.database, "DBSIZE").then(Number, () => null);
    this.#draw();
  }

  #toggleScan() {
    if (this.#phase === "idle")
      this.#scan();
    else
      this.#phase = "stopping";
  }

  async #scan() {
    const limit = Math.min(this.names.length + MATCHES_PER_SCAN, MATCHES_MAX);
    const needsMore = () => this.#cursor !== null && this.names.length < limit;
    this.#phase = "scanning";
    this.#error = null;
    try {
      while (this.#phase === "scanning" && this.element.isConnected && needsMore()) {
        this.#draw();
        const { names, next } = await scanKeys(this.query, this.#cursor);
        this.#cursor = next;
        if (names.length > 0 && this.element.isConnected)
          this.#setNames([...this.names, ...names].sort());
      }
    } catch (error) {
      this.#error = error;
    }
    this.#phase = "idle";
    this.#draw();
  }

  #setNames(names) {
    this.names = names;
    this.list.update({ names });
  }

  #draw() {
    const { pattern, type } = this.query, found = this.names.length;
    const isComplete = this.#cursor === null, isFiltered = pattern !== "" || type !== "";
    const fraction = scannedFraction(this.#cursor);
    render(this.#summary, [
      isFiltered ? plural(found, "match", "matches") : plural(found, "key"),
      !isComplete && `${Math.floor(100 * fraction)}% scanned`,
      (isFiltered || !isComplete) && this.#databaseSize !== null && `${plural(this.#databaseSize, "key")} in total`,
    ].filter(Boolean).join(" · "));
    this.#summary.ariaBusy = this.#phase !== "idle";
    Object.assign(this.#progress, { value: fraction, hidden: isComplete });
    render(this.#scanButton, this.#phase === "idle" ? "Scan more" : "Stop");
    this.#scanButton.hidden = isComplete || found >= MATCHES_MAX;
    this.#deleteButton.hidden = !isFiltered || found === 0 || isExactName(pattern);
    fill(this.#message,
      this.#error && problem(this.#error.message),
      !isComplete && found >= MATCHES_MAX
        && h("p.small", `The list is limited to ${count(MATCHES_MAX)} keys. Use a narrower pattern.`),
      isComplete && found === 0 && (isFiltered
        ? empty("indexes", "No matching keys", "A pattern must match the whole name. Try *word* to match a part.")
        : empty("keys", `No keys in database ${this.query.database}`, "Create a key, or choose another database.")));
  }
}
