// Shows a JSON document as a tree. It fetches the children of a node when the visitor opens it.

import { post } from "./api.js";
import { code, fill, html, note, problem } from "./dom.js";
import { bytes, plural } from "./format.js";

/** A container with a longer text shows its size instead. */
const shortText = 80;

/**
 * Returns a list of nodes.
 * @param {JSONNode[]} nodes
 * @param {{id: string, db: string}} where the key
 * @param {boolean} open whether the nodes show their children at once
 * @returns {HTMLElement}
 */
export const tree = (nodes, where, open) =>
  html("ul", { class: "tree" }, ...nodes.map((node) => html("li", {}, ...(node.path ? [branch(node, where, open)] : label(node)))));

/**
 * Returns a form that finds any child of a node whose children are not all listed.
 * @param {JSONNode} node
 * @param {string} remark
 * @param {{id: string, db: string}} where
 */
function finder(node, remark, where) {
  const what = node.type === "array" ? "Index" : "Name of a member";
  const input = /** @type {HTMLInputElement} */ (html("input", { "aria-label": what, placeholder: what, maxlength: 128 }));
  const form = html("form", { class: "row" }, input, html("button", {}, "Find"));
  const found = html("div", { "aria-live": "polite" });
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    post("value", { ...where, path: node.path, child: input.value }).then(
      (/** @type {Value} */ { nodes = [] }) => found.replaceChildren(nodes.length > 0 ? tree(nodes, where, false) : note("There is none.")),
      (error) => fill(found, problem(error)));
  });
  return html("div", { class: "finder" }, note(remark), form, found);
}

/**
 * Returns a button for the whole text of the node at a path. value.js handles it.
 * @param {string} path
 * @param {string} text
 */
export const textButton = (path, text) => html("button", { class: "link rest", "data-id": `text:${path}` }, text);

/** @param {JSONNode} node */
function label({ name, type, bytes: size, text, path, whole }) {
  const shown = text !== "" && (path === "" || text.length <= shortText);
  return [code(name || '""'), ": ", shown ? code(text) : html("span", { class: "quiet" }, `${type}, ${bytes(size)}`),
    path === "" && whole !== "" && textButton(whole, `all ${plural(size, "byte")}`)];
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
      const { nodes = [], length } = await post("value", { ...where, path: node.path });
      const all = plural(length, node.type === "array" ? "element" : "member");
      const remark = nodes.length > 0 ? `${all}, of which ${nodes.length} are listed` : `${all}, too many to list`;
      details.replaceChildren(summary, ...(nodes.length < length ? [finder(node, remark, where)] : []), tree(nodes, where, false));
    } catch (error) {
      details.replaceChildren(summary, problem(error));
    }
  });
  return details;
}
