// Starts the page: the login, the choice of the view, and the connection to the node.

import { activity } from "./activity.js";
import { get, post } from "./api.js";
import { data } from "./data.js";
import { byId, fill, html, messageOf, onSubmit, sentence } from "./dom.js";
import { machines } from "./machines.js";
import { consoleLink, members } from "./nodes.js";
import { overview } from "./overview.js";
import { ring } from "./ring.js";
import { listen, state } from "./stream.js";

const retryAfter = 2000;

/** @type {Map<string, View>} */
const views = new Map([["overview", overview], ["ring", ring], ["machines", machines], ["activity", activity], ["data", data]]);
/** @type {Identity | undefined} */
let identity;
let disconnect = () => {};
let frame = 0;
let opened = "";

/** Returns the name of the view in the address, or "login". */
function chosen() {
  const name = location.hash.slice(1).split("?")[0];
  if (!identity?.user || name === "login") return "login";
  return views.has(name) ? name : "overview";
}

function show() {
  const name = chosen();
  for (const id of ["login", ...views.keys()]) byId(id).hidden = id !== name;
  for (const link of byId("views").querySelectorAll("a")) link.ariaCurrent = link.hash === `#${name}` ? "page" : null;
  byId("views").hidden = byId("account").hidden = !identity?.user;
  fill(byId("account"), identity?.logged_in ? "Log out" : "Log in");
  fill(byId("who"), `node ${state.self}`, identity?.logged_in && ` · ${identity.user}`);
  if (name === "login") byId("login").querySelector("input")?.focus();
  views.get(name)?.open?.(name !== opened);
  opened = name;
  views.get(name)?.draw();
}

function changed() {
  cancelAnimationFrame(frame);
  frame = requestAnimationFrame(() => {
    byId("lost").hidden = true;
    views.get(chosen())?.draw();
  });
}

/** @param {unknown} error why the node cannot be used */
function showLoss(error) {
  const others = members().filter((m) => m.id !== state.self && m.http_addr && m.state === "up");
  cancelAnimationFrame(frame);
  fill(byId("lost"), html("strong", {}, ...sentence(messageOf(error))), " The page tries again by itself.",
    others.length > 0 && " Other nodes:", ...others.slice(0, 8).flatMap((m) => [" ", consoleLink(m)]));
  byId("lost").hidden = false;
}

/** @param {Identity} now of a visitor whose login has ended */
function showEnd({ ended, user }) {
  fill(byId("ended"), ...sentence(`your login has ended, because ${ended}`), user && ` You are now the user ${user}.`);
  byId("ended").hidden = false;
  if (user) post("logout").catch(showLoss); // the visitor may never log in again, and has then been told once
}

/** Asks who the visitor is, and opens the stream. A hidden page has none, so that it costs nothing. */
async function connect() {
  let cancelled = false;
  disconnect();
  disconnect = () => (cancelled = true);
  if (document.hidden && identity) return;
  /** @param {unknown} error */
  const retry = (error) => {
    showLoss(error);
    const timer = setTimeout(connect, retryAfter);
    disconnect = () => clearTimeout(timer);
  };
  try {
    /** @type {Identity} */
    const now = await get("session");
    if (cancelled) return;
    if (identity && (identity.user !== now.user || identity.node !== now.node || identity.logged_in !== now.logged_in)) {
      return location.reload(); // drops what the user has seen
    }
    const first = !identity;
    identity = now;
    state.self = now.node;
    if (first) show();
    if (now.ended) showEnd(now);
    if (now.user) disconnect = listen(changed, () => retry("This node has stopped answering"), connect);
    else byId("lost").hidden = true;
  } catch (error) {
    if (!cancelled) retry(error);
  }
}

onSubmit("login", async (fields) => {
  try {
    await post("login", fields);
    if (location.hash === "#login") history.replaceState(null, "", "#overview");
    location.reload();
  } catch (error) {
    fill(byId("login-error"), ...sentence(messageOf(error)));
  }
});
byId("account").addEventListener("click", () => {
  if (identity?.logged_in) post("logout").then(() => location.reload(), showLoss);
  else location.hash = "login";
});
addEventListener("hashchange", show);
document.addEventListener("visibilitychange", connect);
connect();
