// Writes at least 100 keys with ioredis' client for Redis Cluster until the time is up, reads them all back, and prints the result as JSON.
//
// Usage: keys.js HOST:PORT SECONDS
import { Cluster } from "ioredis";

const [addr, seconds] = process.argv.slice(2);
const [host, port] = addr.split(":");
const client = new Cluster([{ host, port: Number(port) }]);
client.on("error", () => {}); // the commands report it
const seen = { keys: 0, failures: 0, wrong: [] };
const end = Date.now() + seconds * 1000;
while (Date.now() < end || seen.keys < 100) {
  try {
    await client.set(`ioredis:${seen.keys}`, seen.keys);
    seen.keys++;
  } catch {
    seen.failures++;
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}
for (let i = 0; i < seen.keys; i++) {
  const value = await client.get(`ioredis:${i}`);
  if (value !== String(i)) seen.wrong.push(`${i} is ${value}`);
}
console.log(JSON.stringify(seen));
client.disconnect();
