// Numbers, times and sentences as the page shows them.

/** As in `4:05` or `1:59:00`. */
export function clock(seconds) {
  const whole = Math.max(0, Math.round(seconds));
  const [hours, minutes] = [Math.floor(whole / 3600), Math.floor(whole / 60) % 60];
  const pad = (number) => String(number).padStart(2, "0");
  return `${hours ? `${hours}:${pad(minutes)}` : minutes}:${pad(whole % 60)}`;
}

/** As in `1 point` or `3 points`. */
export const count = (number, noun) => `${number} ${noun}${number === 1 ? "" : "s"}`;

/** The engine's messages begin in lower case and have no full stop. */
export const sentence = (text) => capital(text) + (/[.?!…]$/.test(text) ? "" : ".");

/** Leaves the names of programs alone. */
export const capital = (text) => text.replace(/^(?!etcd|kube)./, (first) => first.toUpperCase());

/** A day (`2026-12-27`) or a moment (RFC 3339), as in `27 Dec`. */
export function day(date) {
  const moment = new Date(date.includes("T") ? date : `${date}T12:00`);
  return moment.toLocaleDateString("en-GB", { day: "numeric", month: "short" });
}

export function size(bytes) {
  if (bytes < 1000) return count(bytes, "byte");
  return bytes < 1e6 ? `${(bytes / 1e3).toFixed(1)} kB` : `${(bytes / 1e6).toFixed(1)} MB`;
}
