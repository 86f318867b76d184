// Says whether the cluster is healthy, what it is working on, and what to do.

import { code, html, note, sentence } from "./dom.js";
import { bytes, count, duration, plural } from "./format.js";
import { isGone, members } from "./nodes.js";
import { state } from "./stream.js";

/** @type {(done: number, total: number, text: string) => HTMLElement} */
const progress = (done, total, text) => html("p", {}, html("label", {}, text, html("progress", { value: done, max: Math.max(total, 1) })));

/** Returns what to do about each node that does not answer, unless the status has other advice: for a lost majority, or a taken address. */
function advice() {
  if (state.health?.status.tablets.unavailable) return [];
  const all = members();
  const isTaken = (/** @type {string} */ addr) => all.some((m) => m.addr === addr && !isGone(m));
  const { replicas = 0, replace_after_ms: wait = 0 } = state.members ?? {};
  const hasSpare = all.filter((m) => !isGone(m)).length >= replicas;
  return all.filter((m) => isGone(m) && !isTaken(m.addr)).slice(0, 5).map((m) => {
    const left = m.since_ms + wait - state.beat;
    let otherwise = "";
    if (!hasSpare) otherwise = ", or add a node: too few are left for all replicas";
    else if (m.state === "down" && left > 0) otherwise = `, or other nodes get its replicas in ${duration(Math.ceil(left / 1000) * 1000)}`;
    return note(...sentence(`start node ${m.id} at ${m.addr} again${otherwise}. If it is gone for good, run \`quord remove ${m.id}\``));
  });
}

/**
 * The step of each split under way, with its progress when the page first saw it.
 * @type {Map<number, {step: string, done: number, at: number}>}
 */
const begun = new Map();

/**
 * Returns the progress of the splits. The time left of a step follows from its rate so far.
 * @returns {HTMLElement[]}
 */
function splitting() {
  const shown = state.tablets.flatMap(({ slots: [tablet], split }) => (split ? [{ tablet, ...split }] : [])).slice(0, 3);
  for (const [tablet, { step }] of begun) if (!shown.some((s) => s.tablet === tablet && s.step === step)) begun.delete(tablet);
  return shown.map(({ tablet, step, done, total }) => {
    const first = begun.get(tablet) ?? { step, done, at: state.beat };
    begun.set(tablet, first);
    const left = done > first.done && total > done ? Math.ceil((state.beat - first.at) * (total - done) / (done - first.done) / 1000) : 0;
    return progress(done, total, `Splitting tablet ${tablet}: ${step}` + (left > 0 ? `, about ${duration(left * 1000)} left` : ""));
  });
}

/** @param {Health} health */
function work({ status, repair }) {
  const sending = status.workers?.find((w) => w.bytes_per_s > 0);
  return [
    repair && (repair.done > 0 || status.tablets.moving > 0) && progress(repair.done, repair.total,
      `Copying replicas: ${count(repair.done)} of ${plural(repair.total, "tablet")} done` +
      (repair.left_s ? `, about ${duration(repair.left_s * 1000)} left` : "") + (sending ? ` (${bytes(sending.bytes_per_s)}/s at this node)` : "")),
    ...splitting(),
    status.search && status.search.building_shards > 0 &&
      progress(status.search.built_percent, 100, `Building indexes: ${status.search.built_percent} % done, ${plural(status.search.building_shards, "shard")} left`),
    ...(status.move ? moving(status.move) : []),
  ];
}

/** @param {Move} move */
const moving = ({ keys, moved, cancelled, problem }) => [
  progress(moved, keys, `Moving keys ${cancelled ? "back" : "to other slots"}: ${count(moved)} of about ${count(Math.max(keys, moved))}`),
  cancelled && note(...sentence(cancelled)),
  problem && html("p", { class: "warn" }, ...sentence(`${problem}: see \`quord keyspace list\``)),
];

/**
 * Returns the remarks on the prefixes that the cluster has learned or could learn. A prefix is not part of a sentence, whose backticks are marks.
 * @param {Status} status
 */
function families({ families: f }) {
  if (!f) return [];
  const names = state.proposed.flatMap((prefix, i) => [i > 0 && ", ", code(prefix)]);
  const learned = f.learned === 1 ? "one prefix" : `${count(f.learned)} prefixes`;
  return [
    f.learned > 0 && note(`The cluster has learned to keep the keys of ${learned} together: see `, html("a", { href: "#data" }, "Data"), "."),
    names.length > 0 && note("Commands use several keys of ", ...names, " together. ", ...sentence(f.advice)),
  ];
}

/** @param {Status} status */
function headline({ healthy, tablets: { unavailable, total } }) {
  if (healthy) return ["good", "Healthy"];
  if (!unavailable) return ["warn", "Not healthy"];
  return ["bad", `${unavailable < total ? "Some" : "All"} keys are unavailable through this node`];
}

/** @returns {Child[]} */
export function describeHealth() {
  if (!state.health) return [note(state.refused.health ?? "Asking the node…")];
  const { status } = state.health;
  const [tone, title] = headline(status);
  const hasLostNodes = status.nodes.suspect + status.nodes.down > 0;
  const waiting = (status.workers ?? []).filter((w) => w.state === "waiting").map((w) => `${w.name}: ${w.why}`);
  const reasons = status.why.filter((text) => status.tablets.unavailable || !text.includes("If it is gone for good")); // advice says the same, with the time left
  const remarks = [...reasons, ...(status.warnings ?? []), ...state.warnings, ...waiting, status.empty_nodes?.why ?? "", status.upgrade.next_step].filter(Boolean);
  return [
    html("h1", { class: tone }, html("span", { class: "dot" }), title),
    status.healthy && note("Every tablet has a leader and all its replicas."),
    !status.healthy && hasLostNodes && !status.tablets.unavailable && note("All keys are still served: every tablet has a leader."),
    Boolean(status.backups.standby?.period) && note(...sentence("this cluster is a standby, and refuses writes until `quord standby promote`")),
    remarks.length > 0 && html("ul", {}, ...remarks.map((text) => html("li", {}, ...sentence(text)))),
    ...advice(),
    ...families(status),
    ...work(state.health),
  ];
}
