// What the visitor has typed to find keys: a pattern if it has a * or a ?, and otherwise a prefix.

import { fieldsOf } from "./dom.js";

/** @param {string} text */
const isPattern = (text) => /[*?]/.test(text);

/**
 * Returns the parameters of the route keys.
 * @returns {Record<string, string>}
 */
export function typedSearch() {
  const { prefix, db } = fieldsOf("search");
  return isPattern(prefix) ? { match: prefix, db } : { prefix, db };
}

/** Returns a prefix of all keys that the search finds. */
export function typedPrefix() {
  const { prefix } = fieldsOf("search");
  return isPattern(prefix) ? prefix.split(/[*?[\\]/)[0] : prefix;
}
