// Shows a JSON document as a tree. It fetches the children of a node when the visitor opens it.

import { get } from "./api.js";
import { code, html, problem } from "./dom.js";
import { bytes } from "./format.js";

/** A container with a longer text shows its size instead. */
const shortText = 80;

/**
 * Returns a list of nodes.
 * @param {JSONNode[]} nodes the first ones of a level
 * @param {number} all the number of nodes of that level
 * @param {{id: string, db: string}} where the key
 * @param {boolean} open whether the nodes show their children at once
 * @returns {HTMLElement}
 */
export function tree(nodes, all, where, open) {
  return html("ul", { class: "tree" },
    ...nodes.map((node) => html("li", {}, ...(node.path ? [branch(node, where, open)] : label(node)))),
    nodes.length < all && html("li", { class: "quiet" }, `and ${all - nodes.length} more`));
}

/** @param {JSONNode} node */
function label({ name, type, bytes: size, text, path }) {
  const shown = text !== "" && (path === "" || text.length <= shortText);
  return [code(name || '""'), ": ", shown ? code(text) : html("span", { class: "quiet" }, `${type}, ${bytes(size)}`)];
}

/**
 * @param {JSONNode} node
 * @param {{id: string, db: string}} where
 * @param {boolean} open
 */
function branch(node, where, open) {
  const summary = html("summary", {}, ...label(node));
  const details = html("details", open ? { open: "" } : {}, summary);
  details.addEventListener("toggle", async () => {
    if (!details.hasAttribute("open")) return;
    try {
      /** @type {Value} */
      const { nodes = [], length } = await get("value", { ...where, path: node.path });
      details.replaceChildren(summary, tree(nodes, length, where, false));
    } catch (error) {
      details.replaceChildren(summary, problem(error));
    }
  });
  return details;
}
