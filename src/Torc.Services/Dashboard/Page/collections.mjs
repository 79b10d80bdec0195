// How the key browser reads and changes the elements of each kind of collection. elements.mjs shows them.
//
// A change to an element carries the condition that the element is still as it was shown. No change rewrites the whole
// key, so the TTL and the elements on other pages are never affected.

import { bytesLabel } from "./bytes.mjs";
import { h } from "./dom.mjs";
import { duration, NONE } from "./format.mjs";
import { bytesField, submitFields, textField, ttlField } from "./forms.mjs";
import { rangePage } from "./pager.mjs";
import { isExactName, scanElements } from "./scan.mjs";
import { pairs, read, write } from "./store.mjs";

/**
 * @typedef {import("./store.mjs").Command} Command
 * @typedef {import("./store.mjs").Condition} Condition
 * @typedef {import("./forms.mjs").Field} Field
 * @typedef {import("./store.mjs").Key} Key
 * @typedef {import("./scan.mjs").ElementSearch} ElementSearch
 * @typedef {object} Collection Functions that build commands take the key's name first.
 * @property {string} noun What an element is called. An element is an array whose first item identifies it.
 * @property {string[]} columns
 * @property {(key: Key, cursor: any, count: number, search: ElementSearch) => Promise<import("./pager.mjs").Page>} page
 * @property {boolean} [isSearchable] Whether page() applies the search pattern.
 * @property {(key: Key, element: any[], title: string) => Promise<void>} [editTtl] Opens a dialog with this title.
 * @property {(element: any[]) => any[]} cells
 * @property {() => Field[]} newFields Their values are passed to add(), append() and absent().
 * @property {(name: string, ...values: string[]) => Command} add Creates the key if necessary.
 * @property {(name: string, ...values: string[]) => Command} [append] Never creates the key, so needs no transaction.
 * @property {(name: string, ...values: string[]) => Condition} [absent] The new element does not exist yet.
 * @property {(element: any[]) => Field[]} fields Their values are passed to edit().
 * @property {(name: string, element: any[], ...values: string[]) => Command[]} [edit]
 * @property {(name: string, element: any[]) => Command[]} remove
 * @property {(name: string, element: any[]) => Condition} [unchanged]
 */

const MULTILINE = { rows: 6 }, FIXED = { readonly: true }, STREAM_FIELDS_SHOWN_MAX = 10;
const DATE_STYLE = { dateStyle: "medium", timeStyle: "medium" };

/** Reads a page of [name, value] pairs, with the lookup command for an exact name and the scan command otherwise. */
async function findPairs(lookupCommand, scanCommand, key, cursor, count, search) {
  if (isExactName(search.pattern)) {
    const value = await read(key.database, lookupCommand, key.name, search.pattern);
    return { items: value === null ? [] : [[search.pattern, value]], next: null };
  }
  const { items, next } = await scanElements(scanCommand, key, cursor, count, search);
  return { items: pairs(items), next };
}

/** The TTL of each hash field in milliseconds: -1 if it has none, and -2 if the field does not exist. */
async function fieldTtls({ database, name }, fields) {
  return (await read(database, "HPTTL", name, "FIELDS", fields.length, ...fields)).map(Number);
}

/** @type {Collection} */
export const hash = {
  noun: "field",
  columns: ["Field", "Value", "TTL"],
  isSearchable: true,
  async page(key, cursor, count, search) {
    const { items, next } = await findPairs("HGET", "HSCAN", key, cursor, count, search);
    // The fields are still shown if their TTLs cannot be read, for example because the user may not run HPTTL.
    const ttls = items.length === 0 ? [] : await fieldTtls(key, items.map(([field]) => field)).catch(() => []);
    return { items: items.map((pair, index) => [...pair, ttls[index]]), next };
  },
  cells: ([field, value, ttlMs]) =>
    [bytesLabel(field), bytesLabel(value),
      h("span.small", ttlMs >= 0 ? duration(ttlMs / 1000) : ttlMs === -1 ? "No expiry" : NONE)],
  async editTtl(key, [field], title) {
    const [ttlMs] = await fieldTtls(key, [field]);
    await submitFields(title, [ttlField(ttlMs)], "Save", async seconds => {
      const command = seconds === "" ? ["HPERSIST", key.name] : ["HEXPIRE", key.name, seconds];
      const [result] = await write(key.database, ...command, "FIELDS", 1, field);
      if (result === "-2")
        throw new Error("The field no longer exists.");
    });
  },
  newFields: () => [bytesField("Field"), bytesField("Value", "", MULTILINE)],
  add: (name, field, value) => ["HSET", name, field, value],
  absent: (name, field) => [["HEXISTS", name, field], ["0"]],
  fields: ([, value]) => [bytesField("Value", value, MULTILINE)],
  // HSET would remove the field's own TTL.
  edit: (name, [field], value) => [["HSETEX", name, "KEEPTTL", "FIELDS", 1, field, value]],
  remove: (name, [field]) => [["HDEL", name, field]],
  unchanged: (name, [field, value]) => [["HGET", name, field], [value]],
};

