// Measures one side of BullMQ while 50 jobs are under way: "add" adds jobs without a worker, and "work" completes them until the time
// is over or the backlog is empty. It prints the number of jobs, and the number in a second.
//
// Usage: job_backlog.js add|work MILLISECONDS ADDRESS
import { Queue, Worker } from "bullmq";
import { Redis } from "ioredis";

const underWay = 50;
const [side, milliseconds, address] = process.argv.slice(2);
const [host, port] = address.split(":");
const connection = () => new Redis({ host, port: Number(port), maxRetriesPerRequest: null });

function fail(error) {
  console.error(error.message);
  process.exit(1);
}

const warmUp = 2 * underWay; // the first jobs load the scripts, and do not count
let done = 0;
let begun;

// count counts a job, and ends the program after the time or with the last job.
function count(jobs) {
  if (++done <= warmUp) {
    begun = performance.now();
    return;
  }
  const took = performance.now() - begun;
  if (took >= Number(milliseconds) || done === jobs) {
    console.log(done - warmUp, (1000 * (done - warmUp)) / took);
    process.exit(0);
  }
}

const queue = new Queue("mail", { connection: connection() });
if (side === "add") {
  const add = () => queue.add("welcome", { to: "user@example.com" }).then(added, fail);
  const added = () => {
    count(Infinity);
    add();
  };
  for (let i = 0; i < underWay; i++) add();
} else {
  const backlog = await queue.getWaitingCount();
  if (backlog <= warmUp) fail(new Error(`a backlog of ${backlog} jobs is too short`));
  const worker = new Worker("mail", async () => "sent", { connection: connection(), concurrency: underWay });
  worker.on("error", fail);
  worker.on("failed", (_, error) => fail(error));
  worker.on("completed", () => count(backlog));
}
