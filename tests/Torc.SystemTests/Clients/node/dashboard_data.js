// Tests the key browser, the console, and the lists of indexes, feeds and clients, on an empty three-node cluster:
//
//     node dashboard_data.js CHROMIUM HTTP-PORT CLIENT-PORT-OF-NODE-1 WIDTH light|dark
//
// DASHBOARD_SCREENSHOTS names a folder for a screenshot of each page. See chromium.js for DASHBOARD_FILES.
"use strict";
/* global document, window */
const assert = require("node:assert/strict");
const path = require("node:path");
const Redis = require("ioredis");
const { launch, openTab } = require("./chromium");

const [executablePath, httpPort, clientPort, width, colorScheme] = process.argv.slice(2);
const { DASHBOARD_SCREENSHOTS } = process.env;
const origin = `http://127.0.0.1:${httpPort}`;
const MARKUP = "<img/src=x/onerror=alert(1)><b>bold</b>";
const TIMEOUT_MS = 30000;

let page, redis;

const connect = (options) => new Redis({ port: Number(clientPort), host: "127.0.0.1", ...options });
const range = (length, make) => Array.from({ length }, (_, index) => make(index));
const dialog = () => page.locator("dialog[open] form:not([inert])");
const detail = () => page.getByRole("region", { name: "Key", exact: true });
const keyList = () => page.getByRole("region", { name: "Keys", exact: true });
const listedNames = () => keyList().locator("code").allInnerTexts();
const column = (name) => detail().locator(`td[data-name="${name}"]`);
const latestResult = () => page.locator(".entry").first();
const field = (within, name) => within.getByLabel(name, { exact: true });
const click = (within, name) => within.getByRole("button", { name, exact: true }).click();
const see = (within, text) => within.getByText(text).first().waitFor();
const dialogClosed = () => page.locator("dialog[open]").waitFor({ state: "detached" });

async function go(name) {
  await page.getByRole("navigation").getByRole("link", { name, exact: true }).click();
  await page.getByRole("heading", { name, exact: true, level: 1 }).waitFor();
}

/** Asserts that nothing overflows the window, every field has a label, and no stored text was parsed as HTML. */
async function checkLayout(name) {
  assert.deepEqual(await page.evaluate(() => ({
    width: document.documentElement.scrollWidth,
    dialogOverflow: document.querySelector("dialog").scrollWidth - document.querySelector("dialog").clientWidth,
    unlabelled: [...document.querySelectorAll("input, select, textarea")]
      .filter((input) => input.labels.length === 0 && !input.ariaLabel).map((input) => input.outerHTML),
    markup: document.querySelectorAll(":is(main, dialog) :is(img, b)").length,
    isDark: parseInt(window.getComputedStyle(document.body).backgroundColor.slice("rgb(".length), 10) < 128,
  })), { width: Number(width), dialogOverflow: 0, unlabelled: [], markup: 0, isDark: colorScheme === "dark" }, name);
  if (DASHBOARD_SCREENSHOTS)
    await page.screenshot({ path: path.join(DASHBOARD_SCREENSHOTS, `${name}-${width}-${colorScheme}.png`) });
}

async function search(pattern) {
  await field(page, "Name or pattern").fill(pattern);
  await page.keyboard.press("Enter");
}

/** Opens a key by its exact name, or by a pattern and the label that the key has in the results. */
async function open(pattern, label) {
  await search(pattern);
  if (label)
    await keyList().getByText(label, { exact: true }).click();
  await see(detail(), "Replicas");
}

/** Fills in and submits the open dialog. If problem is given, expects that error and then cancels the dialog. */
async function submitDialog(values, verb, problem) {
  for (const [name, value] of Object.entries(values))
    await field(dialog(), name).fill(value);
  await click(dialog(), verb);
  if (problem) {
    await see(dialog(), problem);
    await click(dialog(), "Not now");
  }
  await dialogClosed();
}

async function runKeyAction(name, values, verb, problem) {
  await click(detail(), name);
  await submitDialog(values, verb, problem);
}

async function save(name, value, outcome = /^Saved$/) {
  await field(detail(), name).fill(value);
  await click(detail(), "Save");
  await see(detail(), outcome);
}

/** Clicks Next until the last page, and returns the result of read() for each page. */
async function allPages(within, read) {
  const texts = [];
  for (let number = 1; ; number++) {
    await see(within, new RegExp(`^Page ${number}$`));
    texts.push(await read());
    if (await within.getByRole("button", { name: "Next" }).getAttribute("aria-disabled") === "true")
      return texts;
    await click(within, "Next");
  }
}

async function run(line, outcome) {
  await field(page, "Command or statement").fill(line);
  await page.keyboard.press("Enter");
  if (outcome) {
    await page.waitForFunction(() => document.querySelector("textarea").value === "");
    await see(latestResult(), outcome);
  }
}

async function logIn(user, password) {
  await click(page.locator("#tools"), "Log in");
  await submitDialog({ User: user, Password: password }, "Log in");
  await see(page.locator("#tools"), user);
}

