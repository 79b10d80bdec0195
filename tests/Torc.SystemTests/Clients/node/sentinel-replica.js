// ioredis configured for a replica: node sentinel-replica.js PASSWORD SENTINEL_PORT
// For each input line, it prints the value of that key and the client port of the node that it uses.
"use strict";
const { createInterface } = require("node:readline");
const Redis = require("ioredis");

async function run() {
  const [password, port] = process.argv.slice(2);
  const sentinels = [{ host: "127.0.0.1", port: Number(port) }];
  const client = new Redis({ name: "mymaster", role: "slave", sentinels, password });
  for await (const key of createInterface({ input: process.stdin })) {
    console.log(await client.get(key), /tcp_port:(\d+)/.exec(await client.info("server"))[1]);
  }
  client.disconnect();
}

run();
