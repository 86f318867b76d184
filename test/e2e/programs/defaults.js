// Uses ioredis with its default settings, and prints what it gets. defaults.py describes the arguments.
import Redis from "ioredis";

const [addr, job, ...args] = process.argv.slice(2);
const [host, port] = addr.split(":");
const client = new Redis({ host, port: Number(port) });
client.on("error", () => {}); // the commands report it

if (job === "pipeline") {
  const commands = args.map((command) => command.toLowerCase().split(" "));
  const replies = await client.pipeline(commands).exec();
  console.log(replies.map(([error, reply]) => (error ? error.message.split(" ")[0] : reply)).join(" "));
} else if (job === "gets") {
  const replies = await client.pipeline(Array(Number(args[0])).fill(["get", args[1]])).exec();
  console.log(replies.reduce((sum, [, value]) => sum + value.length, 0));
} else {
  console.log((await client.blpop(args[0], 0))[1]);
}
client.disconnect();
