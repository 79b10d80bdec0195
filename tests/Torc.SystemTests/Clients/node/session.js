// Shared code for the Node.js clients of the client matrix (../Matrix/matrix.json). A client reads one check name per
// line, and prints one answer per line.
"use strict";
const readline = require("node:readline");

const [mode, name, ...ports] = process.argv.slice(2);

/** How to connect: "plain", "cluster", or "replicas" for a cluster client that prefers them for reads. */
exports.mode = mode;
/** The ports of nodes on loopback. */
exports.ports = ports.map(Number);

/** The keys that every client writes and reads, three in each slot. */
exports.keys = Array.from({ length: 300 }, (_, index) => `matrix:{${index % 100}}:${index}`);
/** Twenty keys in twenty different slots. */
exports.crossSlotKeys = exports.keys.slice(0, 20);
/** The three keys of one slot. */
exports.sameSlotKeys = [0, 100, 200].map((index) => exports.keys[index]);

/**
 * A key that only this client uses.
 * @param {string} suffix
 * @returns {string}
 */
exports.ownKey = (suffix) => `${name}:${suffix}`;

/**
 * How many of the keys have the value that was written.
 * @param {string[]} keys
 * @param {(string | null)[]} values
 * @returns {number}
 */
exports.countCorrect = (keys, values) => keys.filter((key, index) => values[index] === `value of ${key}`).length;

/**
 * @param {number} ms
 * @returns {Promise<void>}
 */
exports.sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

/**
 * Answers until standard input ends.
 * @param {Record<string, () => Promise<unknown>>} checks
 */
exports.serve = async (checks) => {
  for await (const check of readline.createInterface({ input: process.stdin })) {
    let answer;
    try {
      answer = check in checks ? await checks[check]() : "no such check";
    } catch (error) {
      answer = `error: ${error.message}`;
    }
    console.log(String(answer).replaceAll("\n", " "));
  }
  process.exit(0);
};
