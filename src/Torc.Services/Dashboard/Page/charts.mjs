// Line charts of recent metrics, and the ring that shows the health of the nodes.

import { icon } from "./components.mjs";
import { h } from "./dom.mjs";
import { duration } from "./format.mjs";
import { healthOf, RECENT_MS, REFRESH_MS, state } from "./state.mjs";

const WIDTH = 600, HEIGHT = 100, SPAN_MIN_MS = 60_000;

/** The end and length of a chart's time axis. It is shorter than rangeMs until a node has that much history. */
function timeAxis(rangeMs) {
  const histories = [...state.history.values()].filter(points => points.length > 0);
  const last = Math.max(...histories.map(points => points.at(-1).atMs), 0);
  const first = Math.min(...histories.map(points => points[0].atMs), last);
  return { last, length: Math.min(Math.max(last - first, SPAN_MIN_MS), rangeMs) };
}

/** Combines a metric of all nodes into [time, value] points, up to the last time that every node has reported. */
export function combined(metric, combine) {
  const responding = state.cluster.nodes.filter(node => node.vitals?.history.length > 0);
  const until = Math.min(...responding.map(node => node.vitals.history.at(-1).atMs));
  const isRecent = point => point.atMs <= until && point.atMs >= until - RECENT_MS;
  const byTime = Map.groupBy([...state.history.values()].flat().filter(isRecent), point => point.atMs);
  return [...byTime].map(([time, points]) => [time, combine(points.map(metric))]).sort(([one], [other]) => one - other);
}

/** Rounds up to 1, 2 or 5 times a power of ten. */
function roundUp(value) {
  const power = 10 ** Math.floor(Math.log10(value));
  return [1, 2, 5, 10].map(factor => factor * power).find(top => top >= value);
}

/** Converts points to segments of [x, y] coordinates. A gap in the samples starts a new segment. */
function segments(points, top, rangeMs) {
  const { last, length } = timeAxis(rangeMs), found = [];
  points.filter(([time]) => time >= last - length).forEach(([time, value], index, inRange) => {
    if (index === 0 || time - inRange[index - 1][0] > 3 * REFRESH_MS)
      found.push([]);
    found.at(-1).push([(WIDTH * (1 - (last - time) / length)).toFixed(1), (HEIGHT * (1 - value / top)).toFixed(1)]);
  });
  return found;
}

function plot(label, ...paths) {
  return h("svg.plot",
    { viewBox: `0 0 ${WIDTH} ${HEIGHT}`, preserveAspectRatio: "none",
      ...(label ? { role: "img", "aria-label": label } : { "aria-hidden": "true" }) }, paths);
}

function line(parts, color) {
  return h(`path.line.${color}`, { d: parts.map(part => `M${part.join("L")}`).join("") });
}

export function sparkline(points) {
  const parts = segments(points, 1.15 * Math.max(...points.map(([, value]) => value), 1e-3), RECENT_MS);
  return plot(null,
    h("path.area", { d: parts.map(part => `M${part[0][0]},${HEIGHT}L${part.join("L")}V${HEIGHT}z`).join("") }),
    line(parts, "accent"));
}

/** Draws lines, given as [{color, points}]. The y-axis reaches at least axisMin. */
export function chart(label, lines, format, axisMin, round = roundUp) {
  const rangeMs = state.chartRangeMs, { last, length } = timeAxis(rangeMs);
  const inRange = lines.flatMap(({ points }) => points).filter(([time]) => time >= last - length);
  const top = round(inRange.reduce((max, [, value]) => Math.max(max, value), axisMin));
  return h("div.chart",
    h("div.scale", { "aria-hidden": "true" }, h("span", format(top)), h("span", format(top / 2)), h("span", "0")),
    plot(label, h("path.grid", { d: [0, HEIGHT / 2, HEIGHT].map(y => `M0,${y}H${WIDTH}`).join("") }),
      lines.map(({ color, points }) => line(segments(points, top, rangeMs), color))),
    h("div.times", { "aria-hidden": "true" }, h("span", `${duration(length / 1000)} ago`), h("span", "now")));
}

/** Draws one arc per node, colored by the node's state, around the icon for the cluster's health. */
export function ring(severity, nodes) {
  const share = 100 / Math.max(nodes.length, 1), gap = nodes.length > 1 ? Math.min(3.5, share / 4) : 0;
  const arc = (color, index) =>
    h(`circle.${color}`,
      { cx: 50, cy: 50, r: 44, pathLength: 100, "stroke-dasharray": `${share - gap} ${100 - share + gap}`,
        "stroke-dashoffset": -index * share - gap / 2 });
  return h("div.ring",
    h("svg.arcs", { viewBox: "0 0 100 100", "aria-hidden": "true" },
      nodes.length > 0 ? nodes.map((node, index) => arc(healthOf(node).severity, index)) : arc(severity, 0)),
    icon(severity === "notice" ? "well" : severity));
}
