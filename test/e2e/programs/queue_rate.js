// Adds and completes jobs in many queues of BullMQ with their default names. It prints the number of completed jobs once a second.
// When its input ends, it completes the remaining ones.
//
// Usage: queue_rate.js QUEUES WORKERS-OF-EACH JOBS-UNDER-WAY ADDRESS...
import { Queue, Worker } from "bullmq";
import { Redis } from "ioredis";

const [queues, workers, total] = process.argv.slice(2, 5).map(Number);
const addresses = process.argv.slice(5);
const each = Math.ceil(total / queues);
const concurrency = workers === 1 ? each : 1;

function connection(i) {
  const [host, port] = addresses[i % addresses.length].split(":");
  return new Redis({ host, port: Number(port), maxRetriesPerRequest: null });
}

function fail(error) {
  console.error(error.message);
  process.exit(1);
}

let completed = 0;
let underWay = queues * each;
let ending = false;

async function run(i) {
  const queue = new Queue(`mail${i}`, { connection: connection(i) });
  const add = () => queue.add("welcome", { to: "user@example.com" }).catch(fail);
  queue.on("error", fail);
  for (let n = 1; n <= workers; n++) {
    const worker = new Worker(`mail${i}`, async () => "sent", { connection: connection(i + n), concurrency });
    worker.on("error", fail);
    worker.on("failed", (_, error) => fail(error));
    worker.on("completed", () => {
      completed++;
      if (!ending) {
        add();
      } else if (--underWay === 0) {
        console.log(completed);
        process.exit(0);
      }
    });
    await worker.waitUntilReady();
  }
  await Promise.all(Array.from({ length: each }, add));
}

await Promise.all(Array.from({ length: queues }, (_, i) => run(i)));
setInterval(() => console.log(completed), 1000);
process.stdin.on("end", () => (ending = true)).resume();
