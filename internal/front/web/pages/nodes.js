// Names and marks of the nodes.

import { html, svg } from "./dom.js";
import { state } from "./stream.js";

/** The lightness and the hue of each colour. Green, yellow, orange and red are left out, because they mean states. */
const palette = [[0.58, 258], [0.8, 215], [0.56, 318], [0.8, 295], [0.44, 275], [0.74, 335], [0.58, 222], [0.74, 255], [0.44, 325], [0.64, 292]];
/** The outlines of the zones' marks, with a radius of about 1: a circle, a square, a triangle, a diamond, a triangle on its tip, a cross. */
const shapes = ["M-1 0a1 1 0 1 0 2 0a1 1 0 1 0-2 0z", "M-.88-.88h1.76v1.76h-1.76z", "M0-1.15l1.15 2h-2.3z", "M0-1.2l1.2 1.2l-1.2 1.2l-1.2-1.2z",
  "M0 1.15l1.15-2h-2.3z", "M-.4-1.1h.8v.7h.7v.8h-.7v.7h-.8v-.7h-.7v-.8h.7z"];

/** Returns the members by zone and address. */
export const members = () => (state.members?.nodes ?? []).toSorted((a, b) =>
  a.zone.localeCompare(b.zone) || a.addr.localeCompare(b.addr, "en", { numeric: true }));

/** @param {Member} member */
export const isGone = (member) => member.state === "suspect" || member.state === "down";

/** Returns the members for a list, which may be cut off: first those that do not answer. */
export const goneFirst = () => members().toSorted((a, b) => Number(isGone(b)) - Number(isGone(a)));

/** @type {Map<string, {colour: string, shape: string}>} */
let marks = new Map();
/** @type {Members | undefined} */
let marked;
/**
 * The position of each node that the page has seen, so that a join changes no colour.
 * @type {Map<string, number>}
 */
const turns = new Map();

/**
 * Returns a node's mark. Each node has a colour, which is red while it does not answer, and each zone a shape.
 * @param {string} id
 */
export function markOf(id) {
  if (marked !== state.members) {
    marked = state.members;
    const all = members();
    const zones = [...new Set(all.map((m) => m.zone))];
    marks = new Map(all.map((m) => {
      if (!turns.has(m.id)) turns.set(m.id, turns.size);
      const [lightness, hue] = palette[Number(turns.get(m.id)) % palette.length];
      return [m.id, { colour: isGone(m) ? "var(--bad)" : `oklch(${lightness} 0.14 ${hue})`, shape: shapes[zones.indexOf(m.zone) % shapes.length] }];
    }));
  }
  return marks.get(id) ?? { colour: "gray", shape: shapes[0] };
}

/** @param {string} id of a node */
export const colour = (id) => markOf(id).colour;

/** @param {string} id of a node, long or short */
export const short = (id) => id.slice(0, 8);

/** @param {{colour: string, shape: string}} mark */
const icon = (mark) => svg("svg", { class: "mark", viewBox: "-1.2 -1.2 2.4 2.4", "aria-hidden": "true" }, svg("path", { d: mark.shape, fill: mark.colour }));

/**
 * Returns a node's short id with its mark.
 * @param {string} id
 */
export const badge = (id) => html("span", { class: "node" }, icon(markOf(short(id))), short(id));

/** Returns the meaning of the marks on the ring: the shapes of the zones, and red if it is there. */
export function colourKey() {
  const all = members();
  const zones = all.filter((m, i) => m.zone !== all[i - 1]?.zone);
  const hasRed = all.some(isGone) || state.tablets.some((t) => !t.leader);
  return [
    ...(zones.length > 1 ? zones.map((m) => html("span", {}, icon({ ...markOf(m.id), colour: "var(--quiet)" }), m.zone || "no zone")) : []),
    hasRed && html("span", {}, html("span", { class: "dot bad" }), "no leader, or a node that does not answer"),
  ];
}

/**
 * Returns a line for each of the first nodes whose part a report lacks.
 * @param {MissingNode[]} missing
 */
export function missingNodes(missing) {
  const shown = 5;
  return [
    ...missing.slice(0, shown).map((n) => html("p", { class: "warn" }, "Without ", badge(n.id), ` at ${n.addr}, which ${n.why}.`)),
    missing.length > shown && html("p", { class: "warn" }, `Without ${missing.length - shown} more.`),
  ];
}

/** @param {Member} member */
export const stateOf = (member) => html("span", { class: isGone(member) ? "bad" : member.state === "up" ? "good" : "warn" }, member.state);

/**
 * Returns a link to the present view at a node.
 * @param {Member} member
 */
export const consoleLink = (member) =>
  html("a", { href: `${location.protocol}//${member.http_addr}/${location.hash}`, "data-id": member.http_addr }, member.http_addr);

/** @param {number} slot */
export const tabletOf = (slot) => state.tablets.findLast((t) => t.slots[0] <= slot);
