// Formats numbers, sizes and times for display.

export const NONE = "–";

const integerFormat = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });
const compactFormat = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 3 });
const threeDigitFormat = new Intl.NumberFormat("en", { maximumSignificantDigits: 3 });

export function count(value) {
  return value === undefined ? NONE : value >= 100_000 ? compactFormat.format(value)
    : value < 10 ? threeDigitFormat.format(Math.round(value * 10) / 10) : integerFormat.format(value);
}

export function bytes(value) {
  if (value === undefined)
    return NONE;
  const unit = Math.min(4, Math.floor(Math.log2(Math.max(value, 1)) / 10));
  return `${threeDigitFormat.format(value / 1024 ** unit)} ${["B", "KiB", "MiB", "GiB", "TiB"][unit]}`;
}

export function micros(value) {
  return value === undefined ? NONE : value >= 1e6 ? `${threeDigitFormat.format(value / 1e6)} s`
    : value >= 1e3 ? `${threeDigitFormat.format(value / 1e3)} ms` : `${integerFormat.format(value)} µs`;
}

export function percent(share) {
  return Number.isFinite(share) ? `${integerFormat.format(100 * share)}%` : NONE;
}

export function duration(seconds) {
  const [size, word] = [[86_400, "d"], [3_600, "h"], [60, "min"]].find(([size]) => seconds >= 2 * size) ?? [1, "s"];
  return `${integerFormat.format(Math.max(seconds, 0) / size)} ${word}`;
}

/** The time of day, with the day if that is not today. */
export function timeOfDay(ms) {
  const date = new Date(ms);
  const time = date.toLocaleTimeString("en-GB");
  return date.toDateString() === new Date().toDateString() ? time
    : `${date.toLocaleDateString("en-GB", { day: "numeric", month: "short" })}, ${time}`;
}

export function plural(number, one, several = `${one}s`) {
  return `${count(number)} ${number === 1 ? one : several}`;
}

/** Escapes control and formatting characters, such as right-to-left overrides, in text that came from clients. */
export function escapeInvisible(text) {
  return String(text).replace(/[\p{Cc}\p{Cf}]/gu, letter => `\\u{${letter.codePointAt(0).toString(16)}}`);
}

export function sum(list, valueOf) {
  return list.reduce((total, item) => total + (valueOf(item) ?? 0), 0);
}
