// Measures how many jobs BullMQ adds and completes with its default names, while 50 are under way. It prints their number, and the
// number in a second.
//
// Usage: job_rate.js MILLISECONDS ADDRESS...
import { Queue, Worker } from "bullmq";
import { Redis } from "ioredis";

const underWay = 50;
const [milliseconds, ...addresses] = process.argv.slice(2);

function connection(i) {
  const [host, port] = addresses[i % addresses.length].split(":");
  return new Redis({ host, port: Number(port), maxRetriesPerRequest: null });
}

function fail(error) {
  console.error(error.message);
  process.exit(1);
}

const queue = new Queue("mail", { connection: connection(0) });
const worker = new Worker("mail", async () => "sent", { connection: connection(1), concurrency: underWay });
const add = () => queue.add("welcome", { to: "user@example.com" }).catch(fail);
let completed = -2 * underWay; // the first jobs load the scripts, and do not count
let begun;
worker.on("error", fail);
worker.on("failed", (_, error) => fail(error));
worker.on("completed", () => {
  add();
  if (++completed <= 0) {
    begun = performance.now();
    return;
  }
  const took = performance.now() - begun;
  if (took >= Number(milliseconds)) {
    console.log(completed, (1000 * completed) / took);
    process.exit(0);
  }
});
await worker.waitUntilReady();
for (let i = 0; i < underWay; i++) add();
