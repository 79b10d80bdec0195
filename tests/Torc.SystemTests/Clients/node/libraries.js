// Checks Node.js libraries that are built on Redis: node libraries.js CHECK PORT...
"use strict";
const assert = require("node:assert/strict");
const { createServer } = require("node:http");
const { once } = require("node:events");
const Redis = require("ioredis");

const [check, ...ports] = process.argv.slice(2);
const closers = [];
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

/** Returns an ioredis client for each node. */
function clients() {
  const nodes = ports.map((port) => new Redis({ host: "127.0.0.1", port: Number(port) }));
  closers.push(() => nodes.forEach((node) => node.disconnect()));
  return nodes;
}

/** Returns a node-redis client for the node with the given index. */
async function nodeRedis(at = 0) {
  const client = require("redis").createClient({ socket: { host: "127.0.0.1", port: Number(ports[at % ports.length]) } });
  client.on("error", () => {});
  closers.push(() => client.destroy());
  await client.connect();
  return client;
}

/** Starts an HTTP server on loopback, and returns its port. */
async function listen(server) {
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  closers.push(() => server.closeAllConnections());
  return server.address().port;
}

const checks = {
  /** The limiter admits exactly its limit when requests arrive concurrently through all nodes. */
  async rateLimiter() {
    const { BurstyRateLimiter, RateLimiterRedis } = require("rate-limiter-flexible");
    const nodes = clients();
    const limiters = nodes.map((storeClient) => new RateLimiterRedis({ storeClient, keyPrefix: "limit", points: 10, duration: 60, blockDuration: 120 }));
    const answers = await Promise.allSettled(Array.from({ length: 30 }, (_, index) => limiters[index % limiters.length].consume("ada")));
    assert.equal(answers.filter(({ status }) => status === "fulfilled").length, 10);
    const refused = answers.find(({ status }) => status === "rejected").reason;
    assert.ok(refused.msBeforeNext > 0 && refused.remainingPoints === 0, JSON.stringify(refused));
    assert.ok((await limiters[0].get("ada")).msBeforeNext > 60000, "blocked for longer");
    await limiters[0].delete("ada");
    assert.equal((await limiters.at(-1).consume("ada", 4)).remainingPoints, 6);
    assert.equal((await limiters[0].reward("ada", 1)).consumedPoints, 3);
    const bursty = new BurstyRateLimiter(
      new RateLimiterRedis({ storeClient: nodes[0], keyPrefix: "steady", points: 1, duration: 60 }),
      new RateLimiterRedis({ storeClient: nodes[0], keyPrefix: "burst", points: 2, duration: 60 }),
    );
    for (let request = 0; request < 3; request++) await bursty.consume("bob");
    await assert.rejects(bursty.consume("bob"), (reason) => reason.msBeforeNext > 0);
  },

  /** Redlock provides mutual exclusion. */
  async redlock() {
    const Redlock = require("redlock");
    const nodes = clients();
    const locks = nodes.map((node) => new Redlock([node], { retryCount: -1, retryDelay: 20, retryJitter: 20 }));
    let holders = 0;
    let total = 0;
    await Promise.all(
      Array.from({ length: 12 }, async (_, index) => {
        const lock = await locks[index % locks.length].lock("lock:till", 20000);
        assert.equal(++holders, 1);
        const before = total;
        await sleep(2);
        total = before + 1;
        holders--;
        await lock.unlock();
      }),
    );
    assert.equal(total, 12);
    const held = await locks[0].lock(["lock:a", "lock:b"], 20000);
    const noRetries = new Redlock([nodes.at(-1)], { retryCount: 0 });
    await assert.rejects(noRetries.lock("lock:b", 1000), /unable to lock|attempts to lock/i);
    const extended = await held.extend(40000);
    assert.ok((await nodes[0].pttl("lock:a")) > 20000);
    await extended.unlock();
    await (await noRetries.lock("lock:b", 1000)).unlock();
  },

  /** A visitor's session is the same at every server, whichever node it uses. */
  async session() {
    const express = require("express");
    const session = require("express-session");
    const { RedisStore } = require("connect-redis");
    const servers = [];
    const stores = [];
    for (let at = 0; at < 2; at++) {
      const store = new RedisStore({ client: await nodeRedis(at), prefix: "web:" });
      const app = express();
      app.use(session({ store, secret: "for a test", resave: false, saveUninitialized: false, cookie: { maxAge: 60000 } }));
      app.get("/count", (request, response) => response.send(`${(request.session.count = (request.session.count ?? 0) + 1)}`));
      app.get("/leave", (request, response) => request.session.destroy((error) => response.send(String(error ?? "gone"))));
      servers.push(await listen(createServer(app)));
      stores.push(store);
    }
    let cookie = "";
    const visit = async (at, path) => {
      const answer = await globalThis.fetch(`http://127.0.0.1:${servers[at % 2]}${path}`, { headers: { cookie } });
      cookie = answer.headers.get("set-cookie")?.split(";")[0] ?? cookie;
      return answer.text();
    };
    for (let count = 1; count <= 20; count++) assert.equal(await visit(count, "/count"), `${count}`);
    const all = (at) => new Promise((resolve, reject) => stores[at].all((error, sessions) => (error ? reject(error) : resolve(sessions))));
    assert.deepEqual((await all(1)).map(({ count }) => count), [20]);
    assert.equal(await visit(0, "/leave"), "gone");
    assert.equal(await visit(1, "/count"), "1");
    await new Promise((resolve) => stores[0].clear(resolve));
    assert.deepEqual(await all(1), []);
  },

  /** Socket.IO clients on two servers receive each other's events through pub/sub. */
  socketsByChannels: () =>
    sockets(async (at) => {
      const [publisher, subscriber] = [clients()[at % ports.length], clients()[at % ports.length]];
      return require("@socket.io/redis-adapter").createAdapter(publisher, subscriber, { requestsTimeout: 20000 });
    }),

  /** The same check with sharded pub/sub. */
  socketsByShards: () =>
    sockets(async (at) => require("@socket.io/redis-adapter").createShardedAdapter(await nodeRedis(at), await nodeRedis(at))),

  /** The same check with a stream. */
  socketsByStream: () => sockets(async (at) => require("@socket.io/redis-streams-adapter").createAdapter(await nodeRedis(at))),
};

