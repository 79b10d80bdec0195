// ioredis over TLS with a client certificate: node over_tls.js AUTHORITY CERTIFICATE KEY PORT CLUSTER_PORT
"use strict";
const assert = require("node:assert/strict");
const { randomBytes } = require("node:crypto");
const { readFileSync } = require("node:fs");
const Redis = require("ioredis");

async function check() {
  const [ca, cert, key] = process.argv.slice(2, 5).map((path) => readFileSync(path));
  const [port, clusterPort] = process.argv.slice(5).map(Number);
  const redisOptions = { tls: { ca, cert, key }, maxRetriesPerRequest: 2, commandTimeout: 30000 };
  const client = new Redis({ ...redisOptions, host: "127.0.0.1", port });
  const cluster = new Redis.Cluster([{ host: "127.0.0.1", port: clusterPort }], { redisOptions, slotsRefreshTimeout: 30000 });
  try {
    const large = randomBytes(1500000);
    assert.equal(await client.set("io:large", large), "OK");
    assert.ok(large.equals(await client.getBuffer("io:large")));
    const numbers = Array.from({ length: 300 }, (_, number) => number + 1);
    assert.deepEqual(await Promise.all(numbers.map(() => client.incr("io:count"))), numbers);
    await Promise.all(numbers.map((number) => cluster.set(`io:${number}`, number)));
    assert.deepEqual((await Promise.all(numbers.map((number) => client.get(`io:${number}`)))).map(Number), numbers);
  } finally {
    client.disconnect();
    cluster.disconnect();
  }
}

check().then(() => console.log("ok"));
