// Takes the manual's screenshots; run it with docs/images/retake. It starts a development cluster in a temporary
// directory, adds sample data, and warms the nodes up with a light load. CHROMIUM overrides the path of the browser.
"use strict";
/* global __dirname, document */
const assert = require("node:assert/strict");
const { execFileSync, spawn } = require("node:child_process");
const { once } = require("node:events");
const fs = require("node:fs");
const os = require("node:os");
const path = require("node:path");
const { setTimeout: sleep } = require("node:timers/promises");
const Redis = require("ioredis");
const { launch, openTab } = require("./chromium");

const ROOT = path.resolve(__dirname, "../../../..");
const WIDTH = 1280, MARGIN = 15;
/** Together with the startup, the load fills the charts, whose time axis covers at least a minute. */
const LOAD_MS = 50000, REQUEST_INTERVAL_MS = 3, CLUSTER_LIFETIME_MS = 300000, QUERY_WARMUPS = 40;
const SEARCH = "FT.SEARCH users \"@city:{London} @plan:{team}\" SORTBY logins DESC LIMIT 0 3";
const QUERY = "SELECT plan, count(*) AS accounts, sum(logins) AS logins FROM users GROUP BY plan ORDER BY plan";
const CACHE_KEYS = 1200;

/** Waits for 'torc dev' to be ready, and reads the addresses from its output, so that no other server is written to. */
function addressesOf(cluster) {
  return new Promise((resolve, reject) => {
    let output = "";
    cluster.on("close", () => reject(new Error(`torc dev has exited:\n${output}`)));
    cluster.stdout.on("data", (chunk) => {
      output += chunk;
      const origin = /The dashboard: (\S+)\/\s/.exec(output)?.[1];
      if (origin)
        resolve({ origin, nodes: [...output.matchAll(/^\W*\d+\W+(127\.0\.0\.1:\d+)/gm)].map((match) => match[1]) });
    });
  });
}

async function addSampleData(redis) {
  const names = ["Ada", "Grace", "Alan", "Edsger", "Barbara", "Leslie", "Frances"];
  const cities = ["London", "Lagos", "Lima", "Osaka", "Oslo"], plans = ["free", "free", "free", "pro", "pro", "team"];
  await redis.call(..."FT.CREATE users PREFIX 1 account: SCHEMA city TAG plan TAG logins NUMERIC".split(" "));
  for (let id = 0; id < 240; id++) {
    const pick = (values) => values[id % values.length];
    await redis.hset(`account:${id}`,
      { name: pick(names), city: pick(cities), plan: pick(plans), logins: id * 37 % 311 });
  }
  await redis.mset(Array.from({ length: CACHE_KEYS }, (_, id) => [`cache:page:${id}`, "x".repeat(200)]).flat());
  for (const key of ["session:4f1c", "session:9b27", "session:e803"]) {
    await redis.hset(key, { user: "ada", device: "laptop", locale: "en-GB", cart: "3 items", code: "493817" });
    await redis.expire(key, 86400);
    await redis.call("HEXPIRE", key, 660, "FIELDS", 1, "code");
  }
  await redis.call("JSON.SET", "settings", "$", '{"theme":"dark"}');
  await redis.xadd("events", "*", "kind", "login");
  await redis.zadd("leaderboard", 310, "ada");
  await redis.rpush("jobs", "send-email");
}

/** Sends nine reads for each write, one request at a time, until isDone() returns true. */
async function generateLoad(redis, isDone) {
  for (let sent = 0; !isDone(); sent++) {
    const key = `cache:page:${Math.floor(Math.random() * CACHE_KEYS)}`;
    await Promise.all([sent % 10 === 0 ? redis.set(key, "x".repeat(200)) : redis.get(key), sleep(REQUEST_INTERVAL_MS)]);
  }
}

