// BullMQ against the nodes whose ports are the arguments: node bullmq.js CHECK PORT...
"use strict";
const assert = require("node:assert/strict");
const { FlowProducer, Queue, QueueEvents, Worker } = require("bullmq");

const [check, ...ports] = process.argv.slice(2);
const opened = [];
const prefix = `bull-${process.pid}`;

/** Returns the connection options for the next BullMQ object, which rotate through the nodes. */
const connection = () => ({ host: "127.0.0.1", port: Number(ports[opened.length % ports.length]) });

/**
 * Creates a BullMQ object that is closed when the check ends.
 * @template T
 * @param {new (...args: any[]) => T} Kind
 * @param {...unknown} args the constructor's arguments, of which the last is the options
 * @returns {T}
 */
function open(Kind, ...args) {
  const options = args.pop();
  const part = new Kind(...args, { ...options, prefix, connection: connection() });
  part.on("error", () => {});
  opened.push(part);
  return part;
}

/** Resolves with the jobs' data, in order of completion, when the workers have completed `count` jobs. */
function completed(workers, count) {
  const done = [];
  return new Promise((resolve, reject) => {
    for (const worker of workers) {
      worker.on("completed", (job) => done.push(job.data) === count && resolve(done));
      worker.on("failed", (job, error) => job.attemptsMade >= (job.opts.attempts ?? 1) && reject(error));
    }
  });
}

const counts = (queue) =>
  queue.getJobCounts("wait", "active", "delayed", "completed", "failed", "prioritized", "waiting-children");

const checks = {
  /** Several workers share a queue, and each job runs exactly once. */
  async jobs() {
    const queue = open(Queue, "jobs", {});
    const runs = new Map();
    const workers = Array.from({ length: 3 }, () =>
      open(Worker, "jobs", async (job) => {
        runs.set(job.data, (runs.get(job.data) ?? 0) + 1);
        return job.data * 2;
      }, { concurrency: 5 }),
    );
    const all = completed(workers, 60);
    await queue.addBulk(Array.from({ length: 30 }, (_, data) => ({ name: "bulk", data })));
    await Promise.all(Array.from({ length: 30 }, (_, index) => queue.add("single", 30 + index)));
    await all;
    assert.deepEqual([...runs.values()], Array(60).fill(1));
    assert.deepEqual(await counts(queue), { wait: 0, active: 0, delayed: 0, completed: 60, failed: 0, prioritized: 0, "waiting-children": 0 });
    const job = await queue.getJob("7");
    assert.equal(job.returnvalue, job.data * 2);
  },

  /** One worker runs the jobs without a priority in FIFO order, and then the others by priority. */
  async order() {
    const queue = open(Queue, "order", {});
    for (let data = 0; data < 20; data++) await queue.add("plain", data);
    for (const priority of [3, 1, 2]) await queue.add("urgent", `priority ${priority}`, { priority });
    const worker = open(Worker, "order", async () => {}, {});
    const done = await completed([worker], 23);
    assert.deepEqual(done, [...Array.from({ length: 20 }, (_, data) => data), "priority 1", "priority 2", "priority 3"]);
  },

  /** Delayed jobs wait for their delay, failed jobs are retried, and scheduled jobs repeat. */
  async later() {
    const queue = open(Queue, "later", {});
    const events = open(QueueEvents, "later", {});
    await events.waitUntilReady();
    const seen = [];
    const worker = open(Worker, "later", async (job) => {
      seen.push([job.name, Date.now()]);
      if (job.name === "flaky" && job.attemptsMade < 2) throw new Error("not yet");
      if (job.name === "failing") throw new Error("never");
      return `${job.name} done`;
    }, {});
    await worker.waitUntilReady();
    const start = Date.now();
    const delayed = await queue.add("delayed", 0, { delay: 400 });
    const flaky = await queue.add("flaky", 0, { attempts: 3, backoff: { type: "exponential", delay: 50 } });
    const failing = await queue.add("failing", 0, {});
    await queue.upsertJobScheduler("tick", { every: 100, limit: 3 }, { name: "tick" });
    assert.equal(await flaky.waitUntilFinished(events), "flaky done");
    await assert.rejects(failing.waitUntilFinished(events), /never/);
    assert.equal(await delayed.waitUntilFinished(events), "delayed done");
    const late = seen.find(([name]) => name === "delayed")[1] - start;
    assert.ok(late >= 395, `delayed by ${late} ms`);
    assert.equal(seen.filter(([name]) => name === "flaky").length, 3);
    while (seen.filter(([name]) => name === "tick").length < 3) await new Promise((resolve) => setTimeout(resolve, 10));
  },

  /** The parent job of a flow runs after its children, and receives their results. */
  async flows() {
    const flow = open(FlowProducer, {});
    const order = [];
    open(Worker, "parts", async (job) => {
      order.push(job.name);
      return job.data;
    }, {});
    const parents = open(Worker, "whole", async (job) => Object.values(await job.getChildrenValues()).reduce((sum, value) => sum + value, 0), {});
    const done = new Promise((resolve) => parents.on("completed", (_, sum) => resolve(sum)));
    await flow.add({
      name: "sum",
      queueName: "whole",
      children: [1, 2, 3, 4].map((data) => ({ name: `part ${data}`, queueName: "parts", data })),
    });
    assert.equal(await done, 10);
    assert.equal(order.length, 4);
  },

  /** The rate limiter bounds the number of jobs that start in each period. */
  async limits() {
    const queue = open(Queue, "limits", {});
    const starts = [];
    const added = Date.now();
    const worker = open(Worker, "limits", async () => void starts.push(Date.now()), { limiter: { max: 5, duration: 500 }, concurrency: 10 });
    const all = completed([worker], 15);
    await queue.addBulk(Array.from({ length: 15 }, (_, data) => ({ name: "limited", data })));
    await all;
    assert.ok(starts[14] - added >= 995, `15 jobs in ${starts[14] - added} ms`);
  },

  /** Another worker takes over a job whose worker has died. */
  async stalled() {
    const queue = open(Queue, "stalled", {});
    const lost = open(Worker, "stalled", () => new Promise(() => {}), { lockDuration: 500, skipLockRenewal: true, skipStalledCheck: true });
    const taken = new Promise((resolve) => lost.on("active", resolve));
    await queue.add("job", "kept");
    await taken;
    await lost.close(true);
    const worker = open(Worker, "stalled", async () => {}, { stalledInterval: 300 });
    assert.deepEqual(await completed([worker], 1), ["kept"]);
  },
};

async function run() {
  await checks[check]();
  await Promise.all(opened.map((part) => part.close(true)));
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
