// The view Ring.

import { get, latestOnly } from "./api.js";
import { drawCircle } from "./circle.js";
import { byId, fill, html, note, onChoice, onSubmit, problem, svg, table } from "./dom.js";
import { bytes, count, plural } from "./format.js";
import { radius, slotAt } from "./geometry.js";
import { describeHealth } from "./health.js";
import { describeLookup, drawLookup } from "./lookup.js";
import { badge, colourKey, goneFirst, members, stateOf, tabletOf } from "./nodes.js";
import { routeLayer, showRoutes } from "./routes.js";
import { state } from "./stream.js";

const legend = "From the outside: the tokens, each tablet in the colour of its leader, its followers, and the nodes.";
const circle = byId("circle");
const layers = { ring: svg("g"), route: routeLayer, lookup: svg("g") };
const beginLookup = latestOnly();
let chosen = "";
/** @type {unknown[]} */
let drawn = [];
let placed = "";

function nodeTable() {
  /** @type {Record<string, number>} */
  const leads = {};
  /** @type {Record<string, number>} */
  const holds = {};
  for (const t of state.tablets) {
    leads[t.leader] = (leads[t.leader] ?? 0) + 1;
    for (const id of t.replicas) holds[id] = (holds[id] ?? 0) + 1;
  }
  return table(["Node", "State", "Zone", "Address", "#Leads", "#Holds"], goneFirst().map((m) => [
    html("button", { class: "link", "data-id": m.id, "aria-pressed": String(m.id === chosen) }, badge(m.id)),
    stateOf(m), m.zone || "–", m.addr, count(leads[m.id] ?? 0), count(holds[m.id] ?? 0)]));
}

function draw() {
  fill(byId("work"), ...describeHealth());
  if (!members().some((m) => m.id === chosen)) chosen = ""; // the node was removed
  showRoutes(chosen);
  const shown = [state.members, state.positions, state.tablets, state.refused, chosen];
  if (shown.every((part, i) => part === drawn[i])) return;
  drawn = shown;
  const order = members().map((m) => m.id).join();
  if (order !== placed) fill(layers.lookup); // its arrows would point to the old places of the nodes
  placed = order;
  fill(layers.ring, ...drawCircle(chosen));
  fill(byId("zones"), ...colourKey());
  fill(byId("nodes"), state.refused.members ? note(state.refused.members) : nodeTable());
}

/** @param {string} id of a node */
function choose(id) {
  chosen = id === chosen ? "" : id;
  fill(layers.lookup);
  draw();
}

/** @param {PointerEvent} event */
function describePointed(event) {
  const { x, y } = new DOMPoint(event.clientX, event.clientY).matrixTransform(/** @type {SVGGraphicsElement} */ (layers.ring).getScreenCTM()?.inverse());
  const t = Math.hypot(x, y) >= radius.inside && Math.hypot(x, y) <= radius.leaders && tabletOf(slotAt(x, y));
  if (!t) return fill(byId("pointed"), legend);
  fill(byId("pointed"), `Slots ${t.slots.join("–")}: ${plural(t.keys, "key")}, ${bytes(t.bytes)}, ${count(t.reads)} reads and ${count(t.writes)} writes a second`,
    html("br"), t.leader ? "The first replica leads: " : "No leader: ", html("span", { class: "badges" }, ...t.replicas.map(badge)));
}

onSubmit("lookup", async (fields) => {
  const isLatest = beginLookup();
  choose("");
  fill(byId("hops"), note("Looking…"));
  try {
    /** @type {Lookup} */
    const lookup = await get("lookup", fields);
    if (!isLatest()) return;
    fill(byId("hops"), ...describeLookup(lookup, fields.db));
    fill(layers.lookup, ...drawLookup(lookup));
  } catch (error) {
    if (isLatest()) fill(byId("hops"), problem(error));
  }
});
onChoice(circle, choose);
onChoice(byId("nodes"), choose);
circle.addEventListener("pointermove", describePointed);
circle.append(layers.ring, layers.route, layers.lookup);
fill(byId("pointed"), legend);

/** @type {View} */
export const ring = { draw };
