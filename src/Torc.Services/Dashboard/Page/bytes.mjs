// Keys and values are bytes. The page holds them as strings with one character per byte, which compare with === and
// convert to base64 directly. They become Unicode text only for display, and only if that loses nothing.

import { h } from "./dom.mjs";
import { compacted, indented, isJson } from "./json.mjs";

/** @typedef {string} Bytes A string whose characters are all below 256. ASCII text is its own Bytes. */

const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
const ESCAPES = new Map([["n", "\n"], ["r", "\r"], ["t", "\t"], ["b", "\b"], ["a", "\x07"], ["\\", "\\"]]);
const SHORT_FORMS = new Map([...ESCAPES].map(([letter, byte]) => [byte, `\\${letter}`]));
const SHOWN_BYTES_MAX = 200;

/** @type {(text: string) => Bytes} */
export function fromText(text) {
  return Array.from(new TextEncoder().encode(text), byte => String.fromCharCode(byte)).join("");
}

/** @type {(bytes: Bytes) => string | null} Null unless the bytes are valid UTF-8. */
export function toText(bytes) {
  try {
    return decoder.decode(Uint8Array.from(bytes, byte => byte.charCodeAt(0)));
  } catch {
    return null;
  }
}

function hexOf(byte) {
  return byte.charCodeAt(0).toString(16).padStart(2, "0");
}

function escapeAll(bytes) {
  return Array.from(bytes, byte => SHORT_FORMS.get(byte) ?? `\\x${hexOf(byte)}`).join("");
}

/** Spells out backslashes and invisible characters, and all bytes beyond ASCII unless they are valid UTF-8. */
export function escaped(bytes) {
  return toText(bytes)?.replace(/[\\\p{Cc}\p{Cf}]/gu, letter => escapeAll(fromText(letter)))
    ?? bytes.replace(/\\|[^ -~]/g, escapeAll);
}

/** Quotes a string as redis-cli does. splitCommands() can parse the result. */
export function quoted(bytes) {
  return `"${escaped(bytes).replaceAll('"', '\\"')}"`;
}

/** Reverses escaped(). onUnknown(letter) supplies the replacement for an unknown escape sequence. */
export function unescaped(bytes, onUnknown) {
  return bytes.replace(/\\(?:x([\da-fA-F]{2})|(.?))/gs, (_, hex, letter) =>
    hex ? String.fromCharCode(parseInt(hex, 16)) : ESCAPES.get(letter) ?? onUnknown(letter));
}

function rejectEscape(letter) {
  throw new Error(`\\${escaped(letter)} is not an escape sequence. Write \\\\ for a backslash, or \\xff for a byte.`);
}

function fromHex(text) {
  const digits = text.replace(/\s/g, "");
  if (digits.length % 2 !== 0 || /[^\da-f]/i.test(digits))
    throw new Error("Hex needs two digits from 0 to f for each byte.");
  return digits.replace(/../g, pair => String.fromCharCode(parseInt(pair, 16)));
}

/** Browsers drop or rewrite control characters in form fields; for example, a textarea turns CR LF into LF. */
function editableText(bytes, isMultiline) {
  const text = toText(bytes);
  return text === null || (isMultiline ? /[^\P{Cc}\n\t]/u : /\p{Cc}/u).test(text) ? null : text;
}

function toJson(bytes) {
  const text = toText(bytes);
  return text !== null && isJson(text) ? indented(text) : null;
}

function fromJson(text) {
  if (!isJson(text))
    throw new Error("This is not valid JSON. Correct it, or switch to Text to save it as it is.");
  return fromText(compacted(text));
}

/** Picks the most readable notation in which an edit leaves the rest of the value unchanged. */
export function defaultNotation(bytes, isMultiline) {
  const text = editableText(bytes, isMultiline);
  if (text === null)
    return "Escaped";
  return isMultiline && /^[{[]/.test(text) && isJson(text) && compacted(text) === text ? "JSON" : "Text";
}

/** The notations in which bytes can be edited. write() returns null if a notation cannot hold the bytes. */
export const NOTATIONS = {
  Text: { write: editableText, read: fromText },
  JSON: { write: toJson, read: fromJson },
  Escaped: { write: escaped, read: text => unescaped(fromText(text), rejectEscape) },
  Hex: { write: bytes => Array.from(bytes, hexOf).join(" "), read: fromHex },
};

/** The first bytes of a value, without splitting a UTF-8 character. */
export function head(bytes, lengthMax) {
  return bytes.length <= lengthMax ? bytes : bytes.slice(0, lengthMax + 1).replace(/[\xc0-\xff][\x80-\xbf]{0,3}$/, "");
}

/** Returns plain text unchanged and quotes anything else, including text that itself starts with a quote. */
export function label(bytes, lengthMax = SHOWN_BYTES_MAX) {
  const start = head(bytes, lengthMax), text = toText(start);
  const isPlain = text !== null && !/^$|^["\s]|\s$|[\p{Cc}\p{Cf}]/u.test(start === bytes ? text : `${text}…`);
  return (isPlain ? text : quoted(start)) + (start === bytes ? "" : "…");
}

/** label() as an element. */
export function bytesLabel(bytes, lengthMax) {
  const text = label(bytes, lengthMax);
  return h(text.startsWith('"') ? "code.key.escaped" : "code.key", text);
}

/** Decodes a message for display, keeping its line breaks. Invalid UTF-8 is escaped. */
export function readable(bytes) {
  return toText(bytes) ?? escaped(bytes);
}

/**
 * Splits text into commands, one for each line, and those into arguments as redis-cli does: "…" takes escape
 * sequences, and '…' takes only \'. A line break inside quotes is data, and a final " \" continues a line.
 * @type {(text: string) => {line: string, command: Bytes[]}[]}
 */
export function splitCommands(text) {
  const word = /([^ \t\n"']*)(?:"((?:[^"\\]|\\.)*)"|'((?:\\'|\\(?!')|[^'\\])*)')?((?:[ \t]+(?:\\[ \t]*\n)?|\n)+|$)/sy;
  const lines = text.trim(), commands = [];
  let command = [], start = 0;
  while (word.lastIndex < lines.length) {
    const [, bare, double = "", single = "", gap] = word.exec(lines) ?? [];
    if (bare === undefined)
      throw new Error("Unbalanced quotes. Close each quote, and put a space after the closing quote.");
    command.push(fromText(bare) + unescaped(fromText(double), letter => letter)
      + fromText(single).replaceAll("\\'", "'"));
    if (word.lastIndex === lines.length || gap.replace(/\\[ \t]*\n/g, "").includes("\n")) {
      commands.push({ line: lines.slice(start, word.lastIndex - gap.length), command });
      [command, start] = [[], word.lastIndex];
    }
  }
  return commands;
}