/** Delays the page's nth request with this command. "reached" resolves when it is made, and release() sends it. */
async function holdRequest(command, nth) {
  let onReached, onReleased, seen = 0;
  const reached = new Promise((resolve) => (onReached = resolve));
  const released = new Promise((resolve) => (onReleased = resolve));
  await page.route(/data$/, async (route) => {
    const [[name]] = route.request().postDataJSON().commands;
    if (Buffer.from(name, "base64").toString() === command && ++seen === nth) {
      onReached();
      await released;
    }
    await route.fallback();
  });
  return { reached, release: onReleased, count: () => seen };
}

async function onlyKeyOpensAutomatically() {
  await redis.set("user:1", "ada lovelace");
  await page.goto(origin);
  await go("Keys");
  assert.equal(await field(detail(), "Value").inputValue(), "ada lovelace");
  await see(detail(), "No expiry");
  assert.deepEqual((await detail().locator(".node-name").allInnerTexts()).sort(), ["Node 0", "Node 1", "Node 2"]);
  await checkLayout("string");

  // From the pattern to a saved value, with the keyboard only.
  await search("user:*");
  await see(keyList(), "user:1");
  for (const target of [keyList().getByRole("button", { name: "user:1" }), field(detail(), "Value")]) {
    await target.waitFor();
    for (let tabs = 0; !await target.evaluate((element) => element === document.activeElement); tabs++) {
      assert.ok(tabs < 12, "the keyboard does not reach the control");
      await page.keyboard.press("Tab");
    }
    await page.keyboard.press("Enter");
  }
  await page.keyboard.press("Control+A");
  await page.keyboard.type("grace");
  await page.keyboard.press("Tab");
  await page.keyboard.press("Enter");
  await see(detail(), /^Saved$/);
  assert.equal(await redis.get("user:1"), "grace");
}

async function createEveryType() {
  for (const [type, name, values] of [
    ["String", "greeting", { Value: "grüße" }],
    ["Hash", "profile:ada", { Field: "name", Value: "Ada" }],
    ["List", "jobs", { Value: "same" }],
    ["Set", "tags", { Member: "old" }],
    ["Sorted set", "scores", { Member: "ada", Score: "0.1" }],
    ["Stream", "events", { Field: "kind", Value: "login", "ID (* for the next)": "1-18446744073709551615" }],
    ["JSON", "order:7", { Document: '{"id":9007199254740993,"items":[{"name":"a, b: {c}"}],"paid":false}' }],
    ["Time series", "temperature", { Value: "20.5", "Timestamp in milliseconds (* for now)": "1700000000000" }],
  ]) {
    await click(page, "New key…");
    await field(dialog(), "Type").selectOption({ label: type });
    await checkLayout("new-key");
    await submitDialog({ Name: name, ...values, "TTL in seconds": "5000" }, "Create");
    await see(detail().getByRole("heading"), name);
    await see(detail().locator(".facts"), type);
  }
  for (const type of ["String", "List"]) {
    await click(page, "New key…");
    await field(dialog(), "Type").selectOption({ label: type });
    await submitDialog({ Name: "jobs", Value: "other" }, "Create", "already exists");
  }
}

