// Deletes all keys that match a search. The browser drives the deletion in batches, so closing the page stops it.

import { bytesLabel } from "./bytes.mjs";
import { ask, problem } from "./dialog.mjs";
import { fill, h } from "./dom.mjs";
import { plural } from "./format.mjs";
import { scanKeys, scannedFraction } from "./scan.mjs";
import { write } from "./store.mjs";
import { typeOf } from "./types.mjs";

const KEYS_PER_BATCH = 100, EXAMPLES_MAX = 5;

function confirmation({ database, pattern, type }, found, isScanComplete) {
  const matches = plural(found.length, "key");
  return [
    h("p", "Every key", type && ` of type ${typeOf(type).title}`, " that matches ", bytesLabel(pattern || "*"),
      ` will be deleted from database ${database}. This cannot be undone.`),
    h("p.strong", isScanComplete
      ? `The search found ${matches}:`
      : `The search has found ${matches} so far. Matches in the rest of the database will be deleted too.`),
    h("div", found.slice(0, EXAMPLES_MAX).map(name => h("div", bytesLabel(name))), found.length > EXAMPLES_MAX && "…"),
  ];
}

/**
 * Asks for confirmation, deletes the keys and reports the result. Returns false if the user declined.
 * @param {import("./scan.mjs").KeyQuery} query
 * @param {import("./bytes.mjs").Bytes[]} found The matches so far, which the confirmation shows.
 */
export async function deleteMatches(query, found, isScanComplete) {
  if (!await ask("Delete all matching keys?", confirmation(query, found, isScanComplete), "Delete all", ".danger"))
    return false;
  const status = h("p", "Scanning…"), progress = h("progress", { value: 0, "aria-label": "Deletion progress" });
  let cursor = "0", batch = [], deleted = 0, isStopped = false, failure = null;
  const hasMore = () => cursor !== null || batch.length > 0;
  ask("Deleting keys", [status, progress], null, "", "Stop").then(() => (isStopped = true));
  try {
    while (hasMore() && !isStopped) {
      if (batch.length > 0)
        deleted += Number(await write(query.database, "UNLINK", ...batch.splice(0, KEYS_PER_BATCH)));
      else
        ({ names: batch, next: cursor } = await scanKeys(query, cursor));
      fill(status, `${plural(deleted, "key")} deleted so far.`);
      progress.value = scannedFraction(cursor);
    }
  } catch (error) {
    failure = problem(error.message);
  }
  const title = failure ? "Deletion failed" : hasMore() ? "Deletion stopped" : "Deletion finished";
  await ask(title, [h("p", `Deleted ${plural(deleted, "key")}.`), failure]);
  return true;
}
