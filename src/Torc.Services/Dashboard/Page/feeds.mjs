// The change feeds, with their sizes and the lag of their consumer groups.

import * as api from "./api.mjs";
import { card, empty, gauge, heading, icon, table } from "./components.mjs";
import { h } from "./dom.mjs";
import { bytes, count, duration, escapeInvisible, micros, sum } from "./format.mjs";

const MINUTE_MS = 60_000;

export const permission = "torc.feed|list";

export async function load() {
  const names = await api.run("TORC.FEED", "LIST");
  return Promise.all(names.map(name => api.run("TORC.FEED", "INFO", name).catch(error => ({ name, error }))));
}

export function view(answers) {
  const title = heading("Feeds", "The change feeds of all databases.");
  if (answers.length === 0)
    return [title, h("section.card", empty("feeds", "No feeds", "Add one with ", h("code", "torc feed create"), "."))];
  const feeds = answers.filter(feed => !feed.error), groups = feeds.flatMap(groupRows);
  return [
    title,
    answers.filter(feed => feed.error)
      .map(({ name, error }) => h("p.note.warning", icon("warning"), `${name}: ${error.message}`)),
    h("section.card",
      table(["Feed", "Keys", "Values", "State", "#Streams", "#Entries", "#Size", "#Maximum age"], feeds.map(feedRow))),
    card("Consumer groups", groups.length === 0
      ? h("p.small", "None. Consumers that use XREAD keep their own positions, so their lag is unknown.")
      : table(["Group", "Feed", "#Unread", "#Lag", "#Pending"], groups)),
  ];
}

function feedRow(feed) {
  const size = sum(feed.streams, stream => stream.bytes);
  return [
    h("span.strong", feed.name),
    [h("code.key", escapeInvisible(`${feed.prefix}*`)), feed.db > 0 && [" ", h("span.small", `db ${feed.db}`)]],
    feed.values,
    h(feed.state === "active" ? "span.badge.well" : "span.badge.notice", feed.state),
    count(feed.streams.length),
    count(sum(feed.streams, stream => stream.length)),
    gauge(`${bytes(size)} of ${bytes(feed["max-bytes"])}`, size / feed["max-bytes"]),
    duration(feed["max-age"]),
  ];
}

/** The groups with one name on all streams of the feed share a row. */
function groupRows(feed) {
  const all = feed.streams.flatMap(stream => stream.groups);
  return [...new Set(all.map(group => group.name))].map(name => {
    const groups = all.filter(group => group.name === name), lagMs = Math.max(...groups.map(group => group["lag-ms"]));
    return [
      [
        h("code.key", escapeInvisible(name)),
        groups.some(group => group.gap) && [" ", h("span.badge.warning", "lost entries")],
      ],
      feed.name,
      count(sum(groups, group => group.lag)),
      lagMs > 0 && lagMs < MINUTE_MS ? micros(lagMs * 1000) : duration(lagMs / 1000),
      count(sum(groups, group => group.pending)),
    ];
  });
}
