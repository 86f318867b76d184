// The view Overview.

import { drawCharts } from "./charts.js";
import { byId, code, fill, html, note, oneLine, table } from "./dom.js";
import { bytes, clock, count, duration, plural, rounded } from "./format.js";
import { describeHealth } from "./health.js";
import { badge, consoleLink, goneFirst, isGone, members, short, stateOf } from "./nodes.js";
import { state } from "./stream.js";

/** @type {(name: string, value: Child, remark: Child) => HTMLElement} */
const figure = (name, value, remark) => html("div", { class: "card" }, html("dt", {}, name), html("dd", {}, value), html("dd", {}, remark));

/** @param {number} ms since 1970 */
const since = (ms) => duration(Math.max(state.beat - ms, 1000));

/**
 * Only leaders count their keys.
 * @param {Status["tablets"]} tablets
 */
function keyFigure({ keys, bytes: size, unavailable, total }) {
  if (!unavailable) return figure("Keys", count(keys), `${bytes(size)} of data`);
  if (unavailable >= total) return figure("Keys", "Unknown", "until a tablet has a leader");
  return figure("Keys", `At least ${count(keys)}`, `${bytes(size)} of data, in the tablets with a leader`);
}

/** @param {Status} status */
function figures({ nodes, tablets, backups: { latest, failed, archive, standby }, upgrade }) {
  /** @param {"reads" | "writes"} kind */
  const rate = (kind) => rounded(state.tablets.reduce((sum, t) => sum + t[kind], 0));
  const versions = new Set(upgrade.nodes?.map((n) => n.version).filter(Boolean));
  const zones = new Set(members().map((m) => m.zone));
  return [
    standby && figure("Standby", standby.time_ms ? `${since(standby.time_ms)} behind` : "First copy",
      `of the cluster ${standby.source.slice(0, 8)}${standby.period ? ", read-only" : ""}`),
    figure("Nodes up", `${nodes.up} of ${nodes.up + nodes.suspect + nodes.down}`, zones.size > 1 && `in ${zones.size} zones`),
    figure("Tablets", count(tablets.total), state.members && `${plural(state.members.replicas, "replica")} each`),
    keyFigure(tablets),
    state.tablets.length > 0 && figure("Reads / writes", `${rate("reads")} / ${rate("writes")}`, "a second, at the leaders"),
    figure("Version", versions.size === 1 ? oneLine([...versions][0]) : `${versions.size} versions`, `format ${upgrade.format}`),
    figure("Latest backup", latest ? `${since(latest.time_ms)} ago` : "None",
      failed ? html("span", { class: "bad" }, "the latest attempt has failed") : latest ? `${plural(latest.keys, "key")}, ${bytes(latest.bytes)}` : "see quord backup"),
    archive && figure("Continuous backup", archive.time_ms ? `${since(archive.time_ms)} old` : "Starting",
      archive.gap_ms ? html("span", { class: "warn" }, `a gap ${since(archive.gap_ms)} ago`) : "without a gap"),
  ];
}

function nodeTable() {
  const versions = new Map(state.health?.status.upgrade.nodes?.map((n) => [short(n.id), n.version]));
  return table(["Node", "State", "Address", "Zone", "Version", "Console"], goneFirst().map((m) =>
    [badge(m.id), stateOf(m), m.addr, m.zone || "–", oneLine(versions.get(m.id) || "–"), m.id === state.self ? "this page" : m.http_addr && !isGone(m) && consoleLink(m)]));
}

/** @type {View} */
export const overview = {
  draw() {
    fill(byId("health"), ...describeHealth());
    fill(byId("figures"), ...(state.health ? figures(state.health.status) : []));
    fill(byId("versions"), state.refused.members ? note(state.refused.members) : nodeTable());
    fill(byId("events"), ...[...(state.health?.events ?? []), ...state.changes].sort((a, b) => a.time_ms - b.time_ms).reverse().map((e) =>
      html("li", {}, html("time", {}, clock(e.time_ms)), html("span", { class: `dot ${e.tone || "quiet"}` }),
        html("span", { class: "wraps" }, e.command && code(e.command), e.command && " ", e.text))));
    drawCharts();
  },
};
