// Writes figures for people.

const threeDigits = new Intl.NumberFormat("en", { maximumSignificantDigits: 3, notation: "compact" });

/** @param {number} n */
export const count = (n) => n.toLocaleString("en");

/** @param {number} n */
export const rounded = (n) => threeDigits.format(n);

/** @type {(n: number, noun: string) => string} */
export const plural = (n, noun) => `${count(n)} ${noun}${n === 1 ? "" : "s"}`;

/** @param {number} n */
export function bytes(n) {
  const power = Math.min(Math.floor(Math.log2(Math.max(n, 1)) / 10), 5);
  return `${Number((n / 1024 ** power).toFixed(1))} ${["B", "KiB", "MiB", "GiB", "TiB", "PiB"][power]}`;
}

/** @param {number} ms */
export function duration(ms) {
  if (ms < 1000) return `${rounded(ms)} ms`;
  if (ms < 10e3) return `${Number((ms / 1000).toFixed(1))} s`;
  if (ms < 120e3) return `${Math.round(ms / 1000)} s`;
  if (ms < 7200e3) return `${Math.round(ms / 60e3)} min`;
  return ms < 172800e3 ? `${Math.round(ms / 3600e3)} h` : `${count(Math.round(ms / 86400e3))} days`;
}

/**
 * Returns the local time, with the date unless it is today. It names the zone, because a command that gets it may run in another one.
 * @param {number} ms since 1970
 */
export function clock(ms) {
  const time = new Date(ms);
  const day = time.toDateString() === new Date().toDateString() ? "" : time.toLocaleDateString("en", { month: "short", day: "numeric" }) + " ";
  const offset = time.toTimeString().replace(/.*?GMT([+-]\d\d)(\d\d).*/, "$1:$2");
  return `${day}${time.toLocaleTimeString("en-GB")} ${offset === "+00:00" ? "UTC" : offset}`;
}

/** @param {string} type in the reply of TYPE */
export const typeName = (type) =>
  ({ "ReJSON-RL": "JSON", "MBbloom--": "Bloom", MBbloomCF: "Cuckoo", "CMSk-TYPE": "Count-min", "TopK-TYPE": "Top-k" })[type] ?? type;

/** @param {number} position on the ring, in 32 bits */
export const hex = (position) => position.toString(16).padStart(8, "0");
