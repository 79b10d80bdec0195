// Lines over the last minutes or the last hour, and the ring of nodes.

import { h } from "./dom.mjs";
import { span } from "./format.mjs";
import { icon } from "./parts.mjs";
import { conditionOf, RECENT_MS, state, STEP_MS } from "./state.mjs";

const WIDTH = 600, HEIGHT = 100, SPAN_MIN_MS = 60_000;

/** The times that a chart shows: its range, or less while no node has run for so long. */
function shownTimes(rangeMs) {
  const kept = [...state.history.values()].filter(points => points.length > 0);
  const last = Math.max(...kept.map(points => points.at(-1).atMs), 0), first = Math.min(...kept.map(points => points[0].atMs), last);
  return { last, length: Math.min(Math.max(last - first, SPAN_MIN_MS), rangeMs) };
}

/** One line for all nodes: [time, what combine makes of their figures]. The newest time is left out until all that answer have told of it. */
export function combined(figure, combine) {
  const answering = state.cluster.nodes.filter(node => node.vitals?.history.length > 0);
  const until = Math.min(...answering.map(node => node.vitals.history.at(-1).atMs));
  const isRecent = point => point.atMs <= until && point.atMs >= until - RECENT_MS;
  const byTime = Map.groupBy([...state.history.values()].flat().filter(isRecent), point => point.atMs);
  return [...byTime].map(([time, points]) => [time, combine(points.map(figure))]).sort(([one], [other]) => one - other);
}

/** The next of 1, 2, 5, 10 and so on. */
function roundUp(value) {
  const power = 10 ** Math.floor(Math.log10(value));
  return [1, 2, 5, 10].map(factor => factor * power).find(top => top >= value);
}

/** Stretches of [x, y], parted where a node has told nothing. */
function stretches(points, top, rangeMs) {
  const { last, length } = shownTimes(rangeMs), found = [];
  points.filter(([time]) => time >= last - length).forEach(([time, value], place, shown) => {
    if (place === 0 || time - shown[place - 1][0] > 3 * STEP_MS)
      found.push([]);
    found.at(-1).push([(WIDTH * (1 - (last - time) / length)).toFixed(1), (HEIGHT * (1 - value / top)).toFixed(1)]);
  });
  return found;
}

function plot(label, ...paths) {
  return h("svg.plot", { viewBox: `0 0 ${WIDTH} ${HEIGHT}`, preserveAspectRatio: "none", ...(label ? { role: "img", "aria-label": label } : { "aria-hidden": "true" }) }, paths);
}

function line(parts, colour) {
  return h(`path.line.${colour}`, { d: parts.map(part => `M${part.join("L")}`).join("") });
}

export function sparkline(points) {
  const parts = stretches(points, 1.15 * Math.max(...points.map(([, value]) => value), 1e-3), RECENT_MS);
  return plot(null, h("path.area", { d: parts.map(part => `M${part[0][0]},${HEIGHT}L${part.join("L")}V${HEIGHT}z`).join("") }), line(parts, "accent"));
}

/** lines: [{colour, points}]. The scale goes up to least, or further. */
export function chart(label, lines, format, least, round = roundUp) {
  const rangeMs = state.chartRangeMs, { last, length } = shownTimes(rangeMs);
  const shown = lines.flatMap(({ points }) => points).filter(([time]) => time >= last - length);
  const top = round(shown.reduce((most, [, value]) => Math.max(most, value), least));
  return h("div.chart",
    h("div.scale", { "aria-hidden": "true" }, h("span", format(top)), h("span", format(top / 2)), h("span", "0")),
    plot(label, h("path.grid", { d: [0, HEIGHT / 2, HEIGHT].map(y => `M0,${y}H${WIDTH}`).join("") }),
      lines.map(({ colour, points }) => line(stretches(points, top, rangeMs), colour))),
    h("div.times", { "aria-hidden": "true" }, h("span", `${span(length / 1000)} ago`), h("span", "now")));
}

/** An arc for each node, in the colour of its state, around the sign of the verdict. */
export function ring(severity, nodes) {
  const share = 100 / Math.max(nodes.length, 1), gap = nodes.length > 1 ? Math.min(3.5, share / 4) : 0;
  const arc = (colour, place) => h(`circle.${colour}`, { cx: 50, cy: 50, r: 44, pathLength: 100, "stroke-dasharray": `${share - gap} ${100 - share + gap}`, "stroke-dashoffset": -place * share - gap / 2 });
  return h("div.ring",
    h("svg.arcs", { viewBox: "0 0 100 100", "aria-hidden": "true" }, nodes.length > 0 ? nodes.map((node, place) => arc(conditionOf(node).severity, place)) : arc(severity, 0)),
    icon(severity === "notice" ? "well" : severity));
}
