// Counts visits in a web session while a node is killed: node session_killed.js PORT...
// Halfway through, it prints the port of the session's coordinator, which the test kills. At the end it prints "ok".
"use strict";
const assert = require("node:assert/strict");
const { once } = require("node:events");
const { createServer } = require("node:http");
const { RedisStore } = require("connect-redis");
const express = require("express");
const session = require("express-session");
const { createCluster } = require("redis");

const VISITS = 100;

async function run() {
  const client = createCluster({ rootNodes: process.argv.slice(2).map((port) => ({ url: `redis://127.0.0.1:${port}` })) });
  client.on("error", () => {});
  await client.connect();
  const app = express();
  app.use(session({ store: new RedisStore({ client }), secret: "for a test", resave: false, saveUninitialized: false, cookie: { maxAge: 60000 } }));
  app.get("/", (request, response) => {
    request.session.count = (request.session.count ?? 0) + 1;
    response.send(`${request.session.count} ${request.sessionID}`);
  });
  let unsaved = 0; // visits whose session could not be stored, which express-session reports after the response
  app.use((error, request, response, next) => {
    unsaved++;
    return response.headersSent ? next(error) : response.status(503).send(error.message);
  });
  const server = createServer(app).listen(0, "127.0.0.1");
  await once(server, "listening");

  let cookie = "";
  let last = 0;
  let refused = 0;
  let uncertain = 0; // failed visits since the last success, which may or may not have been counted
  let unsavedBefore = 0; // the value of `unsaved` before the last successful visit
  while (last < VISITS) {
    const before = unsaved;
    const answer = await globalThis.fetch(`http://127.0.0.1:${server.address().port}/`, { headers: { cookie } });
    const [count, id] = (await answer.text()).split(" ");
    if (!answer.ok) {
      refused++;
      uncertain++;
      await new Promise((resolve) => setTimeout(resolve, 50));
      continue;
    }
    assert.ok(Number(count) > last - (unsaved - unsavedBefore) && Number(count) <= last + 1 + uncertain, `${count} after ${last}, ${unsaved - unsavedBefore} were not saved`);
    uncertain = 0;
    unsavedBefore = before;
    cookie = answer.headers.get("set-cookie")?.split(";")[0] ?? cookie;
    if (last < VISITS / 2 && Number(count) >= VISITS / 2) {
      const key = `sess:${id}`;
      console.log(client.slots[await client.sendCommand(key, true, ["CLUSTER", "KEYSLOT", key])].master.port);
    }
    last = Number(count);
  }
  console.error("refused", refused);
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
