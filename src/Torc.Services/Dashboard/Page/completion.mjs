// Completes command names, subcommands and keywords in the console, and shows the syntax of the current command.

import { button } from "./components.mjs";
import { fill, h } from "./dom.mjs";
import { loadDocs } from "./help.mjs";

const SUGGESTIONS_MAX = 10;

/** Analyzes a line up to the caret. Returns its command, its unfinished last word, and that word's completions. */
function analyze(docs, line) {
  const words = line.trimStart().toUpperCase().replace(/^HELP\s+/, "").split(/\s+/);
  const named = wordCount => docs.find(doc => doc.name === words.slice(0, wordCount).join(" "));
  const command = named(2) ?? named(1), prefix = words.at(-1);
  const subcommands = docs.filter(doc => doc.name.startsWith(`${words[0]} `)).map(doc => doc.name.split(" ")[1]);
  let candidates = command?.keywords ?? [];
  if (words.length === 1)
    candidates = [...docs.map(doc => doc.name).filter(name => !name.includes(" ")), "HELP"].sort();
  else if (words.length === 2 && subcommands.length > 0)
    candidates = subcommands;
  const isInQuotes = /["']/.test(line.replace(/"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'/g, ""));
  const matches = prefix === "" || isInQuotes ? [] : candidates.filter(word => word.startsWith(prefix));
  return { command, prefix, suggestions: matches.slice(0, SUGGESTIONS_MAX) };
}

/**
 * Adds completion to a textarea. Tab accepts the first suggestion, and moves the focus as usual if there is none.
 * @returns {{element: HTMLElement, update: () => void}} Call update() after changing the text from code.
 */
export function completion(input, isEnabled) {
  const suggestionList = h("div.choices", { role: "group", "aria-label": "Suggestions" }), syntax = h("p.small");
  let docs = null;

  function update() {
    const before = input.value.slice(0, input.selectionStart), line = before.slice(before.lastIndexOf("\n") + 1);
    const isInsideWord = /\S/.test(input.value.charAt(input.selectionStart));
    const { command, prefix, suggestions = [] } = docs && isEnabled() ? analyze(docs, line) : {};
    fill(suggestionList, !isInsideWord && suggestions.map(word => button(word, () => accept(word, prefix), ".slim")));
    fill(syntax, command && h("code.key", command.usage));
  }

  function accept(word, prefix) {
    input.setRangeText(`${word} `, input.selectionStart - prefix.length, input.selectionStart, "end");
    input.focus();
    update();
  }

  input.addEventListener("input", update);
  input.addEventListener("click", update);
  input.addEventListener("keyup", event => /^(Arrow|Home|End|Page)/.test(event.key) && update());
  input.addEventListener("keydown", event => {
    if (event.key === "Escape") {
      fill(suggestionList);
    } else if (event.key === "Tab" && !event.shiftKey && !event.isComposing && suggestionList.firstChild) {
      event.preventDefault();
      suggestionList.firstChild.click();
    }
  });
  // The console works without completion if the user may not run COMMAND DOCS. HELP reports the error.
  loadDocs().catch(() => null).then(loaded => {
    docs = loaded;
    update();
  });
  return { element: h("div.completion", suggestionList, syntax), update };
}