async function editEveryType() {
  await open("greeting");
  await save("Value", "line 1\nline 2 ✓");
  assert.equal(await redis.get("greeting"), "line 1\nline 2 ✓");

  await redis.call("HEXPIRE", "profile:ada", 4000, "FIELDS", 1, "name");
  await open("profile:ada");
  await runKeyAction("Edit field name", { Value: "Ada Lovelace" }, "Save");
  await runKeyAction("Add field…", { Field: "born", Value: "1815" }, "Add");
  await runKeyAction("Add field…", { Field: "city", Value: "London" }, "Add");
  await runKeyAction("Add field…", { Field: "born", Value: "1" }, "Add", "already exists");
  await search("");
  await see(keyList(), "temperature");
  await detail().focus();
  await checkLayout("keys");
  await runKeyAction("Remove field city", {}, "Remove");
  assert.deepEqual(await redis.hgetall("profile:ada"), { name: "Ada Lovelace", born: "1815" });
  assert.ok((await redis.call("HTTL", "profile:ada", "FIELDS", 1, "name"))[0] > 3000);

  await redis.rpush("jobs", "middle", "same");
  await open("jobs");
  await runKeyAction("Edit element 1", { Value: "edited" }, "Save");
  await runKeyAction("Remove element 2", {}, "Remove");
  await runKeyAction("Add element…", { Value: "last" }, "Add");
  assert.deepEqual(await redis.lrange("jobs", 0, -1), ["same", "edited", "last"]);

  await open("tags");
  await runKeyAction("Edit member old", { Member: "new" }, "Save");
  await runKeyAction("Add member…", { Member: "second" }, "Add");
  await runKeyAction("Add member…", { Member: "third" }, "Add");
  await runKeyAction("Remove member second", {}, "Remove");
  assert.deepEqual((await redis.smembers("tags")).sort(), ["new", "third"]);

  await open("scores");
  await runKeyAction("Edit member ada", { Score: "2.25" }, "Save");
  await runKeyAction("Add member…", { Member: "bob", Score: "many" }, "Add", "not a valid float");
  await runKeyAction("Add member…", { Member: "bob", Score: "-inf" }, "Add");
  assert.deepEqual(await redis.zrange("scores", 0, -1, "WITHSCORES"), ["bob", "-inf", "ada", "2.25"]);
  await runKeyAction("Remove member bob", {}, "Remove");
  assert.equal(await redis.zcard("scores"), 1);

  await open("events");
  await runKeyAction("Add entry…", { Field: "kind", Value: "logout" }, "Add");
  await see(detail(), "logout");
  await checkLayout("stream");
  await runKeyAction("Remove entry 1-18446744073709551615", {}, "Remove");
  assert.deepEqual((await redis.xrange("events", "-", "+")).map(([, fields]) => fields), [["kind", "logout"]]);

  await open("order:7");
  const json = await field(detail(), "Document").inputValue();
  await save("Document", "{", "invalid JSON");
  await save("Document", json.replace("false", "null"));
  await save("Document", json.replace("false", "true"));
  await checkLayout("json");
  const stored = '{"id":9007199254740993,"items":[{"name":"a, b: {c}"}],"paid":true}';
  assert.equal(await redis.call("JSON.GET", "order:7"), stored);

  await open("temperature");
  await runKeyAction("Edit sample 1700000000000", { Value: "21.5" }, "Save");
  await runKeyAction("Add sample…", { Value: "3", "Timestamp in milliseconds (* for now)": "5" }, "Add");
  assert.deepEqual(await redis.call("TS.RANGE", "temperature", "-", "+"), [[5, "3"], [1700000000000, "21.5"]]);
  await runKeyAction("Remove sample 5", {}, "Remove");
  assert.equal((await redis.call("TS.RANGE", "temperature", "-", "+")).length, 1);

  for (const name of ["greeting", "profile:ada", "jobs", "tags", "scores", "events", "order:7", "temperature"]) {
    const ttl = await redis.ttl(name);
    assert.ok(ttl > 4000 && ttl <= 5000, `${name} has the TTL ${ttl}`);
  }

  await redis.call("BF.ADD", "seen", "a");
  await open("seen");
  await see(detail(), "Number of items inserted");
  await redis.call("FT.SUGADD", "suggestions", "a", 1);
  await open("suggestions");
  await see(detail(), "no viewer for this type");
}

async function concurrentWritesAreNotOverwritten() {
  await open("greeting");
  await field(detail(), "Value").waitFor();
  await redis.set("greeting", "theirs");
  await save("Value", "mine", "has changed since it was loaded");
  assert.deepEqual([await redis.get("greeting"), await field(detail(), "Value").inputValue()], ["theirs", "mine"]);

  await open("order:7");
  await field(detail(), "Document").waitFor();
  await redis.call("JSON.SET", "order:7", "$.paid", '"theirs"');
  await save("Document", "{}", "has changed since it was loaded");
  assert.equal(await redis.call("JSON.GET", "order:7", "$.paid"), '["theirs"]');

  await open("profile:ada");
  await click(detail(), "Edit field born");
  await redis.hset("profile:ada", "born", "theirs");
  await submitDialog({ Value: "mine" }, "Save", "has changed since it was loaded");
  assert.equal(await redis.hget("profile:ada", "born"), "theirs");

  await open("jobs");
  await click(detail(), "Remove element 0");
  await redis.lpush("jobs", "theirs");
  await submitDialog({}, "Remove", "has changed since it was loaded");
  assert.equal(await redis.llen("jobs"), 4);
  await click(detail(), "Add element…");
  await redis.del("jobs");
  let release;
  const released = new Promise((resolve) => (release = resolve));
  await field(dialog(), "Value").fill("mine");
  await click(dialog(), "Add");
  await see(dialog(), "no longer exists");

  // The page closes the vanished key only after the user has moved on to the pattern.
  await page.route(/data$/, (route) => released.then(() => route.continue()), { times: 1 });
  await submitDialog({}, "Not now");
  await field(page, "Name or pattern").focus();
  release();
  await see(detail(), "No key is open");
  assert.ok(await field(page, "Name or pattern").evaluate((input) => input === document.activeElement));
  assert.equal(await redis.exists("jobs"), 0);
}

