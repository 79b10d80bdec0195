// The data types that the key browser knows, by the name that TYPE returns.

import { readable } from "./bytes.mjs";
import * as collections from "./collections.mjs";
import { colorOf, fact } from "./components.mjs";
import { h } from "./dom.mjs";
import { jsonField, jsonView, stringView } from "./editors.mjs";
import { elementsView } from "./elements.mjs";
import { bytesField } from "./forms.mjs";
import { read } from "./store.mjs";
import { streamView } from "./stream.mjs";

/**
 * @typedef {object} Type
 * @property {string} title
 * @property {(key: import("./store.mjs").Key, onChanged: () => void) => any} view May be asynchronous.
 * @property {[title: string, command: string, field?: string]} [length] The field is for a command that returns a map.
 * @property {() => import("./forms.mjs").Field[]} [newFields] Their values are passed to add().
 * @property {(name: string, ...values: string[]) => import("./store.mjs").Command} [add] Creates a key.
 */

function collectionType(title, collection, ...length) {
  const { newFields, add } = collection;
  return { title, length, newFields, add, view: (key, onChanged) => elementsView(collection, key, onChanged) };
}

/** A probabilistic type, whose commands begin with a prefix. */
function sketchType(title, prefix) {
  const view = async ({ database, name }) => {
    const values = await read(database, `${prefix}.INFO`, name);
    return [
      h("dl.facts", [...values].map(([label, value]) => fact(label, value ?? "none"))),
      h("p.small", `This type stores only a summary of its items. Use the ${prefix} commands in the console.`),
    ];
  };
  return { title, view };
}

/** @type {Map<string, Type>} */
export const TYPES = new Map([
  ["string", {
    title: "String",
    length: ["Length", "STRLEN"],
    view: stringView,
    newFields: () => [bytesField("Value", "", { rows: 6 })],
    add: (name, value) => ["SET", name, value],
  }],
  ["hash", collectionType("Hash", collections.hash, "Fields", "HLEN")],
  ["list", collectionType("List", collections.list, "Elements", "LLEN")],
  ["set", collectionType("Set", collections.set, "Members", "SCARD")],
  ["zset", collectionType("Sorted set", collections.sortedSet, "Members", "ZCARD")],
  ["stream", { ...collectionType("Stream", collections.stream, "Entries", "XLEN"), view: streamView }],
  ["ReJSON-RL", {
    title: "JSON",
    view: jsonView,
    newFields: () => [jsonField()],
    add: (name, json) => ["JSON.SET", name, "$", json],
  }],
  ["TSDB-TYPE", collectionType("Time series", collections.timeSeries, "Samples", "TS.INFO", "totalSamples")],
  ["MBbloom--", sketchType("Bloom filter", "BF")],
  ["MBbloomCF", sketchType("Cuckoo filter", "CF")],
  ["CMSk-TYPE", sketchType("Count-min sketch", "CMS")],
  ["TopK-TYPE", sketchType("Top-k list", "TOPK")],
  ["TDIS-TYPE", sketchType("T-digest", "TDIGEST")],
]);

/** @returns {Type} */
export function typeOf(name) {
  const view = () => h("p.small", "The dashboard has no viewer for this type. Use its commands in the console.");
  return TYPES.get(name) ?? { title: readable(name), view };
}

/** @param {string | null} name Null if the user may not read the key. */
export function typeBadge(name) {
  const GREY = 6, index = [...TYPES.keys()].indexOf(name);
  const title = name === null ? "No access" : name === "none" ? "Deleted" : typeOf(name).title;
  return h(`span.type.${colorOf(index < 0 ? GREY : index)}`, title);
}
