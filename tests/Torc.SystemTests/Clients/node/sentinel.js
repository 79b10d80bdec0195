// ioredis configured for Sentinel: node sentinel.js PASSWORD SENTINEL_PORT...
// For each input line, it adds the line to a set, and prints the size of the set and the port of its node.
"use strict";
const { createInterface } = require("node:readline");
const Redis = require("ioredis");

async function run() {
  const [password, ...ports] = process.argv.slice(2);
  const client = new Redis({
    name: "mymaster",
    sentinels: ports.map((port) => ({ host: "127.0.0.1", port: Number(port) })),
    password,
    sentinelPassword: password,
    failoverDetector: true,
  });
  for await (const member of createInterface({ input: process.stdin })) {
    await client.sadd("ioredis", member);
    const port = /tcp_port:(\d+)/.exec(await client.info("server"))[1];
    console.log(`${await client.scard("ioredis")} ${port}`);
  }
  client.disconnect();
}

run();
