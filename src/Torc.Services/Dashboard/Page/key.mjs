// One key in the key browser: its metadata, its value, and the actions on the key as a whole.

import * as api from "./api.mjs";
import { bytesLabel } from "./bytes.mjs";
import { button, empty, fact, nodeName } from "./components.mjs";
import { problem } from "./dialog.mjs";
import { fill, h } from "./dom.mjs";
import { bytes, duration, NONE } from "./format.mjs";
import { bytesField, confirm, menuField, submit, submitFields, ttlField } from "./forms.mjs";
import { locate } from "./slots.mjs";
import { state } from "./state.mjs";
import { read, readAll, write, writeIf } from "./store.mjs";
import { typeOf, TYPES } from "./types.mjs";

const TITLE_BYTES_MAX = 1_000;
const GONE = "The key no longer exists.", TAKEN = "A key with this name already exists. Choose another name.";

let cachedRing = null;

/** Returns the partition placement, or null if the user may not see it. */
async function ring() {
  if (!cachedRing || cachedRing.epoch !== state.cluster?.epoch)
    cachedRing = await api.ring().catch(() => null);
  return cachedRing;
}

/**
 * @param {import("./store.mjs").Key} key
 * @param {(name: string | null) => void} onReplaced Opens the key with this name, or none, and reloads the list.
 * @param {() => void} onTtlChanged
 */
export function keyView(key, onReplaced, onTtlChanged) {
  const { database, name } = key;
  const facts = h("dl.facts"), value = h("div.stack", h("p.small", "Loading…"));
  let type = null, ttlMs = -1;

  async function loadMetadata() {
    const [lengthTitle, lengthCommand, lengthField] = typeOf(type).length ?? [];
    const commands = [["PTTL", name], ["MEMORY", "USAGE", name], ...(lengthCommand ? [[lengthCommand, name]] : [])];
    const [replies, placement] = await Promise.all([readAll(database, commands).catch(() => []), ring()]);
    // Omit the values whose commands the user may not run.
    const [ttl, size, length] = replies.map(reply => reply instanceof Error ? null : reply);
    if (ttl === "-2")
      return onReplaced(null);
    ttlMs = Number(ttl ?? -1);
    fill(facts,
      fact("Type", typeOf(type).title),
      fact("TTL", !ttl ? NONE : ttlMs < 0 ? "No expiry" : duration(ttlMs / 1000)),
      fact("Size", size ? bytes(Number(size)) : NONE),
      lengthTitle && fact(lengthTitle, (lengthField ? length?.get(lengthField) : length) ?? NONE),
      fact("Replicas", placement ? locate(placement, name).replicas.map(nodeName) : NONE));
  }

  async function load() {
    try {
      type = await read(database, "TYPE", name);
      if (type === "none") {
        fill(facts);
        fill(value, empty("keys", "This key does not exist", "Check its name and database. It may also have expired."));
        return;
      }
      const [content] = await Promise.all([typeOf(type).view({ ...key, type }, loadMetadata), loadMetadata()]);
      fill(value, content);
    } catch (error) {
      fill(value, problem(error.message));
    }
  }

  async function setTtl() {
    await loadMetadata(); // with a stale TTL, saving the dialog unchanged would postpone the expiry
    const isSet = await submitFields("Set the TTL", [ttlField(ttlMs)], "Save", async seconds => {
      if (seconds === "")
        await write(database, "PERSIST", name);
      else if (await write(database, "EXPIRE", name, seconds) === "0")
        throw new Error(GONE);
    });
    if (isSet)
      await Promise.all([loadMetadata(), onTtlChanged()]);
  }

  async function rename() {
    let renamed = name;
    await submitFields("Rename the key", [bytesField("Name", name)], "Rename", async newName => {
      if (newName !== name && await write(database, "RENAMENX", name, newName) === "0")
        throw new Error(TAKEN);
      renamed = newName;
    });
    if (renamed !== name)
      onReplaced(renamed);
  }

  async function remove() {
    const text = [bytesLabel(name), ` will be deleted from database ${database}. This cannot be undone.`];
    if (await confirm("Delete this key?", text, "Delete", () => write(database, "DEL", name)))
      onReplaced(null);
  }

  load();
  return [
    h("div.spread", h("h2", bytesLabel(name, TITLE_BYTES_MAX)), h("div.choices",
      button("Reload", load, ".slim"), button("TTL…", setTtl, ".slim"), button("Rename…", rename, ".slim"),
      button("Delete…", remove, ".slim.risky"))),
    facts,
    value,
  ];
}

/** Asks for a new key and creates it, without ever replacing one. Returns its name, or null. */
export async function createKey(database) {
  const creatable = [...TYPES].filter(([, type]) => type.add).map(([name, type]) => [name, type.title]);
  const nameField = bytesField("Name"), ttl = ttlField(), typeField = menuField("Type", creatable, showFields);
  const valueFields = h("div.stack");
  let fields = [];

  function showFields() {
    fields = TYPES.get(typeField.menu.value).newFields();
    fill(valueFields, fields.map(field => field.element));
  }

  async function create() {
    const name = nameField.read(), seconds = ttl.read(), type = typeField.menu.value;
    if (name === "")
      throw new Error("Enter a name for the key.");
    const command = TYPES.get(type).add(name, ...fields.map(field => field.read()));
    if (type !== "string") {
      const commands = [command, ...(seconds ? [["EXPIRE", name, seconds]] : [])];
      await writeIf({ database, name }, { conditions: [[["TYPE", name], ["none"]]], commands, conflict: TAKEN });
    } else if (await write(database, ...command, "NX", ...(seconds ? ["EX", seconds] : [])) === null) {
      throw new Error(TAKEN);
    }
  }

  showFields();
  const content = [nameField.element, typeField.element, valueFields, ttl.element];
  return await submit(`New key in database ${database}`, content, "Create", create) ? nameField.read() : null;
}
