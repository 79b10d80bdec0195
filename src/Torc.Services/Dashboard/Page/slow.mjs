// The slow logs of all nodes, as one list.

import * as api from "./api.mjs";
import { empty, gauge, heading, nodeErrors, nodeName, table } from "./components.mjs";
import { h } from "./dom.mjs";
import { escapeInvisible, micros, timeOfDay } from "./format.mjs";

const SHOWN_MAX = 50;

export const permission = "slowlog|get";

export function load() {
  return api.runOnAll("SLOWLOG", "GET", `${SHOWN_MAX}`);
}

export function view(answers) {
  const entries = answers.flatMap(({ node, reply }) =>
    (reply ?? []).map(([id, seconds, durationMicros, words, address, name]) =>
      ({ node, id, seconds, durationMicros, words, address, name })))
    .sort((one, other) => other.seconds - one.seconds || other.id - one.id).slice(0, SHOWN_MAX);
  const longest = Math.max(...entries.map(entry => entry.durationMicros), 1);
  return [
    heading("Slow log",
      "The latest entries from all nodes. Durations are from arrival to reply, including any waiting."),
    nodeErrors(answers),
    h("section.card", entries.length === 0
      ? empty("well", "No slow requests", "Commands appear here when they take at least slowlog-log-slower-than.")
      : table(["Command", "#Duration", "When", "Node", "Client"],
        entries.map(({ node, seconds, durationMicros, words: [command, ...rest], address, name }) => [
        h("code.key", h("span.strong", escapeInvisible(command).toUpperCase()), " ", escapeInvisible(rest.join(" "))),
        gauge(micros(durationMicros), durationMicros / longest), timeOfDay(1000 * seconds), nodeName(node),
        [address, name && h("span.small.below", escapeInvisible(name))],
      ]))),
  ];
}
