// Counts with a client that has its default settings, and prints "ok" with the time at which each successful command began.
// Usage: failover.js ioredis|node-redis HOST:PORT...
// One address is that of a server; several are those of Sentinels. With CA_FILE, all connections use TLS.
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";

const [library, ...addresses] = process.argv.slice(2);
const nodes = addresses.map((a) => ({ host: a.split(":")[0], port: Number(a.split(":")[1]) }));
const password = process.env.PASSWORD;
const ca = process.env.CA_FILE && readFileSync(process.env.CA_FILE);
const report = (e) => console.log("error", e.message ?? e);

async function connect() {
  if (library === "ioredis") {
    const { Redis } = await import("ioredis");
    const tls = ca && { ca };
    const where = nodes.length === 1 ? nodes[0] : { sentinels: nodes, name: "mymaster", sentinelTLS: tls, enableTLSForSentinelMode: !!ca };
    return new Redis({ ...where, password, tls }).on("error", report);
  }
  const { createClient, createSentinel } = await import("redis");
  const socket = ca ? { tls: true, ca } : {};
  const client = nodes.length === 1
    ? createClient({ socket: { ...socket, ...nodes[0] }, password })
    : createSentinel({ name: "mymaster", sentinelRootNodes: nodes, nodeClientOptions: { socket, password }, sentinelClientOptions: { socket } });
  await client.on("error", report).connect();
  return client;
}

const client = await connect();
for (;;) {
  const begun = Date.now();
  await client.incr(library).then(() => console.log("ok", begun), report);
  await sleep(50);
}
