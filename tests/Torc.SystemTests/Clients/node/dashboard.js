// Tests the operator's pages on node 0 of a three-node cluster, while a fourth node is waiting to join:
//
//     node dashboard.js CHROMIUM HTTP-PORT CLIENT-PORT-OF-NODE-1 PID-OF-NODE-2 PID-OF-NODE-0
"use strict";
/* global clearInterval, document, setInterval, window */
const assert = require("node:assert/strict");
const Redis = require("ioredis");
const { launch, openTab } = require("./chromium");

const [executablePath, httpPort, clientPort, node2Pid, node0Pid] = process.argv.slice(2);
const origin = `http://127.0.0.1:${httpPort}`;
const MARKUP = "<img src=x onerror=alert(1)><b>key</b>";
const TIMEOUT_MS = 60000;

/** Waits for a text. It fires visibilitychange while it waits, which makes the page refresh immediately. */
async function see(page, text, within = "main") {
  const found = page.locator(within).getByText(text).first();
  for (const startedMs = Date.now(); !await found.waitFor({ timeout: 400 }).then(() => true, () => false);) {
    assert.ok(Date.now() - startedMs < TIMEOUT_MS, `${text} is not in:\n${await page.locator("body").innerText()}`);
    await page.evaluate(() => document.dispatchEvent(new window.Event("visibilitychange")));
  }
}

/** Activates a control with the keyboard: presses Tab until it has the focus, and then Enter. */
async function press(page, role, name) {
  const control = page.getByRole(role, { name }).first();
  await control.waitFor();
  for (let tabs = 0; !await control.evaluate((element) => element === document.activeElement); tabs++) {
    assert.ok(tabs < 40, `the keyboard does not reach ${name}`);
    await page.keyboard.press(role === "link" ? "Shift+Tab" : "Tab");
  }
  await page.keyboard.press("Enter");
}

async function logIn(page, user, password) {
  await page.locator("dialog form:not([inert])").getByLabel("User").fill(user);
  await page.getByLabel("Password").fill(password);
  await page.keyboard.press("Enter");
}

/** Asserts that the texts are visible without scrolling, on a phone and on a desktop, in both themes. */
async function assertVisibleWithoutScrolling(page, ...texts) {
  const backgrounds = new Set();
  for (const [width, height, colorScheme] of [[390, 844, "dark"], [390, 844, "light"], [1440, 900, "dark"],
    [1440, 900, "light"]]) {
    await page.setViewportSize({ width, height });
    await page.emulateMedia({ colorScheme });
    for (const text of texts) {
      const box = await page.locator("#verdict").getByText(text).first().boundingBox();
      assert.ok(box.x >= 0 && box.x + box.width <= width && box.y + box.height <= height - 70,
        `${text} is not on the first screen of ${width}`);
    }
    assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), width);
    backgrounds.add(await page.evaluate(() => window.getComputedStyle(document.body).backgroundColor));
  }
  assert.equal(backgrounds.size, 2);
}

async function browseAsReadOnlyUser(page) {
  await page.goto(origin);
  await see(page, "Login required");
  await press(page, "button", "Log in");
  await logIn(page, "viewer", "wrong");
  await see(page, "password is wrong", "dialog");
  await logIn(page, "viewer", "looking");
  await see(page, "A new node is waiting to join");
  await see(page, "All is well");
  await assertVisibleWithoutScrolling(page, /All is well|Needs attention/, /nodes (is|are) up/);
  await see(page, "average of 3 nodes", ".tiles");
  await see(page, /^replication factor 3$/, ".tiles");
  await press(page, "link", "Nodes");
  await see(page, /^[\d.]+%$/, ".charts");
  await press(page, "link", "Slow log");
  await see(page, "The user viewer may not run SLOWLOG GET.");
}

async function join(page, redis) {
  await press(page, "link", "Changes");
  await press(page, "button", "Join…");
  await see(page, "The user viewer may not run TORC.CLUSTER PLAN.", "dialog");
  await logIn(page, "root", "pässword");
  await see(page, "6 of 24 replicas will be copied", "dialog");
  await page.keyboard.press("Escape");
  assert.equal((await redis.call("CLUSTER", "NODES")).trim().split("\n").length, 3);
  await press(page, "button", "Join…");
  await press(page, "button", "Start the join");
  await see(page, "Join of node 3", "table");
}

async function checkDiagnosticPages(page, redis) {
  let written = 0;
  const reading = setInterval(() => {
    Array.from({ length: 10 }, () => redis.get(MARKUP).catch(() => null));
    redis.set(`once:${written++}`, "1").catch(() => null);
  }, 100);
  try {
    await redis.set("once:first", "1");
    await redis.get(MARKUP);
    for (const name of ["Slow log", "Hot keys"]) {
      await press(page, "link", name);
      await see(page, name, "main h1");
      await see(page, MARKUP);
      assert.equal(await page.locator("main img, main b").count(), 0);
    }
    assert.doesNotMatch(await page.locator("main").innerText(), /once:/);
  } finally {
    clearInterval(reading);
  }

  await press(page, "link", "Placement");
  await see(page, /6 replicas \(75%\)/, "[data-node='3']");
  for (const key of ["grüße:1", "a{tag}b{c}", "{}{x}"]) {
    await page.getByLabel("Key name").fill(key);
    await see(page, `Slot ${await redis.call("CLUSTER", "KEYSLOT", key)},`);
  }
}

async function checkBackupsAndAutoscaling(page, redis) {
  await redis.call("TORC.BACKUP", "TAKE");
  await redis.call("TORC.AUTOSCALE", "SUGGEST");
  await press(page, "link", "Overview");
  await see(page, "The latest backup is from");
  await press(page, "link", "See its decisions");
  await see(page, /^suggest · .* no provisioner$/);
}

async function repairAndLeave(page) {
  await press(page, "link", "Changes");
  await press(page, "button", "Repair…");
  await press(page, "button", "Start the repair");
  for (const node of [0, 1, 2, 3])
    await see(page, `Repair of node ${node}`, "main table");
  await press(page, "link", "Nodes");
  await press(page, "button", /Decommission node 3/);
  await press(page, "button", "Start decommissioning");
  await see(page, "Leave of node 3", "main table");
}

async function checkNodeFailures(page) {
  await press(page, "link", "Overview");
  process.kill(Number(node2Pid), "SIGKILL");
  await page.getByRole("heading", { name: "Node 2 is down" }).waitFor(); // without a forced refresh
  await see(page, "Needs attention");
  await assertVisibleWithoutScrolling(page, /Needs attention|Requests are refused/, /nodes (is|are) up/,
    "Node 2 is down", "Restart it");
  await see(page, "replication factor 3; 100% are missing a replica", ".tiles");
  process.kill(Number(node0Pid), "SIGKILL");
  await see(page, "This node is not responding");
  assert.equal(await page.title(), "This node is not responding · Torc");
}

async function main() {
  const browser = await launch(executablePath);
  const redis = new Redis({ port: Number(clientPort), host: "127.0.0.1", username: "root", password: "pässword" });
  try {
    const { page, problems } = await openTab(browser, origin, { viewport: { width: 1440, height: 900 } });
    page.setDefaultTimeout(TIMEOUT_MS);
    for (const step of [browseAsReadOnlyUser, join, checkDiagnosticPages, repairAndLeave, checkBackupsAndAutoscaling,
      checkNodeFailures]) {
      await step(page, redis).finally(() => assert.deepEqual(problems, []));
    }
    console.log("ok");
  } finally {
    redis.disconnect();
    await browser.close();
  }
}

main().catch((error) => {
  console.error(error);
  process.exitCode = 1;
});
