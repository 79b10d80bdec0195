// One BullMQ producer and one worker with no-op jobs: node jobs.js PORT...
// Each input line is a number of seconds to add jobs for. A line of JSON follows when all those jobs have completed.
// Any error ends the process.
"use strict";
const { once } = require("node:events");
const { performance } = require("node:perf_hooks");
const { createInterface } = require("node:readline");
const { Queue, Worker } = require("bullmq");

const CONCURRENCY = 20;
const BULK_JOBS = 100;

const ports = process.argv.slice(2).map(Number);
const connection = number => ({ host: "127.0.0.1", port: ports[number % ports.length] });
const name = `bench-${process.pid}`;
const queue = new Queue(name, { connection: connection(0) });
const worker = new Worker(name, async () => {}, { connection: connection(1), concurrency: CONCURRENCY });
let backlog = 0;

function fail(error) {
  console.error(`BullMQ: ${error.message}`);
  process.exit(1);
}

async function drainTo(jobs) {
  while (backlog > jobs) await once(worker, "completed");
}

async function run(seconds) {
  const began = performance.now();
  const before = process.cpuUsage();
  const elapsed = () => (performance.now() - began) / 1e3;
  let operations = 0;
  do {
    backlog += BULK_JOBS;
    operations += BULK_JOBS;
    await queue.addBulk(Array.from({ length: BULK_JOBS }, () => ({ name: "job", data: {} })));
    await drainTo(BULK_JOBS);
  } while (elapsed() < seconds);
  await drainTo(0);
  const { user, system } = process.cpuUsage(before);
  return { operations, seconds: elapsed(), client_seconds: (user + system) / 1e6 };
}

async function main() {
  queue.on("error", fail);
  worker.on("error", fail);
  worker.on("failed", (_, error) => fail(error));
  worker.on("completed", () => backlog--);
  await Promise.all([queue.waitUntilReady(), worker.waitUntilReady()]);
  for await (const line of createInterface({ input: process.stdin })) {
    console.log(JSON.stringify(await run(Number(line))));
  }
  await Promise.all([worker.close(), queue.close()]);
}

main().catch(fail);
