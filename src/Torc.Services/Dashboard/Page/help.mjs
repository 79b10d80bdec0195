// The node's command documentation from COMMAND DOCS, and the console's HELP command, which displays it.

import { readable } from "./bytes.mjs";
import { h } from "./dom.mjs";
import { read } from "./store.mjs";

/**
 * @typedef {object} CommandDoc
 * @property {string} name In uppercase. A subcommand includes its parent, as in "CONFIG GET".
 * @property {string} usage The name followed by the syntax of the arguments.
 * @property {string[]} keywords The literal words among the arguments, such as NX.
 * @property {string} summary
 * @property {string} group
 * @property {string} complexity
 */

function syntaxOf(argument) {
  const type = argument.get("type"), flags = argument.get("flags") ?? [];
  const isOptional = flags.includes("optional"), token = argument.get("token");
  let value = argument.get("arguments")?.map(syntaxOf).join(type === "oneof" ? " | " : " ") ?? argument.get("name");
  if (type === "oneof" && (!isOptional || token))
    value = `<${value}>`;
  let text = type === "pure-token" ? token : token ? `${token} ${value}` : value;
  if (flags.includes("multiple"))
    text += ` [${flags.includes("multiple_token") ? text : value} ...]`;
  return isOptional ? `[${text}]` : text;
}

function keywordsOf(parent) {
  return (parent.get("arguments") ?? []).flatMap(argument => [argument.get("token"), ...keywordsOf(argument)]);
}

function parseDocs(commands) {
  return [...commands].flatMap(([id, doc]) => {
    const name = id.replace("|", " ").toUpperCase(), text = field => readable(doc.get(field) ?? "");
    return [{
      name,
      usage: [name, ...(doc.get("arguments") ?? []).map(syntaxOf)].join(" "),
      keywords: [...new Set(keywordsOf(doc))].filter(Boolean).sort(),
      summary: text("summary"),
      group: text("group"),
      complexity: text("complexity"),
    }, ...parseDocs(doc.get("subcommands") ?? [])];
  });
}

let cachedDocs = null;

/** @returns {Promise<CommandDoc[]>} Sorted by name. Failures are not cached. */
export function loadDocs() {
  cachedDocs ??= read(0, "COMMAND", "DOCS").then(
    reply => parseDocs(reply).sort((left, right) => left.name < right.name ? -1 : 1),
    error => {
      cachedDocs = null;
      throw error;
    });
  return cachedDocs;
}

/** The output of HELP, HELP command or HELP @group. Throws if the topic is unknown. */
export async function helpView(words) {
  const docs = await loadDocs(), topic = readable(words.join(" ")).toUpperCase();
  if (topic === "") {
    const groups = [...new Set(docs.map(doc => `@${doc.group}`))].sort();
    return [h("p", "Type HELP and a command, such as HELP SET, or one of these groups:"), h("pre", groups.join(" "))];
  }
  const found = docs.filter(doc => `${doc.name} `.startsWith(`${topic} `) || `@${doc.group}`.toUpperCase() === topic);
  if (found.length === 0)
    throw new Error(`There is no command or group named ${topic}. Type HELP to list the groups.`);
  return h("div.result.stack", { tabindex: 0, role: "group", "aria-label": "Help" }, found.map(doc => h("div",
    h("p.strong", h("code.key", doc.usage)), h("p", doc.summary),
    doc.complexity && h("p.small", `Complexity: ${doc.complexity}`))));
}
