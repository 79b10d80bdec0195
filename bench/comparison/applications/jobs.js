// BullMQ queues with no-op jobs, each with one producer and some workers: node jobs.js
// Each input line is a request such as {"name": "a", "ports": [6379], "workers": 1, "seconds": 3}. The producer adds
// jobs for that long, and a line of JSON follows when all of them have completed, or as soon as anything fails.
// The producer connects to the first port, and the workers to the following ports in rotation.
"use strict";
const { performance } = require("node:perf_hooks");
const { createInterface } = require("node:readline");
const { clearInterval, setInterval } = require("node:timers");
const { Queue, Worker } = require("bullmq");

const CONCURRENCY = 20;
const BULK_JOBS = 100;
const STALL_MAX_MS = 30_000;

class CheckedQueue {
  added = 0;
  lastRate = 0;
  notStarted = new Set();
  addedAt = new Map(); // of the jobs that have not completed, by their number
  workers = [];
  latencies = [];
  onCompleted = () => {};
  fail = () => {};
  error = null;

  constructor({ name, ports, workers }) {
    const connection = number => ({ host: "127.0.0.1", port: ports[number % ports.length] });
    this.workerConnections = Array.from({ length: workers }, (_, number) => connection(number + 1));
    this.queue = new Queue(name, { connection: connection(0) });
    this.queue.on("error", error => this.noteError(error));
  }

  newWorker(connection) {
    return new Worker(this.queue.name, async job => this.start(job), { connection, concurrency: CONCURRENCY })
      .on("error", error => this.noteError(error))
      .on("failed", (_, error) => this.noteError(error))
      .on("completed", job => this.complete(job));
  }

  noteError(error) {
    this.error ??= error;
    this.fail(this.error);
  }

  start({ data: { number } }) {
    if (!this.notStarted.delete(number)) this.noteError(new Error(`job ${number} ran twice`));
  }

  complete({ data: { number } }) {
    this.latencies.push(performance.now() - this.addedAt.get(number));
    if (!this.addedAt.delete(number)) this.noteError(new Error(`job ${number} completed twice`));
    this.onCompleted();
  }

  addBulk() {
    const now = performance.now();
    return this.queue.addBulk(Array.from({ length: BULK_JOBS }, () => {
      const number = this.added++;
      this.notStarted.add(number);
      this.addedAt.set(number, now);
      return { name: "job", data: { number } };
    }));
  }

  async drainTo(jobs) {
    while (this.addedAt.size > jobs) await new Promise(resolve => { this.onCompleted = resolve; });
  }

  async checkCounts() {
    const { completed, ...others } = await this.queue.getJobCounts("completed", "waiting", "active", "failed");
    if (completed !== this.added || Object.values(others).some(count => count !== 0))
      throw new Error(`${this.added} jobs completed, but the server has ${JSON.stringify({ completed, ...others })}`);
  }

  // Workers exist only during a run, because idle workers keep sending commands.
  async measure(seconds) {
    this.workers = this.workerConnections.map(connection => this.newWorker(connection));
    await Promise.all([this.queue, ...this.workers].map(client => client.waitUntilReady()));
    const began = performance.now();
    const before = process.cpuUsage();
    const elapsed = () => (performance.now() - began) / 1e3;
    while (elapsed() < seconds && !this.error) {
      // Near the end, the backlog has to fit into the remaining time, or a slow server's run would last far too long.
      const backlogMax = Math.min(BULK_JOBS, this.lastRate * Math.max(0, seconds - elapsed()));
      await (this.addedAt.size <= backlogMax ? this.addBulk() : this.drainTo(this.addedAt.size - 1));
    }
    await this.drainTo(0);
    const { user, system } = process.cpuUsage(before);
    const run = { operations: this.latencies.length, seconds: elapsed(), client_seconds: (user + system) / 1e6 };
    this.lastRate = run.operations / run.seconds;
    await Promise.all(this.workers.map(worker => worker.close()));
    await this.checkCounts();
    const sorted = Float64Array.from(this.latencies).sort();
    const percentile = share => sorted[Math.floor(sorted.length * share)];
    return { ...run, p50_ms: percentile(0.5), p99_ms: percentile(0.99) };
  }

  async run(seconds) {
    this.latencies = [];
    let completed = 0;
    const watchdog = setInterval(() => {
      if (completed === this.latencies.length)
        this.noteError(new Error(`${this.addedAt.size} jobs are lost or stuck: none completed in ${STALL_MAX_MS} ms`));
      completed = this.latencies.length;
    }, STALL_MAX_MS);
    try {
      if (this.error) throw this.error;
      return await Promise.race([new Promise((_, reject) => { this.fail = reject; }), this.measure(seconds)]);
    } catch (error) {
      this.error ??= error;
      // Otherwise the workers would keep retrying while other queues are measured.
      for (const worker of this.workers) worker.close(true).catch(() => {});
      return { failure: error.message };
    } finally {
      clearInterval(watchdog);
    }
  }
}

async function main() {
  const queues = new Map();
  for await (const line of createInterface({ input: process.stdin })) {
    const request = JSON.parse(line);
    if (!queues.has(request.name)) queues.set(request.name, new CheckedQueue(request));
    console.log(JSON.stringify(await queues.get(request.name).run(request.seconds)));
  }
  process.exit(0);
}

main();