async function expireRenameAndDeleteKeys() {
  await open("greeting");
  await runKeyAction("TTL…", { "TTL in seconds": "900" }, "Save");
  assert.ok(Math.abs(await redis.ttl("greeting") - 800) <= 100);
  await runKeyAction("TTL…", { "TTL in seconds": "" }, "Save");
  assert.equal(await redis.ttl("greeting"), -1);
  await runKeyAction("Rename…", { Name: "user:1" }, "Rename", "already exists");
  await runKeyAction("Rename…", { Name: "welcome" }, "Rename");
  assert.deepEqual(await redis.mget("greeting", "welcome", "user:1"), [null, "theirs", "grace"]);
  await see(detail().getByRole("heading"), "welcome");
  await click(detail(), "Delete…");
  await checkLayout("delete");
  await page.keyboard.press("Enter"); // the focus is on "Not now"
  await dialogClosed();
  assert.equal(await redis.exists("welcome"), 1);
  await runKeyAction("Delete…", {}, "Delete");
  assert.equal(await redis.exists("welcome"), 0);

  await redis.multi().select(3).set("elsewhere", "3").select(0).exec();
  await field(page, "Database").selectOption("3");
  await open("elsewhere");
  await save("Value", "three");
  assert.equal((await redis.multi().select(3).get("elsewhere").select(0).exec())[1][1], "three");
  await field(page, "Database").selectOption("0");
}

async function bytesAndMarkupSurvive() {
  const name = Buffer.from("bin:\xff\x00", "latin1"), everyByte = Buffer.from(range(256, (byte) => byte));
  await redis.set(name, everyByte);
  await open("bin:*", '"bin:\\xff\\x00"');
  await save("Value", `${await field(detail(), "Value").inputValue()}\\xfe`);
  assert.deepEqual(await redis.getBuffer(name), Buffer.concat([everyByte, Buffer.from([0xfe])]));
  await field(detail(), "Notation of Value").selectOption("Text");
  await see(detail(), "not plain text");
  await checkLayout("binary");
  await field(detail(), "Notation of Value").selectOption("Hex");
  await save("Value", "c3 2", "two digits");
  await save("Value", "c3 28");
  assert.deepEqual(await redis.getBuffer(name), Buffer.from([0xc3, 0x28]));

  for (const [key, value] of [["crlf", "a\r\nb\\n"], ["bom", "\ufeff\n x \n"]]) {
    await redis.set(key, value);
    await open(key);
    await save("Value", `${await field(detail(), "Value").inputValue()}!`);
    assert.equal(await redis.get(key), `${value}!`);
  }

  await redis.hset(MARKUP + "x".repeat(100), MARKUP, MARKUP, name, everyByte);
  await open("<img*", MARKUP + "x".repeat(100));
  await see(detail().getByRole("table"), MARKUP);
  await click(detail(), `Remove field ${MARKUP}`);
  await see(dialog(), MARKUP);
  await checkLayout("markup");
  await submitDialog({}, "Remove");
  await runKeyAction('Edit field "bin:\\xff\\x00"', { Value: "\\x80" }, "Save");
  assert.deepEqual(await redis.hgetBuffer(MARKUP + "x".repeat(100), name), Buffer.from([0x80]));
}

async function largeValuesArePaged() {
  const names = range(600, (index) => `many:${1000 + index}`), few = names.slice(0, 120);
  await redis.mset(few.flatMap((name) => [name, "1"]));
  await search("many:*");
  await click(keyList(), "Show more (70 left)");
  await click(keyList(), "Show more (20 left)");
  assert.deepEqual(await listedNames(), few);
  await field(page, "Name or pattern").fill("");
  await field(page, "Type").selectOption({ label: "Sorted set" });
  await see(keyList(), "scores");
  assert.deepEqual(await listedNames(), ["scores"]);
  await field(page, "Type").selectOption({ label: "All types" });

  await redis.hset("big:hash", names.flatMap((name) => [name, "1"]));
  await redis.sadd("big:set", names);
  await redis.rpush("big:list", few);
  await redis.zadd("big:zset", few.flatMap((name) => [1, name]));
  for (const [index, name] of few.entries()) {
    await redis.xadd("big:stream", `${1000 + index}-0`, name, "1");
    await redis.call("TS.ADD", "big:series", 1000 + index, 1);
  }
  for (const [key, expected] of Object.entries({
    hash: names, set: names, list: range(120, String), zset: few,
    stream: range(120, (index) => `${1000 + index}-0`), series: range(120, (index) => `${1000 + index}`),
  })) {
    await open(`big:${key}`);
    const found = await allPages(detail(), () => detail().locator("td:first-child").allInnerTexts());
    assert.ok(found.length > 1 && found.every((rows) => rows.length <= 100), key);
    assert.deepEqual(found.flat().map((text) => text.split("\n")[0]).sort(), expected.toSorted(), key);
  }

  for (const letter of "abcdef")
    await redis.rpush("big:elements", letter.repeat(800000));
  await open("big:elements");
  const letters = await allPages(detail(), () => detail().locator("td[data-name=Value]").allInnerTexts());
  assert.deepEqual(letters.map((rows) => rows.map((row) => row[0])), [["a"], [..."bcdef"]]);

  const text = range(24000, (index) => `${index} ✓ é `).join("");
  await redis.set("big:string", text);
  await open("big:string");
  assert.equal((await allPages(detail(), () => detail().locator("textarea").inputValue())).join(""), text);
  assert.equal(await detail().getByRole("button", { name: "Save" }).count(), 0);

  await redis.call("JSON.SET", "big:json", "$", JSON.stringify({ 'a"b': range(60, () => "x".repeat(5000)), n: 1 }));
  await open("big:json");
  await click(detail(), 'Open ["a\\"b"]');
  await click(detail(), "Next");
  await click(detail(), "Open [55]");
  await save("Document", '"short"');
  assert.deepEqual(await redis.call("JSON.STRLEN", "big:json", `$['a"b'][54:57]`), [5000, 5, 5000]);
}

