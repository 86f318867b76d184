// Adds and completes jobs of BullMQ with its default names and settings, until the input ends. For each line of input it prints
// "ok" and the number of done jobs, when there are 20 more. Any error, and any job that is not done exactly once, makes it fail.
//
// Usage: story.js [USER:PASSWORD@]ADDRESS
//
// AHEAD in the environment bounds the jobs that are added and not done; the default is 20. A worker needs fewer commands for a job
// if the next one is waiting, so only 1 gives each job the same commands.
import { strict as assert } from "node:assert";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { Queue, Worker } from "bullmq";

const { hostname: host, port, username, password } = new URL("redis://" + process.argv[2]);
const options = { connection: { host, port: Number(port), username, password } };
const ahead = Number(process.env.AHEAD ?? 20);
const runs = []; // by job
let done = 0;
let producing = true;

function fail(error) {
  console.error(error);
  process.exit(1);
}

const queue = new Queue("mail", options).on("error", fail);
const worker = new Worker("mail", async (job) => ++runs[job.data.n], options);
worker.on("error", fail).on("failed", (_, error) => fail(error)).on("completed", () => done++);

async function produce() {
  for (; producing; await sleep(30)) {
    if (runs.length - done < ahead) await queue.add("send", { n: runs.push(0) - 1 });
  }
}

async function awaitDone(count) {
  while (done < count) await sleep(20);
}

const producer = produce().catch(fail);
for await (const _ of createInterface({ input: process.stdin })) {
  await awaitDone(runs.length + 20);
  console.log("ok", done);
}
producing = false;
await producer;
await awaitDone(runs.length);
assert.deepEqual(new Set(runs), new Set([1]), "a job has run twice");
assert.equal(await queue.getCompletedCount(), runs.length);
console.log(runs.length, "jobs");
process.exit(0);
