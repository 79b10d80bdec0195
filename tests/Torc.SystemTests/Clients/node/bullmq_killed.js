// Runs BullMQ jobs while a node is killed: node bullmq_killed.js PORT...
// After half of the jobs, it prints the port of the queue's coordinator, which the test kills. At the end it prints
// "ok".
"use strict";
const assert = require("node:assert/strict");
const { Queue, Worker } = require("bullmq");
const { Cluster } = require("ioredis");

const JOBS = 60;
const prefix = "{bull}";
const ports = process.argv.slice(2).map(Number);
const connect = () =>
  new Cluster(
    ports.map((port) => ({ host: "127.0.0.1", port })),
    { clusterRetryStrategy: () => 100, redisOptions: { maxRetriesPerRequest: null } },
  );

/** The port of the node that coordinates the queue's keys. */
async function master(client) {
  const slot = await client.cluster("KEYSLOT", prefix);
  const [, , [, port]] = (await client.cluster("SLOTS")).find(([first, last]) => first <= slot && slot <= last);
  return port;
}

/** Adds a job, and retries until that succeeds. The fixed job ID makes the retries idempotent. */
async function add(queue, id) {
  for (;;) {
    try {
      return await queue.add("job", id, { jobId: `job-${id}`, attempts: 5 });
    } catch (error) {
      console.error("added again:", error.message);
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
  }
}

async function run() {
  const client = connect();
  client.on("error", () => {});
  const queue = new Queue("work", { prefix, connection: client });
  queue.on("error", () => {});
  const done = new Map();
  let halfDone;
  const half = new Promise((resolve) => (halfDone = resolve));
  for (let at = 0; at < 2; at++) {
    const connection = connect();
    connection.on("error", () => {});
    const options = { prefix, connection, concurrency: 4, lockDuration: 3000, stalledInterval: 1000, maxStalledCount: 10 };
    const worker = new Worker(
      "work",
      async (job) => {
        done.set(job.data, (done.get(job.data) ?? 0) + 1);
        if (done.size === JOBS / 2) halfDone();
      },
      options,
    );
    worker.on("error", (error) => console.error("worker:", error.message));
  }
  for (let id = 0; id < JOBS / 2; id++) await add(queue, id);
  await half;
  console.log(await master(client));
  for (let id = JOBS / 2; id < JOBS; id++) await add(queue, id);
  for (;;) {
    const counts = await queue.getJobCounts("completed", "failed").catch(() => ({}));
    if (counts.completed + counts.failed === JOBS) break;
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
  assert.equal(await queue.getFailedCount(), 0);
  assert.equal(done.size, JOBS);
  console.error("run again:", [...done.values()].filter((times) => times > 1).length);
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
