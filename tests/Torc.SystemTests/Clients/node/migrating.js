// An application with a BullMQ queue and web sessions, which is moved between servers. It answers one command per line:
//   start PORT   runs the load against a server
//   more         waits until the load has made progress
//   stop         stops all writes, and leaves jobs in the queue
//   check PORT   runs the remaining jobs, and checks that no acknowledged job or visit is lost
"use strict";
const assert = require("node:assert/strict");
const { once } = require("node:events");
const { createServer } = require("node:http");
const readline = require("node:readline");
const { setTimeout: sleep } = require("node:timers/promises");
const { Queue, Worker } = require("bullmq");
const { RedisStore } = require("connect-redis");
const express = require("express");
const session = require("express-session");
const { createClient } = require("redis");

const PROGRESS = 40;
const prefix = "{bull}";
const visitors = Array.from({ length: 20 }, () => ({ cookie: "", saved: 0 }));
const done = new Set();
let added = 0;
let visits = 0;
let running = null;

async function open(port) {
  const connection = { host: "127.0.0.1", port };
  const queue = new Queue("work", { prefix, connection }).on("error", () => {});
  const options = { prefix, connection, concurrency: 4, lockDuration: 2000, stalledInterval: 500, maxStalledCount: 10 };
  const worker = new Worker("work", async (job) => done.add(job.data), options).on("error", () => {});
  const client = createClient({ url: `redis://127.0.0.1:${port}` }).on("error", () => {});
  await client.connect();
  const app = express();
  const store = new RedisStore({ client });
  app.use(session({ store, secret: "for a test", resave: false, saveUninitialized: false, cookie: { maxAge: 600000 } }));
  app.get("/", (request, response) => {
    request.session.count = (request.session.count ?? 0) + 1;
    request.session.save((error) => response.status(error ? 503 : 200).send(`${request.session.count}`));
  });
  const server = createServer(app).listen(0, "127.0.0.1");
  await once(server, "listening");
  const close = async () => {
    server.closeAllConnections();
    server.close();
    await worker.close();
    await queue.close();
    await client.quit();
  };
  return { queue, url: `http://127.0.0.1:${server.address().port}/`, close, loops: [], stops: false };
}

async function visit(url, visitor) {
  const answer = await globalThis.fetch(url, { headers: { cookie: visitor.cookie } });
  const count = Number(await answer.text());
  if (!answer.ok) return false;
  assert.ok(count > visitor.saved, `a session went from ${visitor.saved} to ${count}`);
  visitor.saved = count;
  visitor.cookie = answer.headers.get("set-cookie")?.split(";")[0] ?? visitor.cookie;
  visits++;
  return true;
}

/** The fixed job ID makes a retry idempotent. Some jobs are delayed, so that the queue is not empty at a stop. */
function add(queue) {
  const options = { jobId: `job-${added}`, delay: added % 5 === 0 ? 1000 : 0, removeOnComplete: 50 };
  return queue.add("job", added, options).then(
    () => added++,
    () => {},
  );
}

const commands = {
  async start(port) {
    const application = await open(Number(port));
    const repeat = async (step) => {
      for (; !application.stops; await sleep(5)) await step();
    };
    application.loops = [
      repeat(() => add(application.queue)),
      repeat(() => visit(application.url, visitors[visits % visitors.length])),
    ];
    running = application;
  },
  async more() {
    const [jobs, views] = [done.size + PROGRESS, visits + PROGRESS];
    while (done.size < jobs || visits < views) await sleep(10);
  },
  async stop() {
    running.stops = true;
    await Promise.all(running.loops);
    await running.close();
  },
  async check(port) {
    const application = await open(Number(port));
    for (const visitor of visitors) assert.ok(await visit(application.url, visitor));
    for (let job = 0; job < added; job++) while (!done.has(job)) await sleep(10);
    assert.equal(await application.queue.getFailedCount(), 0);
    await application.close();
  },
};

async function run() {
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const [name, port] = line.split(" ");
    await commands[name](port);
    console.log("ok");
  }
}

run().catch((error) => {
  console.error(error);
  process.exit(1);
});
