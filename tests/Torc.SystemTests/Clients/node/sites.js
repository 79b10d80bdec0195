// A session store and a BullMQ queue that run in every data center: node sites.js shared|sticky SITE=PORT...
// All sites write the same sessions if they are shared, and only their own if they are sticky. Each line of standard
// input calls one of the `requests` below, and gets one line in reply.
"use strict";
const assert = require("node:assert/strict");
const { createInterface } = require("node:readline");
const { setTimeout: sleep } = require("node:timers/promises");
const { Queue, Worker } = require("bullmq");
const { Redis } = require("ioredis");

const SESSIONS = 7;
const PAUSE_MS = 500;
const STEPS_MAX = 2000;
const QUEUE = "work";
const OUTAGE = /UNAVAILABLE|TIMEOUT|LOADING/;
const LOCKED = /BUSY (another transaction or script has locked the key|the transaction kept losing its locks)/;

const [routing, ...addresses] = process.argv.slice(2);
const progress = {};
const loops = [];
const acknowledgedVisits = new Map(); // session key -> fields
const acknowledgedJobs = [];
const completions = new Map(); // job ID -> the site whose worker was told that it had completed the job
const violations = [];
const disrupted = new Set(); // the sites that have not served everything since the last kill or cut
let isStopping = false;

function connect(port) {
  const client = new Redis({ host: "127.0.0.1", port, maxRetriesPerRequest: null, retryStrategy: () => PAUSE_MS });
  return client.on("error", () => {});
}

/**
 * Calls `step` with a new number each time. A step may fail only because of an outage, and with BUSY only because of
 * the locks that a kill or a cut has left behind.
 */
async function repeat(site, step) {
  for (let number = 0; number < STEPS_MAX && !isStopping; number++) {
    try {
      await step(number);
    } catch (error) {
      progress[site].lastError = error.message;
      const isExpected = OUTAGE.test(error.message) || (disrupted.has(site) && LOCKED.test(error.message));
      if (!isExpected) violations.push(`${site}: ${error.message}`);
    }
    await sleep(PAUSE_MS);
  }
}

async function visit(site, client, number) {
  const key = `session:${routing === "sticky" ? site : "all"}:${number % SESSIONS}`;
  const field = `${site}-${number}`;
  await client.hset(key, field, "visited");
  acknowledgedVisits.set(key, [...(acknowledgedVisits.get(key) ?? []), field]);
  await client.expire(key, 3600);
  await checkSession(client, key);
  progress[site].visits++;
}

async function checkSession(client, key) {
  const expected = acknowledgedVisits.get(key);
  const session = await client.hgetall(key);
  const missing = expected.filter((field) => !(field in session));
  assert.equal(missing.length, 0, `${key} lacks ${missing} at port ${client.options.port}`);
  return session;
}

async function addJob(site, queue, number) {
  const job = await queue.add("job", {}, { jobId: `${site}-${number}`, attempts: STEPS_MAX });
  acknowledgedJobs.push(job.id);
  progress[site].added++;
}

function startSite(site, port) {
  progress[site] = { visits: 0, added: 0, completed: 0, lastError: "" };
  const noteError = (error) => (progress[site].lastError = error.message);
  const sessions = connect(port);
  // A new queue writes its metadata outside a script, which is a conflict if two active-active sites do it at once.
  const skipMetasUpdate = routing === "sticky";
  const queue = new Queue(QUEUE, { connection: connect(port), skipMetasUpdate }).on("error", noteError);
  const worker = new Worker(QUEUE, async () => site, {
    connection: connect(port),
    concurrency: 4,
    lockDuration: 8000,
    stalledInterval: 4000,
    maxStalledCount: STEPS_MAX,
    runRetryDelay: PAUSE_MS,
  });
  worker.on("error", noteError).on("completed", ({ id }) => {
    if (completions.has(id)) violations.push(`job ${id} was completed in ${completions.get(id)} and in ${site}`);
    completions.set(id, site);
    progress[site].completed++;
  });
  loops.push(repeat(site, (number) => visit(site, sessions, number)));
  loops.push(repeat(site, (number) => addJob(site, queue, number)));
}

async function checkJobs(client) {
  const completed = await client.zrange(`bull:${QUEUE}:completed`, 0, -1);
  const missing = acknowledgedJobs.filter((id) => !completed.includes(id));
  assert.equal(missing.length, 0, `jobs ${missing} are not completed at port ${client.options.port}`);
  const events = await client.xrange(`bull:${QUEUE}:events`, "-", "+");
  const completionEvents = events.filter(([, [, name]]) => name === "completed");
  assert.equal(completionEvents.length, completed.length, "each job must have exactly one completion event");
  for (const [id, site] of completions) {
    const result = await client.hget(`bull:${QUEUE}:${id}`, "returnvalue");
    assert.equal(JSON.parse(result), site, `job ${id} was completed in ${site}, but its result is ${result}`);
  }
  return completed;
}

/** Checks and returns the node's own replica of the data. */
async function checkReplica(port) {
  const client = connect(Number(port));
  try {
    await client.call("TORC.CONSISTENCY", "READ", "LOCAL_ONE");
    const sessions = await Promise.all([...acknowledgedVisits.keys()].map((key) => checkSession(client, key)));
    return { sessions, jobs: await checkJobs(client) };
  } finally {
    client.disconnect();
  }
}

const requests = {
  progress: async (site) => JSON.stringify(progress[site]),
  violations: async () => violations.join("; "),

  async disrupt() {
    for (const site of Object.keys(progress)) disrupted.add(site);
    return "ok";
  },

  async recovered(site) {
    disrupted.delete(site);
    return "ok";
  },

  /** Stops the visitors and the producers. The workers keep running. */
  async stop() {
    isStopping = true;
    await Promise.all(loops);
    return "ok";
  },

  async compare(firstPort, ...otherPorts) {
    const first = await checkReplica(firstPort);
    for (const port of otherPorts) assert.deepEqual(await checkReplica(port), first);
    return "ok";
  },
};

for (const [site, port] of addresses.map((address) => address.split("="))) startSite(site, Number(port));
createInterface({ input: process.stdin })
  .on("close", () => process.exit(0))
  .on("line", async (line) => {
    const [name, ...words] = line.split(" ");
    const reply = await requests[name](...words).catch((error) => error.message);
    console.log(reply.replaceAll("\n", " "));
  });
