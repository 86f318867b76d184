// Shows the value of the key in the address.

import { latestOnly, post } from "./api.js";
import { byId, code, fill, html, note, onChoice, problem, table } from "./dom.js";
import { count, duration, plural, typeName } from "./format.js";
import { textButton, tree } from "./tree.js";

const begin = latestOnly();
let where = { id: "", db: "" };
/**
 * The parameters of each page that the visitor has turned, up to the present one.
 * @type {Record<string, string>[]}
 */
let trail = [];
/** @type {Value | undefined} */
let shown;

/** @param {Named} key */
export const keyButton = (key) => html("button", { class: "link", "data-id": key.id }, code(key.name || '""'));

/** @type {(id: string, text: string, enabled: boolean) => HTMLElement} */
const button = (id, text, enabled) => html("button", { type: "button", "data-id": id, ...(!enabled && { disabled: "" }) }, text);

/** @param {Record<string, string>} step */
const isWithin = (step) => "digest" in step || "text" in step;

/** Returns the button that leads from the text of an element back to its collection, if the visitor has come from there. */
const back = () => trail.some(isWithin) && button("back", "Back", true);

/** @param {Value} value */
function groupTable({ groups = [], all_groups: all = 0 }) {
  return all > 0 && html("div", { class: "groups" }, all > groups.length && note(`The first ${groups.length} of ${plural(all, "group")}`),
    table(["Group", "#Consumers", "#Pending", "Last delivered", "#Lag"],
      groups.map((g) => [code(g.name), count(g.consumers), count(g.pending), code(g.delivered), g.lag === null ? "unknown" : count(g.lag)])));
}

/** @param {Cell} cell */
const cellOf = (cell) => (typeof cell === "string" ? code(cell) : html("div", { class: "wraps" }, code(cell.text),
  html("button", { class: "link rest", "data-id": `digest:${cell.digest}` }, `… all ${plural(cell.length, "byte")}`)));

/** @param {Part} part */
function showPart({ text, offset, end, length }) {
  const input = /** @type {HTMLInputElement} */ (html("input", {
    type: "number", min: 0, max: length - 1, required: "", placeholder: "Offset", "aria-label": "Go to the byte at an offset" }));
  const isCut = offset > 0 || end < length;
  const form = html("form", { class: "row" }, back(), ...(isCut ? [
    button("earlier", "Previous", "offset" in trail[trail.length - 1]), button("later", "Next", end < length), input,
    html("button", {}, "Go"), html("span", { class: "quiet", role: "status" }, `Bytes ${count(offset)} to ${count(end - 1)} of ${count(length)}`)] : []));
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    turn({ offset: String(input.valueAsNumber) });
  });
  return [html("div", { class: "scroll part", tabindex: 0 }, offset > 0 && note(`… ${plural(offset, "byte")} before`), code(text),
    end < length && note(`… ${plural(length - end, "byte")} more`)), form];
}

/** @param {Value} value */
function showTable(value) {
  const { type, columns, rows, next } = value;
  const elements = type === "stream" ? rows.filter((row) => row.length === 1).length : rows.length;
  /** @param {Cell[]} row */
  const fact = ([name, figure]) => [String(name), /^\d+$/.test(String(figure)) ? count(Number(figure)) : String(figure)];
  return [
    html("div", { class: "scroll", tabindex: 0 }, groupTable(value), table(columns, rows.map((row) => (nounOf(type) ? fact(row) : row.map(cellOf))))),
    (trail.length > 1 || next !== "") && html("div", { class: "row" }, button("earlier", "Previous", trail.length > 1), button("later", "Next", next !== ""),
      html("span", { class: "quiet", role: "status" }, `Page ${trail.length}: ${plural(elements, "element")}`)),
  ];
}

/** @param {string} type that has a noun if it is a sketch */
const nounOf = (type) => ({ Bloom: "filter", Cuckoo: "filter", "Count-min": "sketch", "Top-k": "list" })[typeName(type)];

/** @param {Value} value */
function describe({ type, length, columns, ttl, nodes }) {
  const noun = nounOf(type);
  const size = plural(length, noun || columns.length === 0 ? "byte" : "element");
  const seconds = Number(ttl);
  const expiry = ttl === "never" ? "it never expires" : `it expires in ${ttl} s${seconds >= 120 ? `, about ${duration(1000 * seconds)}` : ""}`;
  return note(typeName(type) === "JSON" ? "JSON" : `${typeName(type)}${noun ? ` ${noun}` : ""}, ${size}`, `, in database ${where.db}`,
    ttl && `; ${expiry}`, nodes && textButton("$", "Show as text"));
}

async function load() {
  const isLatest = begin();
  /** @type {Child[]} */
  let content;
  try {
    /** @type {Value} */
    const value = await post("value", { ...where, ...trail[trail.length - 1] });
    if (!isLatest()) return;
    shown = value;
    content = [html("div", { class: "clipped" }, code(value.name)), describe(value), ...(value.part ? showPart(value.part) :
      value.nodes ? [html("div", { class: "scroll", tabindex: 0 }, tree(value.nodes, where, true))] : showTable(value))];
  } catch (error) {
    if (!isLatest()) return;
    content = [problem(error), trail.length > 1 && html("div", { class: "row" }, back() || button("earlier", "Previous", true))];
  }
  fill(byId("value"), ...content);
  byId("value").scrollIntoView({ block: "nearest" });
}

/** @param {Record<string, string>} change of the parameters */
function turn(change) {
  trail.push({ ...trail[trail.length - 1], ...change });
  load();
}

onChoice(byId("value"), (id) => {
  const [, action, argument] = /^(\w+):?(.*)$/s.exec(id) ?? [];
  if (action === "digest" || action === "text") return turn({ [action]: argument });
  if (action === "later" && shown) {
    const { part, next } = shown;
    shown = undefined; // a second click must wait for the page
    return turn(part ? { offset: String(part.end) } : { from: next });
  }
  if (action === "back") trail = trail.filter((step) => !isWithin(step));
  if (action === "earlier" && trail.length > 1) trail.pop();
  load();
});

/** @param {Place} place */
export function openValue({ db, key }) {
  if (key === null) {
    begin();
    return fill(byId("value"), note("Choose a key."));
  }
  if (key !== where.id || db !== where.db) fill(byId("value"), note("Reading…"));
  [where, trail] = [{ id: key, db }, [{}]];
  load();
}
