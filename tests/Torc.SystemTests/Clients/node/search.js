// Documents and indexes with node-redis and redis-om, against the nodes whose ports are the arguments: node search.js CHECK PORT...
"use strict";
const assert = require("node:assert/strict");
const { createClient } = require("redis");
const { Client, EntityId, Repository, Schema } = require("redis-om");

const [check, ...ports] = process.argv.slice(2);
const addresses = ports.map((port) => `redis://127.0.0.1:${port}`);

/** Queries succeed once a quorum has built the index, but FT.INFO counts too few documents until all replicas have. */
async function infoOnceBuilt(client, index) {
  for (let attempt = 0; attempt < 200; attempt++) {
    const info = await client.ft.info(index);
    if (Number(info.indexing) === 0) return info;
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
  throw new Error(`${index} is still being built`);
}

async function nodeRedis(RESP) {
  const [one, two, three] = await Promise.all(addresses.map((url) => createClient({ url, RESP }).connect()));
  const index = "js:trees";
  await one.ft.create(
    index,
    {
      "$.name": { type: "TEXT", AS: "name", SORTABLE: true },
      "$.height": { type: "NUMERIC", AS: "height" },
      "$.soils[*]": { type: "TAG", AS: "soil" },
    },
    { ON: "JSON", PREFIX: "js:tree:" },
  );
  await two.json.mSet([
    { key: "js:tree:1", path: "$", value: { name: "silver birch", height: 20, soils: ["sand", "peat"] } },
    { key: "js:tree:2", path: "$", value: { name: "silver fir", height: 45, soils: ["loam"] } },
    { key: "js:tree:3", path: "$", value: { name: "pine", height: 30, soils: ["sand"] } },
  ]);
  await three.json.merge("js:tree:3", "$", { name: "scots pine" });
  await one.json.numIncrBy("js:tree:1", "$.height", 5);
  assert.deepEqual(await two.json.get("js:tree:3", { path: "$.name" }), ["scots pine"]);

  const found = await two.ft.search(index, "@soil:{$soil} @height:[25 +inf]", { PARAMS: { soil: "sand" }, SORTBY: "name", LIMIT: { from: 0, size: 1 } });
  assert.deepEqual([found.total, found.documents.map(({ id, value }) => [id, value.name])], [2, [["js:tree:3", "scots pine"]]]);
  assert.deepEqual((await three.ft.searchNoContent(index, "silver -birch")).documents, ["js:tree:2"]);
  const STEPS = [{ type: "GROUPBY", REDUCE: { type: "AVG", property: "@height", AS: "mean" } }];
  assert.equal((await one.ft.aggregate(index, "silver", { STEPS })).results[0].mean, "35");
  const page = await two.ft.aggregateWithCursor(index, "*", { LOAD: "@height", COUNT: 2 });
  assert.deepEqual([page.results.length, (await two.ft.cursorRead(index, page.cursor)).results.length], [2, 1]);

  const info = await infoOnceBuilt(three, index);
  assert.deepEqual([Number(info.num_docs), info.attributes.map(({ attribute }) => attribute)], [3, ["name", "height", "soil"]]);
  assert.ok([...(await one.ft._list())].includes(index));
  assert.deepEqual([...(await two.ft.tagVals(index, "soil"))].sort(), ["loam", "peat", "sand"]);
  assert.equal((await three.ft.spellCheck(index, "brich", { DISTANCE: 2 }))[0].suggestions[0].suggestion, "birch");
  assert.equal(await one.ft.sugAdd("js:words", "birch", 4), 1);
  assert.deepEqual(await two.ft.sugGetWithScores("js:words", "bi"), [{ suggestion: "birch", score: 2 }]);
  await three.del("js:words");
  await one.ft.dropIndex(index, { DD: true });
}

/** Checks redis-om with one repository per node, which stores objects as JSON documents or as hashes. */
async function objects(dataStructure) {
  const fields = {
    title: { type: "text" },
    author: { type: "string" },
    year: { type: "number", sortable: true },
    shelves: { type: "string[]" },
    isLent: { type: "boolean" },
    bought: { type: "date" },
    location: { type: "point" },
  };
  const schema = new Schema("js:book", fields, { dataStructure });
  const [one, two, three] = await Promise.all(addresses.map(async (url) => new Repository(schema, await new Client().open(url))));
  await one.createIndex();
  await two.createIndex();
  const book = (title, author, year, shelves, longitude) =>
    ({ title, author, year, shelves, isLent: year > 1900, bought: new Date(`${year + 100}-01-01`), location: { longitude, latitude: 50 } });
  const saved = await one.save(book("Walking the coast", "M. O'Neil-Ray", 1890, ["travel", "sea"], 8));
  await two.save(book("A walk at night", "Lu Wen", 1920, ["poems"], 8.01));
  await three.save(book("Tides", "Lu Wen", 1910, ["sea"], 20));
  const titles = async (search) => (await search.sortAscending("year").return.all()).map(({ title }) => title);

  assert.deepEqual((await three.fetch(saved[EntityId])).shelves, ["travel", "sea"]);
  assert.deepEqual(await titles(two.search().where("author").equals("M. O'Neil-Ray")), ["Walking the coast"]);
  assert.deepEqual(await titles(three.search().where("title").matches("walks")), ["Walking the coast", "A walk at night"]);
  assert.deepEqual(await titles(one.search().where("title").matches("coas* walks")), ["Walking the coast"]);
  assert.deepEqual(await titles(one.search().where("shelves").contains("sea").and("isLent").is.true()), ["Tides"]);
  assert.deepEqual(await titles(two.search().where("year").between(1915, 1925).or("author").is.not.equalTo("Lu Wen")), ["Walking the coast", "A walk at night"]);
  assert.deepEqual(await titles(three.search().where("bought").after(new Date("2015-01-01"))), ["A walk at night"]);
  assert.equal(await one.search().where("location").inRadius((circle) => circle.origin(8, 50).radius(5).kilometers).return.count(), 2);
  assert.equal((await two.search().return.max("year")).title, "A walk at night");
  await three.remove(saved[EntityId]);
  const left = await one.search().return.allIds();
  assert.equal(left.length, 2);
  await two.remove(left);
  await three.dropIndex();
}

const checks = {
  resp2: () => nodeRedis(2),
  resp3: () => nodeRedis(3),
  objectsAsDocuments: () => objects("JSON"),
  objectsAsHashes: () => objects("HASH"),
};

checks[check]().then(
  () => {
    console.log("ok");
    process.exit(0);
  },
  (error) => {
    console.error(error);
    process.exit(1);
  },
);
