// Adds jobs to a queue of BullMQ until its input ends, with a worker at each node. Every other job is delayed until then, so its keys are
// colder than any of a cache. It prints the number of jobs if each has its result at the end.
//
// Usage: steady_jobs.js ADDRESS...
import { strict as assert } from "node:assert";
import { setTimeout as sleep } from "node:timers/promises";
import { Queue, Worker } from "bullmq";
import { Redis } from "ioredis";

const addresses = process.argv.slice(2);

function connection(address) {
  const [host, port] = address.split(":");
  const client = new Redis({ host, port: Number(port), retryStrategy: () => 100, maxRetriesPerRequest: null });
  client.on("error", () => {}); // while the node is down
  return client;
}

const queue = new Queue("mail", { connection: connection(addresses[0]) });
const lock = { lockDuration: 5000, stalledInterval: 1000, maxStalledCount: 10 };
for (const address of addresses) {
  new Worker("mail", async (job) => job.data.n * 2, { connection: connection(address), ...lock }).on("error", (e) => assert.doesNotMatch(e.message, /OOM/));
}

let adding = true;
process.stdin.on("end", () => (adding = false)).resume();
let count = 0;
for (; adding; await sleep(100)) {
  const options = { jobId: `job${count}`, delay: (count % 2) * 86_400_000 };
  await queue.add("mail", { n: count, text: "t".repeat(1000) }, options).then(
    () => count++,
    (e) => assert.doesNotMatch(e.message, /OOM/), // the same job is added again
  );
}

while ((await queue.getDelayedCount()) > 0) await queue.promoteJobs();
for (const end = Date.now() + 120_000; (await queue.getCompletedCount()) < count; await sleep(100)) {
  assert.ok(Date.now() < end, `of ${count} jobs there are ${JSON.stringify(await queue.getJobCounts())}`);
}
for (let n = 0; n < count; n++) {
  assert.equal((await queue.getJob(`job${n}`))?.returnvalue, n * 2, `job ${n} is lost`);
}
console.log(count);
process.exit(0);
