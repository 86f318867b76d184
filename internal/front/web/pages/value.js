// Shows the value of the key that the visitor has chosen.

import { get, latestOnly } from "./api.js";
import { byId, code, fill, html, note, problem, table } from "./dom.js";
import { count, plural, typeName } from "./format.js";
import { tree } from "./tree.js";

const begin = latestOnly();

/**
 * Returns a key's name, as a button if its value can be shown.
 * @param {Named} key
 */
export const keyButton = (key) => (key.id === null ? code(key.name) : html("button", { class: "link", "data-id": key.id }, code(key.name || '""')));

/**
 * @param {Named | undefined} key
 * @param {string} db
 */
export async function showValue(key, db) {
  if (typeof key?.id !== "string") return;
  const isLatest = begin();
  /** @type {Child[]} */
  let content;
  try {
    const where = { id: key.id, db };
    /** @type {Value} */
    const { type, length, columns, rows, nodes } = await get("value", where);
    const isFilter = typeName(type) === "Bloom";
    const inBytes = type === "string" || isFilter || columns.length === 0;
    content = nodes ? [note("JSON"), html("div", { class: "scroll", tabindex: 0 }, tree(nodes, where, true))] : [
      note(`${isFilter ? "Bloom filter" : type}, ${plural(length, inBytes ? "byte" : "element")}`, !inBytes && rows.length < length && `, of which ${rows.length} are shown`),
      html("div", { class: "scroll", tabindex: 0 }, table(columns, rows.map((row) => (isFilter ? [row[0], row[1] === "none" ? row[1] : count(Number(row[1]))] : row.map(code))))),
    ];
  } catch (error) {
    content = [problem(error)];
  }
  if (!isLatest()) return;
  fill(byId("value"), html("div", { class: "clipped" }, code(key.name)), ...content);
  byId("value").scrollIntoView({ block: "nearest" });
}
