// Starts a worker of BullMQ at each node, and fails unless getWorkers() finds all of them through each node.
//
// Usage: workers.js ADDRESS...
import assert from "node:assert/strict";
import { Queue, Worker } from "bullmq";

const connections = process.argv.slice(2).map((address) => {
  const [host, port] = address.split(":");
  return { host, port: Number(port) };
});
const workers = connections.map((connection) => new Worker("thumbnails", async () => {}, { connection }));
await Promise.all(workers.map((worker) => worker.waitUntilReady()));
for (const connection of connections) {
  const queue = new Queue("thumbnails", { connection });
  const found = await queue.getWorkers();
  assert.equal(new Set(found.map((worker) => Number(worker.id))).size, workers.length, JSON.stringify(found));
  await queue.close();
}
await Promise.all(workers.map((worker) => worker.close()));
