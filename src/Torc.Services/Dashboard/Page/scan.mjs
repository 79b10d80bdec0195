// Finds keys with SCAN, and the elements of a collection with HSCAN, SSCAN or ZSCAN.

import { read } from "./store.mjs";

/**
 * @typedef {import("./bytes.mjs").Bytes} Bytes
 * @typedef {{database: number, pattern: Bytes, type: string}} KeyQuery An empty pattern or type matches every key.
 * @typedef {object} ElementSearch
 * @property {Bytes} pattern An empty pattern matches every element.
 * @property {(examined: number) => boolean} onProgress Called between requests. Returns false to stop the scan.
 */

const COUNT_MAX = 1_000, COUNT_FOR_LONG_NAMES = 10;

/** Torc's SCAN cursor grows evenly from 0 to this value during a scan; see ScanCursor.cs. */
const CURSOR_END = 2 ** 53;

/** Whether a pattern has no glob syntax, so that a direct lookup can replace a scan. */
export function isExactName(pattern) {
  return /^[^*?[\\]+$/.test(pattern);
}

/** The fraction of the database that a key scan has covered. */
export function scannedFraction(cursor) {
  return cursor === null ? 1 : Number(cursor) / CURSOR_END;
}

/**
 * Reads one batch of matching keys. The first cursor is "0", and next is null after the last batch.
 * @type {(query: KeyQuery, cursor: string) => Promise<{names: Bytes[], next: string | null}>}
 */
export async function scanKeys({ database, pattern, type }, cursor) {
  if (isExactName(pattern)) {
    const actualType = await read(database, "TYPE", pattern);
    return { names: actualType !== "none" && (!type || type === actualType) ? [pattern] : [], next: null };
  }
  const filter = [...(pattern ? ["MATCH", pattern] : []), ...(type ? ["TYPE", type] : [])];
  const scan = count => read(database, "SCAN", cursor, ...filter, "COUNT", count);
  const [next, names] = await scan(COUNT_MAX)
    .catch(error => error.code === "too-large" ? scan(COUNT_FOR_LONG_NAMES) : Promise.reject(error));
  return { names, next: next === "0" ? null : next };
}

/**
 * Reads one page of elements. A call may return few matches or none, so this repeats it with a growing COUNT.
 * @param {ElementSearch} search
 * @returns {Promise<import("./pager.mjs").Page>}
 */
export async function scanElements(command, { database, name }, cursor, count, search) {
  const items = [], filter = search.pattern ? ["MATCH", search.pattern] : [];
  let next = cursor ?? "0", batchSize = count, examined = 0;
  do {
    const [following, found] = await read(database, command, name, next, ...filter, "COUNT", batchSize);
    items.push(...found);
    next = following === "0" ? null : following;
    examined += batchSize;
    batchSize = found.length < count / 4 ? Math.min(4 * batchSize, COUNT_MAX) : count;
  } while (items.length < count && next !== null && search.onProgress(examined));
  return { items, next };
}
