// Figures as people read them.

export const NONE = "–";

const whole = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });
const short = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 3 });
const digits = new Intl.NumberFormat("en", { maximumSignificantDigits: 3 });

export function count(value) {
  return value === undefined ? NONE : value >= 100_000 ? short.format(value) : value < 10 ? digits.format(Math.round(value * 10) / 10) : whole.format(value);
}

export function bytes(value) {
  if (value === undefined)
    return NONE;
  const unit = Math.min(4, Math.floor(Math.log2(Math.max(value, 1)) / 10));
  return `${digits.format(value / 1024 ** unit)} ${["B", "KiB", "MiB", "GiB", "TiB"][unit]}`;
}

export function micros(value) {
  return value === undefined ? NONE : value >= 1e6 ? `${digits.format(value / 1e6)} s` : value >= 1e3 ? `${digits.format(value / 1e3)} ms` : `${whole.format(value)} µs`;
}

export function percent(share) {
  return Number.isFinite(share) ? `${whole.format(100 * share)}%` : NONE;
}

export function span(seconds) {
  const [size, word] = [[86_400, "d"], [3_600, "h"], [60, "min"]].find(([size]) => seconds >= 2 * size) ?? [1, "s"];
  return `${whole.format(Math.max(seconds, 0) / size)} ${word}`;
}

/** The time of day, with the day if that is not today. */
export function moment(ms) {
  const date = new Date(ms);
  const time = date.toLocaleTimeString("en-GB");
  return date.toDateString() === new Date().toDateString() ? time : `${date.toLocaleDateString("en-GB", { day: "numeric", month: "short" })}, ${time}`;
}

export function plural(number, one, several = `${one}s`) {
  return `${count(number)} ${number === 1 ? one : several}`;
}

/** What clients chose, such as the name of a key: characters that show nothing, or turn the text around, are spelled out. */
export function visible(text) {
  return String(text).replace(/[\p{Cc}\p{Cf}]/gu, letter => `\\u{${letter.codePointAt(0).toString(16)}}`);
}

export function sum(list, figure) {
  return list.reduce((total, item) => total + (figure(item) ?? 0), 0);
}
