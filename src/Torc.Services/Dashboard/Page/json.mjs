// Reformats JSON by changing only its whitespace. JSON.parse() followed by JSON.stringify() would round large integers,
// reorder numeric member names and drop duplicate members.

const STRING = String.raw`"[^"\\]*(?:\\.[^"\\]*)*"`;

/** Without a limit, the indented text would grow with the square of the nesting depth. */
const INDENT_DEPTH_MAX = 32;

export function isJson(text) {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

export function compacted(json) {
  return json.replace(new RegExp(`(${STRING})|\\s+`, "g"), "$1");
}

export function indented(json) {
  let depth = 0;
  const lineBreak = () => `\n${"  ".repeat(Math.min(depth, INDENT_DEPTH_MAX))}`;
  return compacted(json).replace(new RegExp(String.raw`${STRING}|\{\}|\[\]|[{}[\],:]`, "g"), token => {
    if (token === "{" || token === "[") {
      depth++;
      return token + lineBreak();
    }
    if (token === "}" || token === "]") {
      depth--;
      return lineBreak() + token;
    }
    return token === "," ? token + lineBreak() : token === ":" ? ": " : token;
  });
}