/** Fills database 5 with more keys than one scan lists. The next two steps use them too. */
async function searchALargeDatabase() {
  await redis.select(5);
  for (let batch = 0; batch < 7; batch++)
    await redis.mset(range(1000, (index) => [`item:${batch}:${index}`, "1"]).flat());
  await field(page, "Name or pattern").fill("");
  await field(page, "Database").selectOption("5");
  await see(keyList(), "Scan more");
  await see(keyList(), /^[56],\d+ keys · [6-9]\d% scanned · 7,000 keys in total$/);
  await checkLayout("scan");
  await click(keyList(), "Scan more");
  await see(keyList(), /^7,000 keys$/);

  const scan = await holdRequest("SCAN", 2);
  await open("item:6:999");
  await see(keyList(), "1 match · 7,000 keys in total");
  await search("item:none");
  await see(detail(), "This key does not exist");
  await see(keyList(), "No matching keys");
  assert.equal(scan.count(), 0);
  await search("item:*:999");
  await scan.reached;
  await see(keyList(), /[12]\d% scanned/);
  await click(keyList(), "Stop");
  scan.release();
  await click(keyList(), "Scan more");
  await see(keyList(), "7 matches · 7,000 keys in total");
  assert.deepEqual(await listedNames(), range(7, (batch) => `item:${batch}:999`));
}

async function browseTheTree() {
  await redis.mset("item:", "1", "item:only:child", "1");
  await field(page, "View").selectOption("Tree");
  await search("item:[01o]*");
  await click(keyList(), "item: 2,001 keys");
  assert.deepEqual(await listedNames(), ["item:", "item:0:", "item:1:", "item:only:child"]);
  await click(keyList(), "item:1: 1,000 keys");
  await click(keyList(), "String item:1:10");
  await see(detail().getByRole("heading"), "item:1:10");
  await checkLayout("tree");
  await runKeyAction("Delete…", {}, "Delete");
  await click(keyList(), "item:1: 999 keys");
  assert.equal((await listedNames()).length, 4);
}

async function deleteInBulk() {
  await redis.sadd("item:2:1set", "kept, because it has another type");
  const size = await redis.dbsize();
  await field(page, "Name or pattern").fill("item:[23]:1*");
  await field(page, "Type").selectOption("String");
  await see(keyList(), /^222 matches · [\d,]+ keys in total$/);
  await click(keyList(), "Delete matches…");
  await see(dialog(), "The search found 222 keys");
  await checkLayout("bulk-delete");
  await submitDialog({}, "Not now");
  assert.equal(await redis.dbsize(), size);

  const unlink = await holdRequest("UNLINK", 1);
  await click(keyList(), "Delete matches…");
  await click(dialog(), "Delete all");
  await unlink.reached;
  await submitDialog({}, "Stop");
  unlink.release();
  await see(dialog(), "Deletion stopped");
  const left = (await redis.keys("item:[23]:1*")).length - 1;
  assert.ok(left > 0 && left < 222, `${left} keys are left`);
  await see(dialog(), `Deleted ${222 - left} keys.`);
  await submitDialog({}, "Close");
  await see(keyList(), `${left} matches`);
  await click(keyList(), "Delete matches…");
  await click(dialog(), "Delete all");
  await see(dialog(), `Deleted ${left} keys.`);
  await submitDialog({}, "Close");
  await see(keyList(), "No matching keys");
  assert.deepEqual(await redis.keys("item:[23]:1*"), ["item:2:1set"]);
  assert.equal((await redis.keys("*")).length, size - 222);
  await redis.flushdb();
}

async function addressRestoresTheOpenKey() {
  await redis.mset(Buffer.from("a &#%+?\\\xff", "latin1"), "binary name", "cart[7]", "brackets");
  await open("a *", String.raw`"a &#%+?\\\xff"`);
  await page.reload();
  assert.equal(await field(detail(), "Value").inputValue(), "binary name");
  const settings = ["Name or pattern", "Database", "Type", "View"].map((name) => field(page, name).inputValue());
  assert.deepEqual(await Promise.all(settings), ["a *", "5", "string", "tree"]);
  await search("cart[7]");
  await see(detail().getByRole("heading"), "cart[7]");
  await page.goBack();
  await see(detail().getByRole("heading"), "a &#%");
  await page.goto(`${origin}/#keys?db=none&type=none&key=user:1`);
  await see(detail().getByRole("heading"), "user:1");
  assert.equal(await field(detail(), "Value").inputValue(), "grace");
  await redis.select(0);
}