async function sockets(adapterOf) {
  const { Server } = require("socket.io");
  const { io } = require("socket.io-client");
  const servers = [];
  const browsers = [];
  for (let at = 0; at < 2; at++) {
    const http = createServer();
    const server = new Server(http, { adapter: await adapterOf(at) });
    server.on("connection", (socket) => {
      socket.on("join", async (room, joined) => {
        await socket.join(room);
        joined();
      });
    });
    servers.push(server);
    const browser = io(`http://127.0.0.1:${await listen(http)}`, { transports: ["websocket"] });
    closers.push(() => browser.disconnect());
    await once(browser, "connect");
    browsers.push(browser);
  }
  const received = browsers.map(() => []);
  browsers.forEach((browser, at) => browser.on("news", (text) => received[at].push(text)));
  await browsers[1].emitWithAck("join", "readers");
  while ((await servers[0].fetchSockets()).length < 2) await sleep(20);
  // Joining a room is acknowledged before the adapter has subscribed to it, so wait until an event arrives.
  let isReached = false;
  browsers[1].once("reached", () => (isReached = true));
  while (!isReached) {
    servers[0].to("readers").emit("reached");
    await sleep(20);
  }
  for (let number = 0; number < 50; number++) servers[0].emit("news", number);
  servers[0].to("readers").emit("news", "for readers");
  while (!received[1].includes("for readers") || received[0].length < 50) await sleep(5);
  const numbers = Array.from({ length: 50 }, (_, number) => number);
  assert.deepEqual(received[1], [...numbers, "for readers"]);
  assert.deepEqual(received[0], numbers);
  servers[1].on("question", (answer) => answer("yes"));
  assert.deepEqual(await servers[0].serverSideEmitWithAck("question"), ["yes"]);
}

async function run() {
  await checks[check]();
  for (const close of closers) close();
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
