// The slow logs of all nodes, as one list.

import * as api from "./api.mjs";
import { h } from "./dom.mjs";
import { micros, moment, visible } from "./format.mjs";
import { absences, empty, gauge, heading, nodeName, table } from "./parts.mjs";

const SHOWN_MAX = 50;

export const right = "slowlog|get";

export function load() {
  return api.runOnAll("SLOWLOG", "GET", `${SHOWN_MAX}`);
}

export function view(answers) {
  const entries = answers.flatMap(({ node, reply }) => (reply ?? []).map(([id, seconds, took, words, address, name]) => ({ node, id, seconds, took, words, address, name })))
    .sort((one, other) => other.seconds - one.seconds || other.id - one.id).slice(0, SHOWN_MAX);
  const longest = Math.max(...entries.map(entry => entry.took), 1);
  return [
    heading("Slow requests", "The latest entries from all nodes. Durations are from arrival to reply, including any waiting."),
    absences(answers),
    h("section.card", entries.length === 0
      ? empty("well", "No slow requests", "Commands appear here when they take at least slowlog-log-slower-than.")
      : table(["Command", "#Duration", "When", "Node", "Client"], entries.map(({ node, seconds, took, words: [command, ...rest], address, name }) => [
        h("code.key", h("span.strong", visible(command).toUpperCase()), " ", visible(rest.join(" "))), gauge(micros(took), took / longest), moment(1000 * seconds), nodeName(node),
        [address, name && h("span.small.below", visible(name))],
      ]))),
  ];
}
