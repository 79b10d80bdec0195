// Commands of the key browser and the console. Each request is a new connection of the user who is logged in.

import * as api from "./api.mjs";
import { readable } from "./bytes.mjs";
import { refreshAccount } from "./state.mjs";

/**
 * @typedef {import("./bytes.mjs").Bytes} Bytes
 * @typedef {(Bytes | number)[]} Command
 * @typedef {{kind: string, bytes?: Bytes, items?: Reply[]}} Reply Numbers stay text, so that they keep their digits.
 * @typedef {{database: number, name: Bytes}} Key
 * @typedef {[command: Command, expected: Bytes[]]} Condition A read, and the strings and numbers of its reply.
 */

const COMMANDS_MAX = 256;

/** The code is one of the server's: changed, busy, too-large, unsupported, unconfirmed or error. */
export class StoreError extends Error {
  constructor({ code, message }) {
    super(message);
    this.code = code;
  }
}

function encoded(words) {
  return words.map(word => btoa(word));
}

function decoded({ kind, bytes, items }) {
  return items ? { kind, items: items.map(decoded) } : { kind, bytes: atob(bytes) };
}

/** @returns {Promise<{replies: Reply[], hasSecret: boolean, failure?: {code: string, message: string}}>} */
export async function send(database, commands, options = {}) {
  try {
    const answer = await api.data({ database, commands: commands.map(encoded), ...options });
    return { ...answer, replies: answer.replies.map(decoded) };
  } catch (error) {
    if (error.status === 401)
      await refreshAccount();
    throw error.status ? error : new Error("The node did not respond. A write may or may not have been executed.");
  }
}

export function isError(reply) {
  return reply.kind === "Error" || reply.kind === "BulkError";
}

/** A reply as null, Bytes, an array, a Map or a StoreError. */
export function plain(reply) {
  if (isError(reply))
    return new StoreError({ code: "error", message: readable(reply.bytes).replace(/^ERR /, "") });
  if (!reply.items)
    return reply.kind === "Null" ? null : reply.bytes;
  return reply.kind === "Map" ? new Map(pairs(reply.items.map(plain))) : reply.items.map(plain);
}

export function pairs(list) {
  return Array.from({ length: list.length / 2 }, (_, index) => list.slice(2 * index, 2 * index + 2));
}

async function results(database, commands, options) {
  const { replies, failure } = await send(database, commands, options);
  if (failure)
    throw new StoreError(failure);
  return replies.map(plain);
}

function throwIfAnyFailed(values) {
  const error = values.find(value => value instanceof StoreError);
  if (error)
    throw error;
  return values;
}

/** The result of each command. A command that fails yields a StoreError, and does not stop the others. */
export async function readAll(database, commands) {
  const values = [];
  for (let first = 0; first < commands.length; first += COMMANDS_MAX)
    values.push(...await results(database, commands.slice(first, first + COMMANDS_MAX)));
  return values;
}

/** The result of one command; its error is thrown. */
export async function read(database, ...command) {
  return throwIfAnyFailed(await results(database, [command]))[0];
}

/** Like read(), for a change that the user has already confirmed. */
export async function write(database, ...command) {
  return throwIfAnyFailed(await results(database, [command], { isConfirmed: true }))[0];
}

/**
 * Runs the commands as one transaction, if all conditions on the key still hold, and returns their results.
 * @param {Key} key
 * @param {{conditions: Condition[], commands: Command[], conflict?: string}} change The conflict is the message for a
 *   condition that does not hold, where "the value has changed" would be wrong.
 */
export async function writeIf(key, { conditions, commands, conflict }) {
  const options = {
    isConfirmed: true,
    conditions: conditions.map(([command, expected]) =>
      ({ key: btoa(key.name), command: encoded(command), expected: encoded(expected) })),
  };
  try {
    return throwIfAnyFailed(await results(key.database, commands, options));
  } catch (error) {
    throw error.code === "changed" && conflict ? new Error(conflict) : error;
  }
}