async function searchInsideCollections() {
  const find = async (pattern) => {
    await detail().getByRole("searchbox").fill(pattern);
    await page.keyboard.press("Enter");
  };
  for (const key of ["big:set", "big:hash", "big:zset"]) {
    await open(key);
    for (const [pattern, expected] of [["many:1077", ["many:1077"]], ["*:1[01]19", ["many:1019", "many:1119"]]]) {
      await find(pattern);
      await see(detail(), expected[0]);
      assert.deepEqual((await detail().locator("td:first-child").allInnerTexts()).sort(), expected, key);
    }
    await find("many");
    await see(detail(), "No matches");
  }
  await redis.zadd("big:zset", 0.1, "many:1019");
  await find("*1019");
  await runKeyAction("Edit member many:1019", { Score: "7" }, "Save");
  assert.equal(await redis.zscore("big:zset", "many:1019"), "7");
}

async function editFieldTtls() {
  const ttl = async () => (await redis.call("HTTL", "profile:ada", "FIELDS", 1, "born"))[0];
  await open("profile:ada");
  await runKeyAction("TTL of field born", { "TTL in seconds": "864000" }, "Save");
  await see(column("TTL"), "10 d");
  assert.ok(await ttl() > 800000);
  await checkLayout("field-ttl");
  await runKeyAction("TTL of field born", { "TTL in seconds": "" }, "Save");
  await see(column("TTL"), "No expiry");
  assert.equal(await ttl(), -1);
  await click(detail(), "TTL of field born");
  await redis.hdel("profile:ada", "born");
  await submitDialog({ "TTL in seconds": "5" }, "Save", "no longer exists");
}

async function manageConsumerGroups() {
  await open("big:stream");
  await click(detail(), "Consumer groups");
  await see(detail(), "no consumer groups");
  await runKeyAction("Add group…", { Name: "mailers", "Start after ID (0 for all entries, $ for new entries)": "0" },
    "Add");
  await see(column("Lag"), /^120$/);
  await redis.xreadgroup("GROUP", "mailers", MARKUP, "COUNT", 55, "STREAMS", "big:stream", ">");
  await click(detail(), "Open group mailers");
  await see(column("Consumer"), MARKUP);
  const pending = await allPages(detail(), () => column("ID").allInnerTexts());
  assert.deepEqual(pending.flat(), range(55, (index) => `${1000 + index}-0`));
  await runKeyAction("Acknowledge 1054-0", {}, "Acknowledge");
  await see(column("Pending"), /^54$/);
  await checkLayout("group");
  await click(detail(), "Consumer groups");
  await see(column("Lag"), /^65$/);
  await checkLayout("groups");
  await runKeyAction("Remove group mailers", {}, "Remove");
  assert.deepEqual(await redis.xinfo("GROUPS", "big:stream"), []);
}

async function formatJsonInStrings() {
  const compact = '{"id":9007199254740993,"1":"a, \\" {b}"}', spaced = '{"a": [ ], "b": 1.0}';
  const text = () => field(detail(), "Value").inputValue(), notation = field(detail(), "Notation of Value");
  await redis.mset("compact", compact, "spaced", spaced);
  await open("compact");
  assert.equal(await text(), '{\n  "id": 9007199254740993,\n  "1": "a, \\" {b}"\n}');
  await save("Value", (await text()).replace("id", "é"));
  assert.equal(await redis.get("compact"), compact.replace("id", "é"));
  await save("Value", "{ broken", "not valid JSON");
  await notation.selectOption("Text");
  await save("Value", await text());
  assert.equal(await redis.get("compact"), "{ broken");

  await open("spaced");
  assert.equal(await text(), spaced);
  await notation.selectOption("JSON");
  assert.equal(await text(), '{\n  "a": [],\n  "b": 1.0\n}');
  await save("Value", await text());
  assert.equal(await redis.get("spaced"), spaced);
}

