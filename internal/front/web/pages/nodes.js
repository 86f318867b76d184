// Names and colours of the nodes.

import { html } from "./dom.js";
import { state } from "./stream.js";

/** The hues leave out red, which means a failure. */
const hues = [255, 168, 68, 310, 215, 125, 345, 95, 285, 190];

/** Returns the members by zone and address. */
export const members = () => (state.members?.nodes ?? []).toSorted((a, b) =>
  a.zone.localeCompare(b.zone) || a.addr.localeCompare(b.addr, "en", { numeric: true }));

/** @param {Member} member */
export const isGone = (member) => member.state === "suspect" || member.state === "down";

/** @type {Map<string, string>} */
let colours = new Map();
/** @type {Members | undefined} */
let coloured;

/**
 * Returns a node's colour. Each zone has a hue, and its nodes differ in lightness. Without zones, each node has a hue.
 * @param {string} id
 */
export function colour(id) {
  if (coloured !== state.members) {
    coloured = state.members;
    const all = members();
    const zones = [...new Set(all.map((m) => m.zone))];
    colours = new Map(all.map((m, i) => {
      const hue = hues[(zones.length > 1 ? zones.indexOf(m.zone) : i) % hues.length];
      const shade = zones.length > 1 ? i - all.findIndex((other) => other.zone === m.zone) : Math.floor(i / hues.length);
      return [m.id, `oklch(${[0.66, 0.8, 0.52][shade % 3]} 0.135 ${hue})`];
    }));
  }
  return colours.get(id) ?? "gray";
}

/** @param {string} id of a node, long or short */
export const short = (id) => id.slice(0, 8);

/** @param {string} id of a node */
function dot(id) {
  const element = html("span", { class: "dot" });
  element.style.color = colour(short(id));
  return element;
}

/**
 * Returns a node's short id with its colour.
 * @param {string} id
 */
export const badge = (id) => html("span", { class: "node" }, dot(id), short(id));

/** Returns the meaning of the colours on the ring: the zones, and red if it is there. */
export function colourKey() {
  const all = members();
  const zones = all.filter((m, i) => m.zone !== all[i - 1]?.zone);
  const hasRed = all.some(isGone) || state.tablets.some((t) => !t.leader);
  return [
    ...(zones.length > 1 ? zones.map((m) => html("span", {}, dot(m.id), m.zone || "no zone")) : []),
    hasRed && html("span", {}, html("span", { class: "dot bad" }), "no leader, or a node that does not answer"),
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
