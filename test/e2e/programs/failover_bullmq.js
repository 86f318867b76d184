// Runs a worker of BullMQ with its default settings, and sends it jobs. Each job prints "ok" with the time at which it was sent.
// Usage: failover_bullmq.js HOST:PORT
// Until the input ends, each job waits for a line of it.
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { Queue, Worker } from "bullmq";

const [host, port] = process.argv[2].split(":");
const options = { connection: { host, port: Number(port), password: process.env.PASSWORD } };
const report = (e) => console.log("error", e.message ?? e);

const queue = new Queue("mail", options).on("error", report);
new Worker("mail", async (job) => console.log("ok", job.data.sent), options).on("error", report);
const send = () => queue.add("send", { sent: Date.now() }).catch(report);

for await (const _ of createInterface({ input: process.stdin })) await send();
for (;; await sleep(100)) await send();