/** Saves the page from its top to just below the last element that matches the selector. */
async function capture(page, name, selector) {
  await page.mouse.move(0, 0);
  await page.evaluate(() => document.activeElement.blur());
  const box = await page.locator(selector).last().boundingBox(), file = path.join(ROOT, "docs/images", `${name}.png`);
  await page.screenshot({ path: file, clip: { x: 0, y: 0, width: WIDTH, height: box.y + box.height + MARGIN } });
  console.log(file);
}

async function captureOverview(page, origin, clients) {
  let isDone = false;
  const captured = sleep(LOAD_MS, null, { ref: false }).then(async () => {
    await page.goto(origin);
    await page.locator(".verdict.well").waitFor();
    await capture(page, "dashboard", ".nodes");
  }).finally(() => (isDone = true));
  await Promise.all([captured, ...clients.map((redis) => generateLoad(redis, () => isDone))]);
}

async function captureKeys(page, origin) {
  await page.goto(`${origin}/#keys?db=0&view=tree&key=session:9b27`);
  await page.locator("[role=status][aria-busy=false]").waitFor();
  await page.getByRole("button", { name: "session: 3 keys" }).click();
  await page.getByRole("button", { name: "Hash session:9b27" }).waitFor();
  await page.getByText("laptop").waitFor();
  await capture(page, "dashboard-keys", ".browser");
}

async function captureConsole(page, origin) {
  await page.goto(`${origin}/#console`);
  const input = page.getByLabel("Command or statement");
  // The first rounds warm up the HTTP path.
  for (let round = 0; round < 3; round++) {
    await page.getByRole("button", { name: "Clear history" }).click();
    for (const [index, [language, line]] of [["SQL", QUERY], ["Commands", SEARCH]].entries()) {
      await page.getByLabel("Language").selectOption(language);
      await input.fill(line);
      await input.press("Enter");
      await page.locator(".entry table").nth(index).waitFor();
    }
  }
  await input.fill("HSET");
  await page.getByRole("button", { name: "HSETNX" }).waitFor();
  await capture(page, "dashboard-console", ".entry");
}

async function captureAll({ origin, nodes }) {
  assert.ok(nodes.length > 0, "torc dev printed no node addresses on 127.0.0.1");
  const executable = process.env.CHROMIUM ?? execFileSync("which", ["chromium"], { encoding: "utf8" }).trim();
  const browser = await launch(executable, { handleSIGINT: false });
  const clients = nodes.map((address) => new Redis(`redis://${address}`, { retryStrategy: () => null }));
  try {
    const options = { viewport: { width: WIDTH, height: 1200 }, deviceScaleFactor: 1.5, colorScheme: "light" };
    const { page, problems } = await openTab(browser, origin, options);
    // Open the dashboard once, so that compiling its server code does not show up in the latencies later.
    await page.goto(origin);
    await addSampleData(clients[0]);
    for (let round = 0; round < QUERY_WARMUPS; round++) {
      await clients[0].call("TORC.SQL", QUERY);
      await clients[0].call("FT.SEARCH", "users", "@city:{London}", "SORTBY", "logins");
    }
    await page.goto("about:blank");
    await captureOverview(page, origin, clients);
    await captureKeys(page, origin);
    await captureConsole(page, origin);
    assert.deepEqual(problems, []);
  } finally {
    clients.forEach((redis) => redis.disconnect());
    await browser.close();
  }
}

async function main() {
  const data = fs.mkdtempSync(path.join(os.tmpdir(), "torc-screenshots-"));
  const cluster = spawn(path.join(ROOT, "torc"), ["dev", "--data", data, ...process.argv.slice(2)],
    { stdio: ["ignore", "pipe", "inherit"], timeout: CLUSTER_LIFETIME_MS });
  const exited = once(cluster, "exit");
  for (const signal of ["SIGINT", "SIGTERM"])
    process.on(signal, () => cluster.kill());
  try {
    await captureAll(await addressesOf(cluster));
  } finally {
    cluster.kill();
    await exited;
    fs.rmSync(data, { recursive: true });
  }
}

main().catch((error) => {
  console.error(error);
  process.exitCode = 1;
});
