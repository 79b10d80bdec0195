// Checks client-side caching while other clients write through other nodes: node cached_reader.js PORT...
// Halfway through, it prints the port of a writer's node, which the test kills. At the end it prints "ok".
"use strict";
const assert = require("node:assert/strict");
const { createClient } = require("redis");

const KEYS = 10;
const WRITES = 60;
const TIMEOUT_MS = 10000;

async function connect(port, options = {}) {
  const client = createClient({ url: `redis://127.0.0.1:${port}`, RESP: 3, ...options });
  client.on("error", () => {});
  await client.connect();
  return client;
}

// Reads through the cache until an invalidation makes the new value visible.
async function awaitValue(reader, key, expected) {
  const deadline = Date.now() + TIMEOUT_MS;
  let value;
  do {
    value = await reader.get(key);
    await new Promise((resolve) => globalThis.setImmediate(resolve));
  } while (value !== expected && Date.now() < deadline);
  assert.equal(value, expected, `${key} is stale`);
}

async function writeAndRead(reader, writers, from) {
  for (let number = from; number < from + WRITES; number++) {
    const writer = writers[number % writers.length];
    const key = `cached:${number % KEYS}`;
    if (number % 3 === 0) {
      await writer.multi().set(key, `${number}`).set("cached:other", "x").exec();
    } else {
      await writer.set(key, `${number}`);
    }
    await awaitValue(reader, key, `${number}`);
  }
  for (let number = from + WRITES - KEYS; number < from + WRITES; number++) {
    assert.equal(await reader.get(`cached:${number % KEYS}`), `${number}`);
  }
}

async function run() {
  const [readerPort, victimPort, survivorPort] = process.argv.slice(2);
  const reader = await connect(readerPort, { clientSideCache: { ttl: 0, maxEntries: 0 } });
  const writers = [await connect(victimPort), await connect(survivorPort)];
  await writeAndRead(reader, writers, 0);

  console.log(victimPort);
  await new Promise((resolve) => writers[0].once("error", resolve));
  writers.shift().destroy();
  await writeAndRead(reader, writers, WRITES);

  const { hitCount, missCount } = reader.clientSideCache.stats();
  assert.ok(hitCount >= KEYS, `${hitCount} cache hits, ${missCount} misses`);
}

run().then(
  () => {
    console.log("ok");
    process.exit(0);
  },
  (error) => {
    console.error(error);
    process.exit(1);
  },
);