async function completeCommandsAndGetHelp() {
  const input = field(page, "Command or statement"), suggestions = page.getByRole("group", { name: "Suggestions" });
  await run("help get", /^GET key$/);
  await run("help sort", "[GET pattern [GET pattern ...]] [ASC | DESC]");
  await run("help zunion", "[WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN");
  await run("HELP config", /^CONFIG GET /);
  await run("help @hash", "HSET key field value [field value ...]");
  await run("help nothing", "no command or group named NOTHING");
  await run("help", "@stream");
  for (const [typed, completed] of [
    ["hgeta", "HGETALL "], ["config rew", "config REWRITE "], ["PING\nset a b kee", "PING\nset a b KEEPTTL "],
    ["help zrangeb", "help ZRANGEBYLEX "], ['set a "b kee', 'set a "b kee'], ["get ", "get "],
  ]) {
    await input.fill(typed);
    await input.press("Tab");
    assert.equal(await input.inputValue(), completed);
    assert.equal(await input.evaluate((element) => element === document.activeElement), typed !== completed);
  }
  await input.fill("set");
  await see(page.locator(".completion"), /^SET key value \[NX \| XX/);
  await checkLayout("completion");
  await click(suggestions, "SETRANGE");
  assert.equal(await input.inputValue(), "SETRANGE ");
  await input.fill("se");
  await input.press("Escape");
  assert.equal(await suggestions.count(), 0);
}

async function useTheConsole() {
  await go("Console");
  await checkLayout("console-empty");
  await run(String.raw`SET "a b\xff\n" 'it\'s \n'`, /^OK$/);
  assert.equal(await redis.get(Buffer.from("a b\xff\n", "latin1")), "it's \\n");
  await run('GET "open');
  await see(page.getByRole("alert"), "Unbalanced quotes");
  await run("INCRBY counter 9223372036854775807", "(integer) 9223372036854775807");
  await run(`ECHO ${MARKUP}`, `"${MARKUP}"`);
  await run(`NOSUCH${MARKUP}`, "unknown command");
  await checkLayout("console-markup");
  await run("SUBSCRIBE news", "connection that stays open");
  await run("BLPOP queue 0", "at most 25 seconds");
  await run("MULTI", "connection state");
  await redis.rpush("long", range(1500, String));
  await run("LRANGE long 0 -1", "Only the first 1,000 lines");
  await run("LRANGE big:elements 0 -1", "too large for the dashboard");

  await run("AUTH hunter2", "log in at the top");
  await run("ACL SETUSER app on >hunter2 ~user:* +@read +select");
  await see(dialog(), "arguments hidden");
  await submitDialog({}, "Run");
  await see(latestResult(), /^OK$/);
  assert.doesNotMatch(await page.content(), /hunter2/);
  await field(page, "Command or statement").press("ArrowUp");
  assert.equal(await field(page, "Command or statement").inputValue(), "LRANGE big:elements 0 -1");

  await run("flushall");
  await submitDialog({}, "Not now");
  await run("DEL counter");
  await dialog().waitFor();
  assert.equal(await redis.exists("counter"), 1);
  await submitDialog({}, "Run");
  await see(latestResult(), "(integer) 1");
  assert.equal(await redis.exists("counter"), 0);
}

async function pasteSeveralLines() {
  await run("RPUSH pasted a\n\n  RPUSH pasted b \\\n  'c\nd'\n", /^\(integer\) \d+$/);
  assert.deepEqual(await redis.lrange("pasted", 0, -1), ["a", "b", "c\nd"]);

  const input = field(page, "Command or statement");
  await run('RPUSH pasted e\nRPUSH pasted "open');
  await see(page.getByRole("alert"), "Unbalanced quotes");
  await run("INCR pasted\nRPUSH pasted e\nRPUSH pasted f");
  await see(page.getByRole("alert"), "were not run");
  await see(latestResult(), "WRONGTYPE");
  assert.equal(await input.inputValue(), "RPUSH pasted e\nRPUSH pasted f");
  await run("RPOP pasted\nDEL pasted\nRPUSH pasted e");
  await submitDialog({}, "Not now");
  await page.getByRole("button", { name: "Run", exact: true }).waitFor();
  assert.equal(await input.inputValue(), "DEL pasted\nRPUSH pasted e");
  assert.deepEqual(await redis.lrange("pasted", 0, -1), ["a", "b"]);
}

async function searchAndQuery() {
  await click(page, "Clear history");
  for (const [id, user, device] of [["a1", "ada", "phone"], ["b2", "bob", "phone"], ["c3", "ada", "laptop"]])
    await redis.hset(`sess:${id}`, { user, device });
  await run("FT.CREATE sessions ON HASH PREFIX 1 sess: SCHEMA user TAG device TAG", /^OK$/);
  const cells = async () => (await latestResult().locator("tr").allInnerTexts()).map((row) => row.split("\t"));
  await run("FT.SEARCH sessions @user:{bob}", "1 of 1 result");
  assert.deepEqual(await cells(), [["id", "user", "device"], ["sess:b2", "bob", "phone"]]);
  await run("FT.AGGREGATE sessions * GROUPBY 1 @user REDUCE COUNT 0 AS sessions SORTBY 2 @user ASC", "2 of 2");
  assert.deepEqual(await cells(), [["user", "sessions"], ["ada", "2"], ["bob", "1"]]);
  await field(page, "Language").selectOption("SQL");
  await run("SELECT device, count(*) FROM sess GROUP BY device ORDER BY 1", /^SELECT 2$/);
  assert.deepEqual(await cells(), [["device", "count"], ["laptop", "1"], ["phone", "2"]]);
  await checkLayout("console");
  await run("DELETE FROM sess WHERE device = 'laptop'");
  await dialog().waitFor();
  assert.equal(await redis.exists("sess:c3"), 1);
  await submitDialog({}, "Run");
  await see(latestResult(), "DELETE 1");
  assert.equal(await redis.exists("sess:c3"), 0);

  await go("Indexes");
  await see(page.getByRole("table"), "sess:*");
  assert.equal(await page.locator("td[data-name=Documents]").innerText(), "2");
  await checkLayout("indexes");
  await click(page, "Search sessions");
  await field(page, "Command or statement").press("Enter");
  await see(latestResult(), "sess:a1");
  await go("Indexes");
  await click(page, "Drop sessions");
  await submitDialog({}, "Drop");
  await see(page, "No indexes");
  assert.deepEqual([await redis.call("FT._LIST"), await redis.exists("sess:a1")], [[], 1]);
}

async function killAClient() {
  const victim = connect({ connectionName: MARKUP, retryStrategy: () => null });
  try {
    const address = /addr=(\S+)/.exec(await victim.client("INFO"))[1];
    await go("Clients");
    await see(page.getByRole("table"), MARKUP);
    await checkLayout("clients");
    await field(page, "Filter").fill("onerror");
    assert.equal(await page.locator("tbody tr").count(), 1);
    await click(page, `Kill client ${address}`);
    await see(dialog(), "Node 1 will close");
    assert.equal(await victim.ping(), "PONG");
    await submitDialog({}, "Kill");
    await assert.rejects(victim.ping());
    await see(page, "No connection matches");
  } finally {
    victim.disconnect();
  }
}

async function showOneHourMemoryChart() {
  await go("Nodes");
  await Promise.all([page.waitForResponse(/seconds=3600$/), click(page, "1 hour")]);
  const lines = page.getByRole("img", { name: "Memory of each node over 1 hour" }).locator(".line[d*=L]");
  await lines.nth(2).waitFor({ state: "attached" });
  await checkLayout("nodes");
}

/** The user may read user:* and nothing else, not even the cluster's status. */
async function restrictedUser() {
  await redis.call("ACL", "SETUSER", "root", "on", ">root-password", "~*", "&*", "+@all");
  await redis.auth("root", "root-password");
  await go("Console");
  await redis.call("ACL", "SETUSER", "default", "off");
  await see(page, /Log in (to|as)/);
  assert.equal(await page.locator(".entry").count(), 0);
  await logIn("app", "hunter2");
  await run("GET user:1", '"grace"');
  assert.equal(await page.locator(".entry").count(), 1);
  await run("GET crlf", "NOPERM");
  await go("Keys");
  await search("profile:*");
  await keyList().getByText("No access").click();
  await see(detail(), "NOPERM");
  assert.doesNotMatch(await page.content(), /Ada Lovelace/);
  await open("user:1");
  await save("Value", "mine", "NOPERM");
  await checkLayout("restricted");
  await runKeyAction("Delete…", {}, "Delete", "NOPERM");
  await search("user:*");
  await click(keyList(), "Delete matches…");
  await click(dialog(), "Delete all");
  await see(dialog(), "NOPERM");
  await see(dialog(), "Deleted 0 keys.");
  assert.equal(await redis.get("user:1"), "grace");
}

async function seeAFeedAndItsLag() {
  await go("Feeds");
  await see(page, "No feeds");
  await redis.call("TORC.FEED", "CREATE", "orders", "PREFIX", "fed:", "STREAMS", 2, "VALUES", "new");
  await Promise.all(range(2, (stream) => redis.xgroup("CREATE", `__feed__:orders:${stream}`, MARKUP, 0)));
  await Promise.all(range(25, (index) => redis.set(`fed:${index}`, "value")));
  await see(page.locator('td[data-name="Entries"]'), /^25$/);
  await see(page.locator('td[data-name="Unread"]'), /^25$/);
  await checkLayout("feeds");
}

const STEPS = [
  onlyKeyOpensAutomatically, createEveryType, editEveryType, concurrentWritesAreNotOverwritten,
  expireRenameAndDeleteKeys, bytesAndMarkupSurvive,
  largeValuesArePaged, searchInsideCollections, editFieldTtls, manageConsumerGroups, formatJsonInStrings,
  searchALargeDatabase, browseTheTree, deleteInBulk, addressRestoresTheOpenKey, useTheConsole,
  completeCommandsAndGetHelp, pasteSeveralLines, searchAndQuery, killAClient, showOneHourMemoryChart,
  seeAFeedAndItsLag, restrictedUser,
];

async function main() {
  const browser = await launch(executablePath);
  redis = connect();
  try {
    const viewport = { width: Number(width), height: Number(width) < 1000 ? 844 : 900 };
    const { page: tab, problems } = await openTab(browser, origin, { viewport, colorScheme });
    page = tab;
    page.setDefaultTimeout(TIMEOUT_MS);
    for (const step of STEPS) {
      await step().catch(async (error) => {
        problems.push(`${step.name}: ${error.stack}`, (await page.locator("body").innerText()).slice(0, 1500));
      });
      assert.ok(problems.length === 0, problems.join("\n"));
    }
    console.log("ok");
  } finally {
    redis.disconnect();
    await browser.close();
  }
}

main().catch((error) => {
  console.error(error.message);
  process.exitCode = 1;
});
