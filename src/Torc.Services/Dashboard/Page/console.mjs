// The console for commands, searches and SQL. Its history is kept in memory only, and never holds a password.

import { fromText, label, splitCommands } from "./bytes.mjs";
import { completion } from "./completion.mjs";
import { button, empty, heading } from "./components.mjs";
import { ask, close, problem } from "./dialog.mjs";
import { fill, h } from "./dom.mjs";
import { micros } from "./format.mjs";
import { databaseField, menuField, NO_AUTOCORRECT } from "./forms.mjs";
import { helpView } from "./help.mjs";
import { replyView } from "./replies.mjs";
import { state } from "./state.mjs";
import { isError, send } from "./store.mjs";

const HISTORY_MAX = 100, ENTRIES_MAX = 30, ECHO_LENGTH_MAX = 1_000;
const EXAMPLES = [
  "GET user:1", "HELP SET", "FT.SEARCH sessions @user:{ada}", "SELECT device, count(*) FROM sess GROUP BY device",
];

/** Runs a command, and asks first if the node says that it is destructive. Returns null if the user declines. */
async function execute(database, command, line) {
  if (/^help$/i.test(command[0]))
    return helpView(command.slice(1)).then(help => ({ echo: line, help }), failure => ({ echo: line, failure }));
  const timed = async isConfirmed => {
    const startedMs = Date.now(), answer = await send(database, [command], { isConfirmed });
    const text = answer.hasSecret ? `${label(command[0])} (arguments hidden)` : line;
    const echo = text.length > ECHO_LENGTH_MAX ? `${text.slice(0, ECHO_LENGTH_MAX)}…` : text;
    return { ...answer, echo, tookMs: Date.now() - startedMs };
  };
  const answer = await timed(false);
  if (answer.failure?.code !== "unconfirmed")
    return answer;
  const question = [h("code.command", answer.echo), h("p", `${answer.failure.message} The database is ${database}.`)];
  if (!await ask("Run this command?", question, "Run", ".danger"))
    return null;
  close();
  return timed(true);
}

function commandsOf({ language, line }) {
  return language === "sql" ? [{ line: line.trim(), command: ["TORC.SQL", fromText(line)] }] : splitCommands(line);
}

function entryView(database, command, { echo, tookMs, failure, replies, help }) {
  return h("section.card.stack.entry",
    h("div.spread", h("code.key", echo),
      tookMs !== undefined && h("span.small", `database ${database} · ${micros(1000 * tookMs)}`)),
    failure ? problem(failure.message) : help ?? replyView(command, replies[0]));
}

export function mount() {
  const input = h("textarea", { rows: 2, onkeydown, "aria-describedby": "console-keys", ...NO_AUTOCORRECT });
  const databases = databaseField();
  const languages = menuField("Language", [["command", "Commands"], ["sql", "SQL"]], showDatabase);
  const hints = completion(input, () => languages.menu.value === "command");
  const run = h("button.button.primary", "Run"), failure = h("div.stack");
  const entries = h("div.stack", { role: "log", "aria-label": "Results" });
  const introduction = h("section.card",
    empty("console", "Nothing has been run yet", "Results appear here, newest first. For example:"),
    h("div.examples", EXAMPLES.map(line => h("code.command", line))));
  let history = [], recalled = 0, draft = null, isRunning = false;

  const current = () => ({ language: languages.menu.value, line: input.value });

  /** SQL tables are always in database 0. */
  function showDatabase() {
    databases.menu.disabled = languages.menu.value === "sql";
    databases.menu.value = databases.menu.disabled ? 0 : state.database;
    hints.update();
  }

  function setInput({ language, line }) {
    languages.menu.value = language;
    input.value = line;
    showDatabase();
  }

  /** recalled counts the steps back from the line that the user was typing. */
  function recall(steps) {
    if (steps < 0 || steps > history.length)
      return;
    draft = recalled === 0 ? current() : draft;
    recalled = steps;
    setInput(steps === 0 ? draft : history.at(-steps));
  }

  function onkeydown(event) {
    if (event.isComposing || event.shiftKey)
      return;
    if (event.key === "Enter")
      input.form.requestSubmit();
    else if (event.key === "ArrowUp" && !input.value.slice(0, input.selectionStart).includes("\n"))
      recall(recalled + 1);
    else if (event.key === "ArrowDown" && !input.value.slice(input.selectionEnd).includes("\n"))
      recall(recalled - 1);
    else
      return;
    event.preventDefault();
  }

  /** Runs the commands in order, and stops at one that fails or is declined. The input keeps those that are left. */
  async function runAll(typed) {
    const database = Number(databases.menu.value), waiting = commandsOf(typed);
    let inputText = typed.line;
    while (waiting.length > 0) {
      const { line, command } = waiting.shift(), answer = await execute(database, command, line);
      if (!answer)
        return;
      if (input.value === inputText)
        input.value = inputText = waiting.map(next => next.line).join("\n");
      hints.update();
      record({ language: typed.language, line }, answer.hasSecret, entryView(database, command, answer));
      if (waiting.length > 0 && (answer.failure || answer.replies?.some(isError)))
        throw new Error("A command failed, so the commands after it were not run.");
    }
  }

  function record(typed, hasSecret, entry) {
    if (!hasSecret)
      history = [...history.filter(earlier => earlier.line !== typed.line), typed].slice(-HISTORY_MAX);
    [recalled, draft] = [0, null];
    introduction.remove();
    entries.prepend(entry);
    entries.children[ENTRIES_MAX]?.remove();
  }

  /** A line that gets no answer stays in the input, because only the node can tell whether it holds a password. */
  async function onsubmit(event) {
    event.preventDefault();
    if (isRunning || input.value.trim() === "")
      return;
    setRunning(true);
    fill(failure);
    await runAll(current()).catch(error => fill(failure, problem(error.message)));
    setRunning(false);
  }

  function setRunning(value) {
    isRunning = value;
    run.setAttribute("aria-disabled", value);
    fill(run, value ? "Running…" : "Run");
  }

  function clear() {
    [history, recalled, draft] = [[], 0, null];
    fill(entries);
  }

  return {
    element: h("div.page",
      heading("Console", "Run commands, searches and SQL as the user who is logged in.",
        button("Clear history", clear)),
      h("form.card.stack", { onsubmit },
        h("label.field.editor", h("span", "Command or statement"), input),
        hints.element, failure,
        h("div.toolbar", languages.element, databases.element,
          h("p.small.grow", { id: "console-keys" },
            "Enter runs, Tab completes, Shift+Enter adds a line, ↑ and ↓ recall the history."),
          run)),
      introduction, entries),
    onShown() {
      setInput(state.consoleDraft ? { language: "command", line: state.consoleDraft } : current());
      state.consoleDraft = null;
      input.focus();
    },
  };
}
