// Who holds what: the partitions of each node, and those of one key.

import * as api from "./api.mjs";
import { fromText } from "./bytes.mjs";
import { h } from "./dom.mjs";
import { bytes, count, percent, plural } from "./format.mjs";
import { badge, card, colourOf, heading, nodeName } from "./parts.mjs";
import { locate } from "./slots.mjs";
import { state } from "./state.mjs";

export function load(known) {
  return known?.epoch === state.cluster.epoch ? known : api.ring();
}

export function view(ring) {
  const moving = ring.partitions.filter(partition => partition.next).length;
  return [
    heading("Placement", `The keys are divided into ${plural(ring.partitions.length, "partition")}, with ${plural(ring.partitions[0].replicas.length, "replica")} each.${moving > 0 ? ` ${count(moving)} still have to move.` : ""}`,
      h("p.legend.kinds", [["first", "First replica"], ["other", "Other replica"], ["coming", "Moving here"]].map(([kind, name]) => h("span.node-name", h(`span.swatch.${kind}`), name)))),
    h("section.card.strips", ring.nodes.map(share => strip(ring, share)), h("div.strip.axis", h("div"), h("p.times", h("span", "partition 0"), h("span", `${ring.partitions.length - 1}`)))),
    card("Where is a key?",
      h("label.field", h("span.unseen", "Key name"), h("input", { "data-input": "key", value: state.key, placeholder: "Key name, such as user:1", autocomplete: "off", spellcheck: "false" })),
      h("p.found", { role: "status" }, state.key === "" ? h("span.small", "The location is computed in your browser. The key does not have to exist.") : holders(ring))),
  ];
}

function strip({ partitions }, share) {
  const node = state.cluster.nodes.find(node => node.id === share.node);
  const cells = test => partitions.filter(test).map(({ partition }) => `M${partition},0h1v1h-1z`).join("");
  return h("div.strip", { "data-node": share.node },
    h("div",
      h("p.node-head", h("span.strong", nodeName(share.node)), node && badge(node), h("span.small", `${share.dataCentre}/${share.rack}`)),
      h("p.small", `${share.replicas} replicas (${percent(share.replicas / partitions.length)})`, node?.vitals && ` · ${bytes(node.bytes)}`, ` · weight ${share.weight}`)),
    h(`svg.${colourOf(share.node)}`, { viewBox: `0 0 ${partitions.length} 1`, preserveAspectRatio: "none", role: "img", "aria-label": `First replica of ${share.firsts} partitions, other replica of ${share.replicas - share.firsts}` },
      h("path.other", { d: cells(({ replicas }) => replicas.indexOf(share.node) > 0) }),
      h("path.first", { d: cells(({ replicas }) => replicas[0] === share.node) }),
      h("path.coming", { d: cells(({ replicas, next }) => next?.includes(share.node) && !replicas.includes(share.node)) })));
}

function holders(ring) {
  const { slot, partition, replicas } = locate(ring, fromText(state.key));
  return [h("span", `Slot ${slot}, partition ${partition}:`), replicas.map(nodeName)];
}
