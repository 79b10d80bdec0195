// Checks node-postgres, which sends parameters as untyped text, against the nodes' SQL ports: node sql.js PORT...
"use strict";
const assert = require("node:assert/strict");
const { Pool } = require("pg");

const pools = process.argv.slice(2).map((port) => new Pool({ host: "127.0.0.1", port: Number(port), user: "default", database: "torc", max: 4 }));

async function main([first, second, third]) {
  const row = {
    id: 1, body: "it's; -- \\ $1 ü", big: "9007199254740993", price: "12.50", sold: false,
    at: new Date("2026-03-01T04:05:06.789Z"), tags: ["a,b", '"'], more: { a: [1, null] }, raw: Buffer.from([0, 39, 255]),
  };
  await first.query(`CREATE TABLE js (id integer PRIMARY KEY, body text, big bigint, price numeric(8,2), sold boolean,
                                      at timestamptz, tags text[], more jsonb, raw bytea)`);
  const inserted = await first.query("INSERT INTO js VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9)", Object.values(row));
  assert.deepEqual([inserted.command, inserted.rowCount], ["INSERT", 1]);
  const found = await second.query("SELECT * FROM js WHERE id = ANY($1) AND at <= $2 AND body = $3 LIMIT $4", [[1, 2], row.at, row.body, 5]);
  assert.deepEqual(found.rows, [row]);

  const upsert = { name: "upsert", text: "INSERT INTO js (id, big) VALUES ($1, 1) ON CONFLICT (id) DO UPDATE SET big = js.big + 1" };
  await Promise.all(Array.from({ length: 30 }, (_, number) => pools[number % 3].query({ ...upsert, values: [10 + (number % 10)] })));
  assert.deepEqual((await third.query("SELECT big, count(*)::int AS n FROM js WHERE id >= $1 GROUP BY big", [10])).rows, [{ big: "3", n: 10 }]);

  const client = await third.connect();
  await client.query("BEGIN");
  assert.equal((await client.query("DELETE FROM js WHERE id > $1", [1])).rowCount, 10);
  await assert.rejects(client.query("SELECT 1 FROM js WHERE id = $1", ["one"]), { code: "22P02" });
  await client.query("ROLLBACK");
  await assert.rejects(client.query("SELECT * FORM js"), { code: "42601", position: "10" });
  const both = await client.query("SELECT count(*) FROM js; SELECT more->'a'->>0 AS first FROM js WHERE id = 1");
  assert.deepEqual(both.map((result) => result.rows), [[{ count: "11" }], [{ first: "1" }]]);
  client.release();
  await Promise.all(pools.map((pool) => pool.end()));
}

main(pools).then(
  () => console.log("ok"),
  (error) => {
    console.error(error);
    process.exit(1);
  },
);
