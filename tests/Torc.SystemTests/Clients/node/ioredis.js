// The client matrix checks for ioredis. See session.js for the protocol.
"use strict";
const Redis = require("ioredis");
const { keys, mode, ownKey, ports, countCorrect, serve, sleep, crossSlotKeys, sameSlotKeys } = require("./session");

/** @type {any} */
let client;

/** A cluster client leaves it to the application to ask every master. */
const masters = () => (mode === "plain" ? [client] : client.nodes("master"));

const size = async () => (await Promise.all(masters().map((node) => node.dbsize()))).reduce((sum, one) => sum + one, 0);

/** @param {string[]} counters */
async function increments(counters) {
  const pipeline = client.pipeline();
  counters.forEach((key, index) => pipeline.set(key, index).incr(key));
  const replies = await pipeline.exec();
  const failed = replies.find(([error]) => error);
  if (failed) throw failed[0];
  return counters.filter((_, index) => replies[2 * index + 1][1] === index + 1).length;
}

serve({
  async connect() {
    client?.disconnect();
    client = mode === "plain"
      ? new Redis({ host: "127.0.0.1", port: ports[0] })
      : new Redis.Cluster(ports.map((port) => ({ host: "127.0.0.1", port })), { scaleReads: mode === "replicas" ? "slave" : "master" });
    client.on("error", () => {});
    await new Promise((resolve) => client.once("ready", resolve));
    return "connected";
  },
  write: async () => (await Promise.all(keys.map((key) => client.set(key, `value of ${key}`)))).filter((reply) => reply === "OK").length,
  read: async () => countCorrect(keys, await Promise.all(keys.map((key) => client.get(key)))),
  dbsize: size,
  async scan() {
    const found = [];
    for (const node of masters())
      for await (const page of node.scanStream({ count: 7 })) found.push(...page);
    return `${found.length} ${new Set(found).size}`;
  },
  keys: async () => (await Promise.all(masters().map((node) => node.keys("matrix:*")))).flat().length,
  mget: async () => countCorrect(crossSlotKeys, await client.mget(crossSlotKeys)),
  "mget-slot": async () => countCorrect(sameSlotKeys, await client.mget(sameSlotKeys)),
  pipeline: () => increments(Array.from({ length: 50 }, (_, index) => ownKey(`pipeline:${index}`))),
  "pipeline-slot": () => increments(Array.from({ length: 50 }, (_, index) => ownKey(`{pipeline}:${index}`))),
  async expire() {
    await client.set(ownKey("brief"), "x", "PX", 100);
    return client.set(ownKey("mortal"), "x", "EX", 100);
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
    await Promise.all(masters().map((node) => node.flushall()));
    return size();
  },
});
