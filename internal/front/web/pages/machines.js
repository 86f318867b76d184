// The view Nodes: what each node uses of its machine, and the tablets.

import { byId, fill, html, meter, note, onChoice, problem, table } from "./dom.js";
import { bytes, count, duration, rounded } from "./format.js";
import { badge, goneFirst, short, stateOf } from "./nodes.js";
import { poll } from "./poll.js";
import { state } from "./stream.js";

const shownTablets = 100;
/** @type {Figures | undefined} */
let figures;
/** @type {HTMLElement | undefined} */
let failure;
/** @type {"slots" | "bytes" | "keys" | "reads" | "writes" | "cpu_percent"} */
let order = "bytes";
/** @type {unknown[]} */
let drawn = [];

/**
 * Returns the cells of a node that has answered.
 * @param {NodeFigures} n
 */
const cells = (n) => [
  meter(n.disk_bytes - n.disk_free, n.disk_bytes, `${bytes(n.store_bytes)} stored`, n.disk_bytes > 0 && `${bytes(n.disk_free)} free of ${bytes(n.disk_bytes)}`),
  meter(n.resident, 1.25 * n.memory_budget + 2 * (n.search_bytes ?? 0) + 64e6, bytes(n.resident), // the bound of the process
    `with --memory ${bytes(n.memory_budget)}` + (n.search_bytes ? ` and ${bytes(n.search_bytes)} of indexes` : "")),
  meter(n.busy, n.processors, `${Math.round(100 * n.busy)} %`, `of ${100 * n.processors} %`),
  meter(n.connections, n.max_connections, count(n.connections), `of ${count(n.max_connections)}`),
  duration(Math.max(n.uptime_ms, 1000)),
];

/**
 * Returns the shortest and the longest round trip from a node to the others.
 * @param {string} id
 */
function roundTrips(id) {
  const all = (state.health?.status.links ?? []).filter((l) => l.nodes.some((n) => short(n) === short(id)))
    .map((l) => Math.max(l.rtt_us / 1000, 0.1).toFixed(l.rtt_us < 10_000 ? 1 : 0)); // the longest first
  return all.length === 0 ? "–" : `${[...new Set([all.at(-1), all[0]])].join(" to ")} ms`;
}

function drawNodes() {
  if (state.refused.members) return fill(byId("usage-of-nodes"), note(state.refused.members));
  const answered = new Map(figures?.nodes.map((n) => [n.node, n]));
  const reasons = new Map(figures?.missing_nodes.map((n) => [n.id, n.why]));
  const rows = goneFirst().map((m) => {
    const n = answered.get(m.id);
    const why = reasons.has(m.id) && html("span", { class: "warn" }, `No figures: it ${reasons.get(m.id)}`);
    return [html("div", {}, badge(m.id), html("div", { class: "quiet" }, m.addr)), m.zone || "–", stateOf(m), roundTrips(m.id), ...(n ? cells(n) : [why, "", "", "", ""])];
  });
  fill(byId("usage-of-nodes"), failure, table(["Node", "Zone", "State", "Round trips", "Disk", "Memory", "Processor", "Connections", "#Uptime"], rows));
}

function drawTablets() {
  if (drawn[0] === state.tablets && drawn[1] === order && drawn[2] === state.members && drawn[3] === state.refused) return;
  drawn = [state.tablets, order, state.members, state.refused];
  const by = order;
  const rank = (/** @type {Tablet} */ t) => (by === "slots" ? -t.slots[0] : t.leader ? t[by] : Number.MAX_SAFE_INTEGER);
  const shown = state.tablets.toSorted((a, b) => rank(b) - rank(a)).slice(0, shownTablets);
  const rows = shown.map((t) => [
    html("span", {}, t.slots.join("–"), !t.leader && html("span", { class: "bad" }, " no leader"), t.split && html("span", { class: "warn" }, " splitting")),
    ...(t.leader ? [bytes(t.bytes), count(t.keys), rounded(t.reads), rounded(t.writes), `${t.cpu_percent} %`] : Array(5).fill("–")),
    html("span", { class: "badges" }, ...t.replicas.map(badge))]);
  fill(byId("tablets"), state.refused.tablets ? note(state.refused.tablets) :
    table(["Slots", "#Size", "#Keys", "#Reads/s", "#Writes/s", "#Processor", "Replicas, leader first"], rows));
  fill(byId("tablet-count"), shown.length < state.tablets.length ? `the first ${shown.length} of ${count(state.tablets.length)}` : `all ${shown.length}`);
  for (const button of byId("tablet-order").querySelectorAll("button")) button.ariaPressed = String(button.dataset.id === order);
}

/** @type {(answer?: Figures, error?: HTMLElement) => void} */
function show(answer, error) {
  [figures, failure] = [answer, error];
  drawNodes();
}

const source = poll("figures", 4000, show, (error) => show(undefined, problem(error)));

onChoice(byId("tablet-order"), (id) => {
  order = /** @type {typeof order} */ (id);
  drawTablets();
});

/** @type {View} */
export const machines = {
  draw() {
    source.draw();
    drawNodes();
    drawTablets();
  },
};
