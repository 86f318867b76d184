// Shows the value of the key that the visitor has chosen.

import { get, latestOnly } from "./api.js";
import { byId, code, fill, html, note, onChoice, problem, table } from "./dom.js";
import { count, plural, typeName } from "./format.js";
import { tree } from "./tree.js";

const begin = latestOnly();

/**
 * Returns a key's name, as a button if its value can be shown.
 * @param {Named} key
 */
export const keyButton = (key) => (key.id === null ? code(key.name) : html("button", { class: "link", "data-id": key.id }, code(key.name || '""')));

/** @param {Group[]} groups */
const groupTable = (groups) => html("div", { class: "groups" }, table(["Group", "#Consumers", "#Pending", "Last delivered", "#Lag"],
  groups.map((g) => [code(g.name), count(g.consumers), count(g.pending), code(g.delivered), g.lag === null ? "unknown" : count(g.lag)])));

/** @type {((direction: string) => void) | undefined} */
let turn;
onChoice(byId("value"), (id) => (id === "earlier" || id === "later") && turn?.(id));

/**
 * @param {Named | undefined} key
 * @param {string} db
 * @param {string[]} starts where the pages begin, up to the one to show
 */
export async function showValue(key, db, starts = [""]) {
  if (typeof key?.id !== "string") return;
  const isLatest = begin();
  /** @type {Child[]} */
  let content;
  try {
    const where = { id: key.id, db };
    /** @type {Value} */
    const { type, length, columns, rows, next, groups, nodes } = await get("value", { ...where, from: starts[starts.length - 1] });
    if (!isLatest()) return;
    turn = (direction) => showValue(key, db, direction === "later" ? [...starts, next] : starts.slice(0, -1));
    /** @type {(id: string, text: string, enabled: boolean) => HTMLElement} */
    const button = (id, text, enabled) => html("button", { "data-id": id, ...(!enabled && { disabled: "" }) }, text);
    const noun = { Bloom: "filter", Cuckoo: "filter", "Count-min": "sketch", "Top-k": "list" }[typeName(type)];
    const isFilter = noun !== undefined;
    const inBytes = type === "string" || isFilter || columns.length === 0;
    content = nodes ? [note("JSON"), html("div", { class: "scroll", tabindex: 0 }, tree(nodes, where, true))] : [
      note(`${isFilter ? `${typeName(type)} ${noun}` : type}, ${plural(length, inBytes ? "byte" : "element")}`),
      html("div", { class: "scroll", tabindex: 0 }, groups && groupTable(groups),
        table(columns, rows.map((row) => (isFilter ? [row[0], /^\d+$/.test(row[1]) ? count(Number(row[1])) : row[1]] : row.map(code))))),
      (starts.length > 1 || next !== "") && html("div", { class: "row" }, button("earlier", "Previous", starts.length > 1), button("later", "Next", next !== ""),
        html("span", { class: "quiet", role: "status" }, `Page ${starts.length}: ${plural(rows.length, "element")}`)),
    ];
  } catch (error) {
    content = [problem(error)];
  }
  if (!isLatest()) return;
  fill(byId("value"), html("div", { class: "clipped" }, code(key.name)), ...content);
  byId("value").scrollIntoView({ block: "nearest" });
}
