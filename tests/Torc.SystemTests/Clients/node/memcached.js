// Checks two memcached client libraries against the nodes' memcached ports: node memcached.js PORT...
"use strict";
const assert = require("node:assert/strict");
const { promisify } = require("node:util");
const Memcached = require("memcached");
const { MemcacheClient } = require("memcache-client");

const servers = process.argv.slice(2).map((port) => `127.0.0.1:${port}`);
const TIMEOUT_MS = 30000;

/** The "memcached" library shards keys over the servers, and stores each value's type in its flags. */
async function memcached() {
  const sharded = new Memcached(servers, { timeout: TIMEOUT_MS });
  const single = new Memcached(servers[0], { timeout: TIMEOUT_MS });
  const call = (client, name, ...rest) => promisify(client[name]).call(client, ...rest);
  const values = { text: "grüße", object: { list: [1, 2] }, number: 41, bytes: Buffer.from([0, 255, 13]) };
  for (const [key, value] of Object.entries(values)) await call(sharded, "set", key, value, 60);
  assert.deepEqual(await call(single, "getMulti", [...Object.keys(values), "none"]), values);
  assert.equal(await call(sharded, "incr", "number", 1), 42);
  assert.equal(await call(single, "get", "number"), 42);
  const { cas } = await call(sharded, "gets", "text");
  assert.equal(await call(single, "cas", "text", "new", cas, 60), true);
  assert.equal(await call(sharded, "cas", "text", "late", cas, 60), false);
  await assert.rejects(call(sharded, "add", "text", "again", 60), /not stored/);
  await call(sharded, "append", "text", "er");
  assert.equal(await call(sharded, "touch", "text", 600), true);
  assert.equal(await call(single, "get", "text"), "newer");
  assert.equal(await call(sharded, "del", "text"), true);
  assert.equal((await call(sharded, "version"))[0].major, "1");
  assert.ok((await call(single, "stats"))[0].curr_connections > 0);
  await call(single, "flush");
  assert.equal(await call(sharded, "get", "object"), undefined);
}

/** Clients of all nodes add to one list by compare-and-swap; nothing is lost. */
async function memcacheClient() {
  const each = 20;
  const clients = servers.map((server) => new MemcacheClient({ server, cmdTimeout: TIMEOUT_MS }));
  await clients[0].set("list", { entries: [] });
  await Promise.all(
    clients.map(async (client, node) => {
      for (let added = 0; added < each; ) {
        const { value, casUniq } = await client.gets("list");
        try {
          await client.cas("list", { entries: [...value.entries, `${node}:${added}`] }, { casUniq });
          added++;
        } catch (error) {
          assert.equal(error.message, "EXISTS");
        }
      }
    }),
  );
  const { entries } = (await clients[1].get("list")).value;
  assert.equal(entries.length, each * clients.length);
  assert.equal(new Set(entries).size, entries.length);
}

memcached()
  .then(memcacheClient)
  .then(() => console.log("ok"))
  .catch((error) => {
    console.error(error);
    process.exitCode = 1;
  })
  .finally(() => process.exit());
