// The Placement page: the partitions of each node, and the nodes that store a given key.

import * as api from "./api.mjs";
import { fromText } from "./bytes.mjs";
import { badge, card, colorOf, heading, nodeName } from "./components.mjs";
import { h } from "./dom.mjs";
import { bytes, count, percent, plural } from "./format.mjs";
import { locate } from "./slots.mjs";
import { state } from "./state.mjs";

export function load(cached) {
  return cached?.epoch === state.cluster.epoch ? cached : api.ring();
}

export function view(ring) {
  const moving = ring.partitions.filter(partition => partition.next).length;
  return [
    heading("Placement",
      `The keys are divided into ${plural(ring.partitions.length, "partition")}, `
        + `with ${plural(ring.partitions[0].replicas.length, "replica")} each.`
        + (moving > 0 ? ` ${count(moving)} still have to move.` : ""),
      h("p.legend.kinds",
        [["first", "First replica"], ["other", "Other replica"], ["incoming", "Moving here"]]
          .map(([kind, name]) => h("span.node-name", h(`span.swatch.${kind}`), name)))),
    h("section.card.strips", ring.nodes.map(assignment => strip(ring, assignment)),
      h("div.strip.axis", h("div"),
        h("p.times", h("span", "partition 0"), h("span", `${ring.partitions.length - 1}`)))),
    card("Where is a key?",
      h("label.field", h("span.visually-hidden", "Key name"),
        h("input", { "data-input": "key", value: state.key, placeholder: "Key name, such as user:1",
          autocomplete: "off", spellcheck: "false" })),
      h("p.key-location", { role: "status" },
        state.key === "" ? h("span.small", "The location is computed in your browser. The key does not have to exist.")
          : keyLocation(ring))),
  ];
}

function strip({ partitions }, assignment) {
  const node = state.cluster.nodes.find(node => node.id === assignment.node);
  const cells = test => partitions.filter(test).map(({ partition }) => `M${partition},0h1v1h-1z`).join("");
  return h("div.strip", { "data-node": assignment.node },
    h("div",
      h("p.node-head", h("span.strong", nodeName(assignment.node)), node && badge(node),
        h("span.small", `${assignment.dataCentre}/${assignment.rack}`)),
      h("p.small", `${assignment.replicas} replicas (${percent(assignment.replicas / partitions.length)})`,
        node?.vitals && ` · ${bytes(node.bytes)}`, ` · weight ${assignment.weight}`)),
    h(`svg.${colorOf(assignment.node)}`,
      { viewBox: `0 0 ${partitions.length} 1`, preserveAspectRatio: "none", role: "img",
        "aria-label": `First replica of ${assignment.firsts} partitions, `
          + `other replica of ${assignment.replicas - assignment.firsts}` },
      h("path.other", { d: cells(({ replicas }) => replicas.indexOf(assignment.node) > 0) }),
      h("path.first", { d: cells(({ replicas }) => replicas[0] === assignment.node) }),
      h("path.incoming",
        { d: cells(({ replicas, next }) => next?.includes(assignment.node) && !replicas.includes(assignment.node)) })));
}

function keyLocation(ring) {
  const { slot, partition, replicas } = locate(ring, fromText(state.key));
  return [h("span", `Slot ${slot}, partition ${partition}:`), replicas.map(nodeName)];
}
