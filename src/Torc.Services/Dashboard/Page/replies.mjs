// Replies in the console: search and SQL results as tables, and everything else as redis-cli prints it.

import { bytesLabel, head, label, quoted, readable } from "./bytes.mjs";
import { icon } from "./components.mjs";
import { problem } from "./dialog.mjs";
import { h } from "./dom.mjs";
import { count, plural } from "./format.mjs";
import { isError, plain } from "./store.mjs";

const ROWS_MAX = 200, COLUMNS_MAX = 50, CELL_BYTES_MAX = 500;
const LINES_MAX = 1_000, STRING_BYTES_MAX = 16_384, TEXT_LENGTH_MAX = 100_000;
const LABELS = { Integer: "(integer) ", Double: "(double) ", BigNumber: "(big number) ", Error: "(error) " };
const MARKS = { Map: "#", Set: "~" };

/** @param {import("./store.mjs").Command} command @param {import("./store.mjs").Reply} reply */
export function replyView([name], reply) {
  if (isError(reply))
    return problem(readable(reply.bytes));
  const isMap = reply.kind === "Map";
  if (isMap && /^torc\.sql$/i.test(name))
    return sqlView(plain(reply));
  if (isMap && /^ft\.(search|aggregate)$/i.test(name))
    return searchView(plain(reply));
  return textView(reply);
}

function scrolling(content) {
  return h("div.result", { tabindex: 0, role: "group", "aria-label": "Result" }, content);
}

function warning(text) {
  return h("p.note.warning", icon("warning"), text);
}

function tableView(columns, rows, valueOf) {
  const visibleColumns = columns.slice(0, COLUMNS_MAX);
  const rowView = row => h("tr", visibleColumns.map((_, index) => h("td", cell(valueOf(row, index)))));
  return rows.length > 0 && columns.length > 0 && [
    scrolling(h("table",
      h("thead", h("tr", visibleColumns.map(column => h("th", { scope: "col" }, label(column))))),
      h("tbody", rows.slice(0, ROWS_MAX).map(rowView)))),
    rows.length > ROWS_MAX && warning(`Only the first ${ROWS_MAX} of ${count(rows.length)} rows are shown. Use LIMIT.`),
    columns.length > COLUMNS_MAX && warning(`Only the first ${COLUMNS_MAX} of ${columns.length} columns are shown.`),
  ];
}

function cell(value) {
  if (value === null || value === undefined)
    return h("span.small", "null");
  const flat = item => typeof item === "string" ? item : `[${Array.from(item ?? [], flat).join(", ")}]`;
  return bytesLabel(flat(value), CELL_BYTES_MAX);
}

function sqlView(result) {
  const isBoolean = result.get("types").map(type => type === "boolean");
  const valueOf = (row, index) => isBoolean[index] && row[index] !== null ? `${row[index] === "1"}` : row[index];
  return [
    tableView(result.get("columns"), result.get("rows"), valueOf),
    result.get("notices").map(notice => warning(readable(notice))),
    h("p.small", readable(result.get("done"))),
  ];
}

/** A result has properties such as id and score, and the fields of its document or group. */
function searchView(result) {
  const rows = result.get("results"), fieldsOf = row => row.get("extra_attributes") ?? new Map();
  const namesOf = maps => [...new Set(maps.flatMap(map => [...map.keys()]))];
  const properties = namesOf(rows).filter(name => name !== "extra_attributes" && name !== "values");
  const columns = [...properties, ...namesOf(rows.map(fieldsOf))];
  const valueOf = (row, index) => (index < properties.length ? row : fieldsOf(row)).get(columns[index]);
  return [
    tableView(columns, rows, valueOf),
    result.get("warning")?.map(text => warning(readable(text))),
    h("p.small", `${count(rows.length)} of ${plural(Number(result.get("total_results")), "result")}`),
  ];
}

function textView(reply) {
  const kept = [];
  let length = 0, isTruncated = false;
  for (const line of linesOf(reply)) {
    isTruncated = kept.length === LINES_MAX || length > TEXT_LENGTH_MAX;
    if (isTruncated)
      break;
    kept.push(line);
    length += line.length;
  }
  return [
    scrolling(h("pre", kept.join("\n"))),
    isTruncated && warning(`Only the first ${count(kept.length)} lines are shown. Ask for less, or use torc cli.`),
  ];
}

function* linesOf(reply) {
  if (reply.kind === "Verbatim") {
    yield* readable(reply.bytes).trimEnd().split(/\r?\n/).map(line => line.slice(0, STRING_BYTES_MAX));
  } else if (!reply.items) {
    yield scalar(reply);
  } else if (reply.items.length === 0) {
    yield `(empty ${reply.kind.toLowerCase()})`;
  } else {
    const step = reply.kind === "Map" ? 2 : 1, width = `${reply.items.length / step}`.length;
    for (let index = 0; index < reply.items.length; index += step) {
      const number = `${`${index / step + 1}`.padStart(width)}${MARKS[reply.kind] ?? ")"} `;
      yield* itemLines(number, step === 2 ? reply.items[index] : null, reply.items[index + step - 1]);
    }
  }
}

function* itemLines(number, name, item) {
  const indent = " ".repeat(number.length);
  let prefix = name ? `${number}${[...linesOf(name)].join(" ")} => ` : number;
  if (name && item.items?.length > 0) {
    yield prefix;
    prefix = indent;
  }
  for (const line of linesOf(item)) {
    yield prefix + line;
    prefix = indent;
  }
}

function scalar({ kind, bytes }) {
  if (kind === "Null")
    return "(nil)";
  if (kind === "Boolean")
    return `(${bytes === "1"})`;
  if (kind !== "Bulk")
    return (LABELS[kind] ?? "") + readable(bytes);
  const start = head(bytes, STRING_BYTES_MAX);
  return quoted(start) + (start === bytes ? "" : `… (${bytes.length} bytes in all)`);
}
