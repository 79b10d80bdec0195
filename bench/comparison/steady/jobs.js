// One BullMQ queue that gets no-op jobs at a fixed rate, with a producer and a worker on each node:
//     node jobs.js '{"ports": [6379], "rate": 20, "keptJobs": 100}'
// The input line "take" is answered with the counts and latencies since the previous one. The line "finish" stops the
// producers, waits for the remaining jobs, and is answered with the numbers of the acknowledged jobs that never ran.
"use strict";
const { performance } = require("node:perf_hooks");
const { createInterface } = require("node:readline");
const { clearInterval, setInterval } = require("node:timers");
const { setTimeout: sleep } = require("node:timers/promises");
const { Queue, Worker } = require("bullmq");

const INTERVAL_MS = 100;
const CATCH_UP_MAX_S = 1;
const CONCURRENCY = 10;
const BACKLOG_MAX = 1_000;
const RECONNECT_MS = 1_000;
// A job whose worker lost its node runs again after its lock has expired, which takes up to a minute.
const DRAIN_MAX_MS = 150_000;
const STALLS_MAX = 100;

const { ports, rate, keptJobs } = JSON.parse(process.argv[2]);
const addedAt = new Map(); // of the jobs that have not run, by their number
const newTally = () => ({ items: 0, failed: 0, first_error: "", latencies_ms: [] });
let tally = newTally();
let added = 0;

function noteError(error) {
  if (error.code === "ECONNREFUSED") return; // an attempt to reconnect, which affects no job
  tally.failed++;
  tally.first_error ||= error.message;
}

async function run({ data: { number } }) {
  if (!addedAt.has(number)) return;
  tally.items++;
  tally.latencies_ms.push(performance.now() - addedAt.get(number));
  addedAt.delete(number);
}

function connectTo(port) {
  const connection = { host: "127.0.0.1", port, retryStrategy: () => RECONNECT_MS };
  const queue = new Queue("steady", {
    connection: { ...connection, enableOfflineQueue: false, maxRetriesPerRequest: 0 },
    defaultJobOptions: { removeOnComplete: keptJobs, removeOnFail: keptJobs },
  }).on("error", noteError);
  new Worker("steady", run, { connection, concurrency: CONCURRENCY, maxStalledCount: STALLS_MAX })
    .on("error", noteError)
    .on("failed", (_, error) => noteError(error));
  return queue;
}

function add(queue) {
  const number = added++;
  addedAt.set(number, performance.now());
  queue.add("job", { number }).catch(error => {
    addedAt.delete(number);
    noteError(error);
  });
}

async function main() {
  const producers = await Promise.all(ports.map(connectTo).map(async queue => (
    { queue, client: await queue.getBackend().client })));
  let last = performance.now();
  let owed = 0;
  let turn = 0;
  const timer = setInterval(() => {
    const now = performance.now();
    owed += rate * Math.min(CATCH_UP_MAX_S, (now - last) / 1e3);
    last = now;
    const ready = producers.filter(({ client }) => client.status === "ready");
    turn++;
    for (; owed >= 1; owed--) {
      if (ready.length > 0 && addedAt.size < BACKLOG_MAX) add(ready[turn % ready.length].queue);
    }
  }, INTERVAL_MS);
  for await (const line of createInterface({ input: process.stdin })) {
    if (line === "take") {
      console.log(JSON.stringify(tally));
      tally = newTally();
    } else {
      clearInterval(timer);
      const deadline = performance.now() + DRAIN_MAX_MS;
      while (addedAt.size > 0 && performance.now() < deadline) await sleep(INTERVAL_MS);
      console.log(JSON.stringify([...addedAt.keys()]));
    }
  }
  process.exit(0);
}

main();
