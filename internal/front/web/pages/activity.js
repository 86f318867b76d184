// The view Activity: the commands, the slow log and the clients of all nodes.

import { byId, code, fill, html, note, onChoice, problem, table } from "./dom.js";
import { bytes, clock, count, duration, plural, rounded } from "./format.js";
import { badge, missingNodes } from "./nodes.js";
import { poll } from "./poll.js";

/** The slow log and the lists of connections change only on request, so that rows do not move under the reader. */
const onRequest = Infinity;
let listsWanted = false;
let order = "latest";
/** @type {Figures | undefined} */
let before;
/** @type {Map<string, number>} */
let rates = new Map();

/**
 * Returns the calls a second since an earlier answer. There are none if other nodes have answered, or one has restarted.
 * @param {Figures} now
 * @param {Figures | undefined} then
 */
function ratesSince(now, then) {
  const comparable = then?.nodes.length === now.nodes.length && now.nodes.every((n, i) => n.node === then.nodes[i].node && n.uptime_ms >= then.nodes[i].uptime_ms);
  if (!comparable) return new Map();
  const earlier = new Map(then.commands.map((c) => [c.name, c.calls]));
  return new Map(now.commands.map((c) => [c.name, Math.max(0, 1000 * (c.calls - (earlier.get(c.name) ?? 0)) / (now.time_ms - then.time_ms))]));
}

/** @param {Figures} figures */
function showCommands(figures) {
  if (figures.time_ms !== before?.time_ms) [rates, before] = [ratesSince(figures, before), figures];
  const rows = figures.commands.map(({ name, calls, rejected, failed, us }) => [
    code(name.replace("|", " ")), count(calls), rates.has(name) ? rounded(Number(rates.get(name))) : "–",
    calls > rejected ? duration(us / 1000 / (calls - rejected)) : "–", duration(us / 1000),
    html("span", { class: rejected + failed > 0 ? "bad" : "quiet" }, count(rejected + failed))]);
  fill(byId("commands"), ...missingNodes(figures.missing_nodes),
    rows.length === 0 ? note("No client has sent a command.") : table(["Command", "#Calls", "#A second", "#Mean time", "#Total time", "#Errors"], rows));
}

/** @type {(user: string, name: string, addr: string) => HTMLElement} */
const client = (user, name, addr) => html("div", { class: "wraps client" }, user, name && ` · ${name}`, html("div", { class: "quiet" }, addr));

/** @param {SlowCommand} c */
const command = (c) => html("div", { class: "wraps clipped" }, code(c.args.join(" ")),
  html("span", { class: "quiet" }, c.hidden && " with arguments that you may not read", c.pipelined > 0 && ` and ${c.pipelined} more in its pipeline`));

/** @param {number} us */
const work = (us) => (us > 0 ? duration(us / 1000) : "–");

/** @param {Slowlog} log */
function showSlowlog({ commands: all, culprits, total, missing_nodes: missing }) {
  const commands = order === "culprits" ? culprits : all;
  fill(byId("slow-count"), total > 0 && `${commands.length} of ${count(total)}`);
  fill(byId("slowlog"), ...missingNodes(missing), commands.length === 0 ? note(total > 0 ? "The slow commands have only waited." : "No command has been slow.") :
    table(["Time", "#Took", "#Work", "Node", "Client", "Command"],
      commands.map((c) => [clock(c.time_ms), duration(c.took_us / 1000), work(c.work_us), badge(c.node), client(c.user, c.name, c.addr), command(c)])));
}

/** @param {number} us of work in a second */
const share = (us) => `${Number((us / 10000).toFixed(2))} %`;

/** @param {UserLoad[]} users */
function showUsers(users) {
  fill(byId("users"), users.length === 0 ? note("No user is active.") :
    table(["User", "#Connections", "#Commands", "#Bytes", "#Work of a core", "#Held back", "#Refused so far", "#Most connections", "#Most work"], users.map((u) => [
      html("div", { class: "wraps" }, u.name), count(u.connections), count(u.commands_per_second), bytes(u.bytes_per_second), share(u.work_us_per_second),
      work(u.held_us_per_second), html("span", { class: u.refused > 0 ? "bad" : "quiet" }, count(u.refused)),
      u.limits.max_clients > 0 ? count(u.limits.max_clients) : "–", u.limits.max_work_us_per_second > 0 ? share(u.limits.max_work_us_per_second) : "–"])));
}

/** @param {Clients} clients */
function showClients({ total, users, groups, costliest, connections, missing_nodes: missing }) {
  showUsers(users);
  fill(byId("costliest"), costliest.length === 0 ? note("No client is active.") :
    table(["Client", "Library", "#Open connections", "#Commands", "#Bytes", "#Work"], costliest.map(({ user, name, host, library, connections: n, load }) =>
      [client(user, name, host), html("div", { class: "wraps" }, library || "–"), count(n),
        count(load.commands_per_second), bytes(load.bytes_per_second), work(load.work_us_per_second)])));
  if (!listsWanted) return;
  listsWanted = false;
  fill(byId("client-count"), plural(total, "connection"));
  fill(byId("clients"), ...missingNodes(missing), groups.length === 0 ? note("No client is connected.") :
    table(["Client", "Library", "#Connections", "#Blocked", "#Commands"], groups.map((g) =>
      [client(g.user, g.name, g.host), html("div", { class: "wraps" }, g.library || "–"), count(g.connections), count(g.blocked), count(g.commands)])));
  fill(byId("connections"), connections.length === 0 ? note("No client is connected.") :
    table(["Node", "Client", "Last command", "#Database", "#Age", "#Idle", "#Commands", "#Received", "#Sent"], connections.map((c) => [
      badge(c.node), client(c.user, c.name, c.addr), (c.last_command.replace("|", " ") || "–") + (c.blocked ? ", blocked" : ""), String(c.database),
      seconds(c.age_s), seconds(c.idle_s), count(c.commands), bytes(c.bytes_in), bytes(c.bytes_out)])));
}

/** @param {number} s */
const seconds = (s) => (s === 0 ? "0 s" : duration(s * 1000));

/** @type {(...ids: string[]) => (error: unknown) => void} */
const failIn = (...ids) => (error) => ids.forEach((id) => fill(byId(id), problem(error)));

const commands = poll("figures", 4000, showCommands, failIn("commands"));
const slowlog = poll("slowlog", onRequest, showSlowlog, failIn("slowlog"), () => ({ order }));
const clients = poll("clients", 5000, showClients, (error) => failIn("users", "costliest", ...(listsWanted ? ["clients", "connections"] : []))(error));

function refreshClients() {
  listsWanted = true;
  clients.ask();
}

onChoice(byId("slow-order"), (id) => {
  order = id;
  for (const button of byId("slow-order").querySelectorAll("button")) button.ariaPressed = String(button.dataset.id === order);
  slowlog.ask();
});
byId("refresh-slowlog").addEventListener("click", slowlog.ask);
byId("refresh-clients").addEventListener("click", refreshClients);

/** @type {View} */
export const activity = {
  open() {
    slowlog.ask();
    refreshClients();
  },
  draw() {
    commands.draw();
    clients.draw();
  },
};
