// What the visitor has typed to find keys: a pattern as for KEYS if it has a *, a ? or a [, and otherwise a prefix.

import { fieldsOf } from "./dom.js";

/** @param {string} text */
export const isPattern = (text) => /[*?[]/.test(text);

/**
 * Returns the parameters of the route keys.
 * @param {string} text
 * @param {string} db
 * @returns {Record<string, string>}
 */
export const searchFor = (text, db) => (isPattern(text) ? { match: text, db } : { prefix: text, db });

/** Returns a prefix of all keys that the search finds. */
export function typedPrefix() {
  const { prefix } = fieldsOf("search");
  return isPattern(prefix) ? prefix.split(/[*?[\\]/)[0] : prefix;
}
