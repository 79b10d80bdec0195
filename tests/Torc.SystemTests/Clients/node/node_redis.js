// The client matrix checks for node-redis. See session.js for the protocol.
"use strict";
const { createClient, createCluster } = require("redis");
const { keys, mode, ownKey, ports, countCorrect, serve, sleep, crossSlotKeys, sameSlotKeys } = require("./session");

/** @type {any} */
let client;

/**
 * The library pipelines concurrent calls automatically. A cluster client sends one pipeline to each node.
 * @param {string[]} counters
 */
async function increments(counters) {
  const replies = await Promise.all(counters.flatMap((key, index) => [client.set(key, index), client.incr(key)]));
  return counters.filter((_, index) => replies[2 * index + 1] === index + 1).length;
}

serve({
  async connect() {
    client?.destroy();
    client = mode === "plain"
      ? createClient({ socket: { host: "127.0.0.1", port: ports[0] } })
      : createCluster({ rootNodes: ports.map((port) => ({ url: `redis://127.0.0.1:${port}` })), useReplicas: mode === "replicas" });
    client.on("error", () => {});
    await client.connect();
    return "connected";
  },
  write: async () => (await Promise.all(keys.map((key) => client.set(key, `value of ${key}`)))).filter((reply) => reply === "OK").length,
  read: async () => countCorrect(keys, await Promise.all(keys.map((key) => client.get(key)))),
  dbsize: () => client.dbSize(),
  async scan() {
    const found = [];
    let cursor = "0";
    do {
      const page = await client.scan(cursor, { COUNT: 7 });
      found.push(...page.keys);
      cursor = page.cursor;
    } while (cursor !== "0");
    return `${found.length} ${new Set(found).size}`;
  },
  keys: async () => (await client.keys("matrix:*")).length,
  mget: async () => countCorrect(crossSlotKeys, await client.mGet(crossSlotKeys)),
  "mget-slot": async () => countCorrect(sameSlotKeys, await client.mGet(sameSlotKeys)),
  pipeline: () => increments(Array.from({ length: 50 }, (_, index) => ownKey(`pipeline:${index}`))),
  "pipeline-slot": () => increments(Array.from({ length: 50 }, (_, index) => ownKey(`{pipeline}:${index}`))),
  async expire() {
    await client.set(ownKey("brief"), "x", { expiration: { type: "PX", value: 100 } });
    return client.set(ownKey("mortal"), "x", { expiration: { type: "EX", value: 100 } });
  },
  ttl: () => client.ttl(ownKey("mortal")),
  async gone() {
    await sleep(200);
    return (await client.get(ownKey("brief"))) ?? "gone";
  },
  async error() {
    await client.set(ownKey("word"), "x");
    return client.incr(ownKey("word"));
  },
  async flush() {
    await client.flushAll();
    return client.dbSize();
  },
});
