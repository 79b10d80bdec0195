// The dashboard of node 0 of three, beside which a fourth waits: node dashboard.js CHROMIUM HTTP-PORT CLIENT-PORT-OF-1 PROCESS-OF-2 PROCESS-OF-0
"use strict";
/* global clearInterval, document, setInterval, window */
const assert = require("node:assert/strict");
const Redis = require("ioredis");
const { launch, openTab } = require("./chromium");

const [executablePath, httpPort, clientPort, otherProcess, ownProcess] = process.argv.slice(2);
const origin = `http://127.0.0.1:${httpPort}`;
const MARKUP = "<img src=x onerror=alert(1)><b>key</b>";
const PATIENCE_MS = 60000;

/** Waits for a text. Meanwhile the page is told that it is looked at again, upon which it asks at once. */
async function see(page, text, within = "main") {
  const found = page.locator(within).getByText(text).first();
  for (const begun = Date.now(); !await found.waitFor({ timeout: 400 }).then(() => true, () => false);) {
    assert.ok(Date.now() - begun < PATIENCE_MS, `${text} is not in:\n${await page.locator("body").innerText()}`);
    await page.evaluate(() => document.dispatchEvent(new window.Event("visibilitychange")));
  }
}

/** No mouse: Tab until the control has the focus, then Enter. */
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

/** At both widths and in both themes the texts are there without scrolling, and nothing is wider than the window. */
async function firstScreenHas(page, ...texts) {
  const grounds = new Set();
  for (const [width, height, colorScheme] of [[390, 844, "dark"], [390, 844, "light"], [1440, 900, "dark"], [1440, 900, "light"]]) {
    await page.setViewportSize({ width, height });
    await page.emulateMedia({ colorScheme });
    for (const text of texts) {
      const box = await page.locator("#verdict").getByText(text).first().boundingBox();
      assert.ok(box.x >= 0 && box.x + box.width <= width && box.y + box.height <= height - 70, `${text} is not on the first screen of ${width}`);
    }
    assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), width);
    grounds.add(await page.evaluate(() => window.getComputedStyle(document.body).backgroundColor));
  }
  assert.equal(grounds.size, 2);
}

async function lookAsViewer(page) {
  await page.goto(origin);
  await see(page, "Login required");
  await press(page, "button", "Log in");
  await logIn(page, "viewer", "wrong");
  await see(page, "password is wrong", "dialog");
  await logIn(page, "viewer", "looking");
  await see(page, "A new node is waiting to join");
  await see(page, "All is well");
  await firstScreenHas(page, /All is well|Needs attention/, /nodes (is|are) up/);
  await see(page, "average of 3 nodes", ".tiles");
  await see(page, /^replication factor 3$/, ".tiles");
  await press(page, "link", "Nodes");
  await see(page, /^[\d.]+%$/, ".charts");
  await press(page, "link", "Slow");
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

async function lookBehind(page, redis) {
  let written = 0;
  const reading = setInterval(() => {
    Array.from({ length: 10 }, () => redis.get(MARKUP).catch(() => null));
    redis.set(`once:${written++}`, "1").catch(() => null);
  }, 100);
  try {
    await redis.set("once:first", "1");
    await redis.get(MARKUP);
    for (const name of ["Slow", "Hot keys"]) {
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

async function seeUpkeep(page, redis) {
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
  await press(page, "button", /Leave node 3/);
  await press(page, "button", "Start the leave");
  await see(page, "Leave of node 3", "main table");
}

async function seeNodesDie(page) {
  await press(page, "link", "Overview");
  process.kill(Number(otherProcess), "SIGKILL");
  await page.getByRole("heading", { name: "Node 2 is down" }).waitFor(); // by itself
  await see(page, "Needs attention");
  await firstScreenHas(page, /Needs attention|Requests are refused/, /nodes (is|are) up/, "Node 2 is down", "Restart it");
  await see(page, "replication factor 3; 100% are missing a replica", ".tiles");
  process.kill(Number(ownProcess), "SIGKILL");
  await see(page, "This node is not responding");
  assert.equal(await page.title(), "This node is not responding · Torc");
}

async function main() {
  const browser = await launch(executablePath);
  const redis = new Redis({ port: Number(clientPort), host: "127.0.0.1", username: "root", password: "pässword" });
  try {
    const { page, problems } = await openTab(browser, origin, { viewport: { width: 1440, height: 900 } });
    page.setDefaultTimeout(PATIENCE_MS);
    for (const step of [lookAsViewer, join, lookBehind, repairAndLeave, seeUpkeep, seeNodesDie]) {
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
