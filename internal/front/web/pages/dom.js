// Builds elements. Strings become text nodes, so no key or value can become markup.

/**
 * @template {Element} T
 * @param {T} element
 * @param {Record<string, string | number>} attributes
 * @param {Child[]} children
 */
function build(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, String(value));
  element.append(...children.flatMap((child) => child || []));
  return element;
}

/** @type {(tag: string, attributes?: Record<string, string | number>, ...children: Child[]) => HTMLElement} */
export const html = (tag, attributes = {}, ...children) => build(document.createElement(tag), attributes, children);

/** @type {(tag: string, attributes?: Record<string, string | number>, ...children: Child[]) => SVGElement} */
export const svg = (tag, attributes = {}, ...children) =>
  build(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);

/** @param {string} id */
export const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/**
 * Replaces the children of an element, unless they are the same. The focus returns to the child with the same data-id.
 * @param {Element} parent
 * @param {Child[]} children
 */
export function fill(parent, ...children) {
  const next = html("div", {}, ...children).childNodes;
  if (next.length === parent.childNodes.length && [...next].every((child, i) => child.isEqualNode(parent.childNodes[i]))) return;
  const focused = parent.contains(document.activeElement) && document.activeElement?.getAttribute("data-id");
  parent.replaceChildren(...next);
  if (focused) /** @type {HTMLElement | null} */ (parent.querySelector(`[data-id="${CSS.escape(focused)}"]`))?.focus({ preventScroll: true });
}

/**
 * Returns a table. A heading that begins with # makes a column of numbers. Each cell has its heading as a label for narrow pages.
 * A row with one cell for several columns is a heading for the next rows.
 * @param {string[]} headings
 * @param {Child[][]} rows
 */
export function table(headings, rows) {
  /** @type {(tag: string, column: number, content: Child) => HTMLElement} */
  const cell = (tag, column, content) =>
    html(tag, { "data-label": headings[column].replace("#", ""), ...(headings[column].startsWith("#") && { class: "number" }) }, content);
  return html("table", {},
    html("thead", {}, html("tr", {}, ...headings.map((heading, i) => cell("th", i, heading.replace("#", ""))))),
    html("tbody", {}, ...rows.map((row) => html("tr", {}, ...(row.length === 1 && headings.length > 1 ?
      [html("td", { class: "heading", colspan: headings.length }, row[0])] : row.map((content, i) => cell("td", i, content)))))));
}

/**
 * Returns a figure with a remark, and a bar unless the limit is 0. The bar warns from 90 % on, unless it is told not to.
 * @param {number} value
 * @param {number} limit
 * @param {string} text
 * @param {Child} remark
 */
export const meter = (value, limit, text, remark, warns = true) => html("div", { class: "meter" }, text,
  limit > 0 && html("progress", { value, max: limit, class: warns && value >= 0.9 * limit ? "warn" : "" }), html("small", { class: "quiet" }, remark));

/** @param {string} text */
export const code = (text) => html("code", {}, text);

/** @param {string} text that is cut off if it is too long */
export const oneLine = (text) => html("span", { class: "one-line", title: text }, text);

/** @param {Child[]} children */
export const note = (...children) => html("p", { class: "quiet" }, ...children);

/** @param {unknown} error */
export const messageOf = (error) => (error instanceof Error ? error.message : String(error));

/** @param {unknown} error */
export const problem = (error) => html("p", { class: "bad" }, messageOf(error));

/** @param {string} text of the node, with commands between backticks */
export const sentence = (text) => (text.charAt(0).toUpperCase() + text.slice(1) + ".").split("`").map((part, i) => (i % 2 ? code(part) : part));

/**
 * Calls a function with the data-id of each element that the visitor activates within a parent.
 * @param {Element} parent
 * @param {(id: string) => void} choose
 */
export function onChoice(parent, choose) {
  parent.addEventListener("click", (event) => {
    const id = /** @type {Element} */ (event.target).closest("[data-id]")?.getAttribute("data-id");
    if (typeof id === "string") choose(id);
  });
}

/** @param {string} id of a form */
export const fieldsOf = (id) => /** @type {Record<string, string>} */ (Object.fromEntries(new FormData(/** @type {HTMLFormElement} */ (byId(id)))));

/**
 * @param {string} id of a form
 * @param {(fields: Record<string, string>) => void} submit
 */
export function onSubmit(id, submit) {
  byId(id).addEventListener("submit", (event) => {
    event.preventDefault();
    submit(fieldsOf(id));
  });
}
