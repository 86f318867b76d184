// A worker of BullMQ that keeps only the latest 100 completed jobs starts on a queue that has kept many. The script that completes its
// first job removes all others. The job must not fail.
//
// Usage: retention.js ADDRESS...
import { strict as assert } from "node:assert";
import { Queue, Worker } from "bullmq";
import { Redis } from "ioredis";

const count = 30_000;
const [host, port] = process.argv[2].split(":");
const connection = new Redis({ host, port: Number(port), maxRetriesPerRequest: null });
const options = { connection, prefix: "{retention}" };
const queue = new Queue("mail", options);

// complete resolves when a worker has completed n jobs.
async function complete(n, settings) {
  const worker = new Worker("mail", async () => ({ sent: true }), { ...options, ...settings });
  await new Promise((resolve, reject) => {
    worker.on("completed", () => --n === 0 && resolve());
    worker.on("failed", (_, error) => reject(error));
    worker.on("error", reject);
  });
  await worker.close();
}

const job = (i) => ({ name: "welcome", data: { to: `user${i}@example.com`, text: "x".repeat(200) } });
for (let i = 0; i < count; i += 1000) {
  await queue.addBulk(Array.from({ length: 1000 }, (_, j) => job(i + j)));
}
await complete(count, { concurrency: 200 });
assert.equal(await queue.getCompletedCount(), count);

await queue.addBulk([job(count)]);
const begun = Date.now();
await complete(1, { removeOnComplete: { count: 100 } });
console.log(`the job that removed the others took ${Date.now() - begun} ms`);
assert.deepEqual(await queue.getJobCounts("completed", "failed"), { completed: 100, failed: 0 });
await queue.close();
connection.disconnect();