/** @type {Collection} */
export const list = {
  noun: "element",
  columns: ["Index", "Value"],
  page: ({ database, name }, cursor, count) =>
    rangePage((first, last) => read(database, "LRANGE", name, first, last), cursor, count),
  cells: ([index, value]) => [`${index}`, bytesLabel(value)],
  newFields: () => [bytesField("Value", "", MULTILINE)],
  add: (name, value) => ["RPUSH", name, value],
  append: (name, value) => ["RPUSHX", name, value],
  fields: ([, value]) => [bytesField("Value", value, MULTILINE)],
  edit: (name, [index], value) => [["LSET", name, index, value]],
  // No command removes by index, so the element first gets a value that no other element has.
  remove(name, [index]) {
    const marker = `removed-${crypto.getRandomValues(new Uint32Array(4)).join("-")}`;
    return [["LSET", name, index, marker], ["LREM", name, 1, marker]];
  },
  unchanged: (name, [index, value]) => [["LINDEX", name, index], [value]],
};

/** @type {Collection} */
export const set = {
  noun: "member",
  columns: ["Member"],
  isSearchable: true,
  async page(key, cursor, count, search) {
    if (isExactName(search.pattern)) {
      const isMember = await read(key.database, "SISMEMBER", key.name, search.pattern) === "1";
      return { items: isMember ? [[search.pattern]] : [], next: null };
    }
    const { items, next } = await scanElements("SSCAN", key, cursor, count, search);
    return { items: items.map(member => [member]), next };
  },
  cells: ([member]) => [bytesLabel(member)],
  newFields: () => [bytesField("Member", "", MULTILINE)],
  add: (name, member) => ["SADD", name, member],
  absent: (name, member) => [["SISMEMBER", name, member], ["0"]],
  fields: ([member]) => [bytesField("Member", member, MULTILINE)],
  // Adding comes first, because a set that is empty for a moment loses its TTL.
  edit: (name, [old], member) => [["SADD", name, member], ...(member === old ? [] : [["SREM", name, old]])],
  remove: (name, [member]) => [["SREM", name, member]],
  unchanged: (name, [member]) => [["SISMEMBER", name, member], ["1"]],
};

/** @type {Collection} */
export const sortedSet = {
  noun: "member",
  columns: ["Member", "Score"],
  isSearchable: true,
  async page(key, cursor, count, search) {
    if (search.pattern)
      return findPairs("ZSCORE", "ZSCAN", key, cursor, count, search);
    const range = (first, last) => read(key.database, "ZRANGE", key.name, first, last, "WITHSCORES");
    const { items, next } = await rangePage(range, cursor, count);
    return { items: items.map(([, element]) => element), next };
  },
  cells: ([member, score]) => [bytesLabel(member), score],
  newFields: () => [bytesField("Member"), textField("Score", "0")],
  add: (name, member, score) => ["ZADD", name, score, member],
  absent: (name, member) => [["ZSCORE", name, member], []],
  fields: ([member, score]) => [textField("Score", score), bytesField("Member", member, FIXED)],
  edit: (name, [member], score) => [["ZADD", name, score, member]],
  remove: (name, [member]) => [["ZREM", name, member]],
  unchanged: (name, [member, score]) => [["ZSCORE", name, member], [score]],
};

/** Builds a page from up to count + 1 elements. The extra element's ID or timestamp starts the next page. */
function newestFirst(found, count) {
  return { items: found.slice(0, count), next: found[count]?.[0] ?? null };
}

function withTime(text, ms) {
  const date = new Date(ms), isDate = !Number.isNaN(date.getTime());
  return [h("code", text), isDate && h("span.small.below", date.toLocaleString("en-GB", DATE_STYLE))];
}

/** @type {Collection} The entries of a stream cannot be changed, only added and removed. */
export const stream = {
  noun: "entry",
  columns: ["ID", "Fields"],
  page: async ({ database, name }, cursor, count) =>
    newestFirst(await read(database, "XREVRANGE", name, cursor ?? "+", "-", "COUNT", count + 1), count),
  cells: ([id, fields]) => [withTime(id, parseInt(id, 10)), [
    pairs(fields).slice(0, STREAM_FIELDS_SHOWN_MAX)
      .map(([field, value]) => h("div", bytesLabel(field), ": ", bytesLabel(value))),
    fields.length > 2 * STREAM_FIELDS_SHOWN_MAX && "…",
  ]],
  newFields: () => [bytesField("Field"), bytesField("Value", "", MULTILINE), textField("ID (* for the next)", "*")],
  add: (name, field, value, id) => ["XADD", name, id, field, value],
  append: (name, field, value, id) => ["XADD", name, "NOMKSTREAM", id, field, value],
  fields: ([, fields]) => pairs(fields).map(([field, value]) =>
    bytesField(bytesLabel(field).textContent, value, { rows: 2, ...FIXED })),
  remove: (name, [id]) => [["XDEL", name, id]],
};

/** @type {Collection} */
export const timeSeries = {
  noun: "sample",
  columns: ["Timestamp", "Value"],
  page: async ({ database, name }, cursor, count) =>
    newestFirst(await read(database, "TS.REVRANGE", name, "-", cursor ?? "+", "COUNT", count + 1), count),
  cells: ([time, value]) => [withTime(time, Number(time)), value],
  newFields: () => [textField("Value"), textField("Timestamp in milliseconds (* for now)", "*")],
  add: (name, value, time) => ["TS.ADD", name, time, value, "ON_DUPLICATE", "BLOCK"],
  fields: ([, value]) => [textField("Value", value)],
  edit: (name, [time], value) => [["TS.ADD", name, time, value, "ON_DUPLICATE", "LAST"]],
  remove: (name, [time]) => [["TS.DEL", name, time, time]],
  unchanged: (name, [time, value]) => [["TS.RANGE", name, time, time], [time, value]],
};
