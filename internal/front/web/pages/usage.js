// Shows the keys and bytes by prefix. A measurement reads thousands of keys, so it runs only on request.

import { get, latestOnly } from "./api.js";
import { byId, code, fill, html, note, problem } from "./dom.js";
import { bytes, plural, rounded } from "./format.js";
import { missingNodes } from "./nodes.js";
import { typedPrefix } from "./search.js";

const begin = latestOnly();

/**
 * Returns the lines of a prefix and of those below it.
 * @param {Child} name
 * @param {PrefixUsage} usage
 * @param {number} all the bytes of the whole measurement
 * @param {number} level
 * @returns {HTMLElement}
 */
function branch(name, usage, all, level) {
  const line = [
    html("span", { class: "name" }, name), html("progress", { value: usage.bytes, max: Math.max(all, 1) }),
    html("span", { class: "number" }, bytes(usage.bytes)),
    html("span", { class: "number quiet", title: `${plural(usage.measured, "key")} measured` },
      usage.measured === usage.keys ? plural(usage.keys, "key") : `≈ ${rounded(usage.keys)} keys`)];
  const element = usage.children.length === 0 ? html("div", { class: "line" }, ...line) :
    html("details", level < 2 ? { open: "" } : {}, html("summary", { class: "line" }, ...line),
      ...usage.children.map((child) => branch(code(child.prefix + (child.is_key ? "" : "*")), child, all, level + 1)), ...others(usage, all, level + 1));
  element.style.setProperty("--level", String(level));
  return element;
}

/**
 * Returns the line for the keys that no child of a prefix has, if there are any.
 * @param {PrefixUsage} usage
 * @param {number} all
 * @param {number} level
 */
function others(usage, all, level) {
  /** @param {"keys" | "bytes" | "measured"} figure */
  const rest = (figure) => usage.children.reduce((left, child) => left - child[figure], usage[figure]);
  const left = { ...usage, keys: rest("keys"), bytes: rest("bytes"), measured: rest("measured"), children: [] };
  return left.measured > 0 ? [branch(html("span", { class: "quiet" }, "others"), left, all, level)] : [];
}

/** @param {Usage} usage */
function describe({ databases, share, missing_tablets: tablets, missing_nodes: nodes }) {
  const all = databases.reduce((sum, root) => sum + root.bytes, 0);
  return [
    tablets.length > 0 && html("p", { class: "warn" }, `Keys of ${plural(tablets.length, "tablet")} are missing: ${tablets[0].why}`),
    ...(tablets.length > 0 ? missingNodes(nodes) : nodes.length > 0 ? [note(`Other replicas have answered for ${nodes.slice(0, 5).map((n) => n.addr).join(", ")}.`)] : []),
    databases.length + tablets.length === 0 && note(share >= 1 ? "There is no such key that you may read." :
      `The sample has no such key that you may read. There may be up to about ${rounded(3 / share)}: try quord usage with a larger --sample.`),
    ...databases.map((root) => branch(html("span", {}, `Database ${root.database}`, root.prefix && ", ", root.prefix && code(`${root.prefix}*`)), root, all, 0)),
  ];
}

byId("measure-usage").addEventListener("click", async () => {
  const isLatest = begin();
  fill(byId("usage-state"), "Measuring…");
  try {
    /** @type {Usage} */
    const usage = await get("usage", { prefix: typedPrefix() });
    if (!isLatest()) return;
    const measured = usage.databases.reduce((sum, root) => sum + root.measured, 0);
    fill(byId("usage"), ...describe(usage));
    fill(byId("usage-state"), usage.share >= 1 ? `${plural(measured, "key")} measured` : `Estimated from ${plural(measured, "key")}`);
  } catch (error) {
    if (!isLatest()) return;
    fill(byId("usage"), problem(error));
    fill(byId("usage-state"));
  }
});
