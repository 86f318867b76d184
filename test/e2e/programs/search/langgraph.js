// Runs a graph of LangGraph with its checkpointer, and keeps memories in its store. Both create their indexes again and again.
//
// Usage: langgraph.js HOST:PORT
import assert from "node:assert/strict";
import { Annotation, END, START, StateGraph } from "@langchain/langgraph";
import { RedisSaver } from "@langchain/langgraph-checkpoint-redis";
import { RedisStore } from "@langchain/langgraph-checkpoint-redis/store";
import { dimensions, distance, embeddings, rounds, sentence, url } from "./common.js";

const checkpointer = await RedisSaver.fromUrl(url);
const store = await RedisStore.fromConnString(url, { index: { dims: dimensions, embed: embeddings } });
await store.setup();

const State = Annotation.Root({ lines: Annotation({ reducer: (a, b) => a.concat(b), default: () => [] }) });
const graph = new StateGraph(State)
  .addNode("answer", ({ lines }) => ({ lines: [lines.at(-1).toUpperCase()] }))
  .addEdge(START, "answer")
  .addEdge("answer", END)
  .compile({ checkpointer });

// steps returns the steps of a thread's checkpoints. Those of one millisecond have no order.
async function steps(config, options) {
  const found = [];
  for await (const state of graph.getStateHistory(config, options)) found.push(state.metadata.step);
  return found.sort((a, b) => a - b);
}

async function converse(round) {
  const config = { configurable: { thread_id: `thread-${round}` } };
  await graph.invoke({ lines: ["hello"] }, config);
  assert.deepEqual(await steps(config), [-1, 0, 1]);
  assert.deepEqual(await graph.invoke({ lines: ["bye"] }, config), { lines: ["hello", "HELLO", "bye", "BYE"] });
  assert.deepEqual(await steps(config, { filter: { source: "input" } }), [-1, 2]);
  assert.deepEqual(await steps(config, { filter: { step: 4 } }), [4]);
  await checkpointer.deleteThread(config.configurable.thread_id);
  assert.deepEqual(await steps(config), []);
}

const users = ["ada", "bob"];
const memories = new Map(); // of each user, by key

// The store finds a key by a search. If it missed one, put would leave two items with that key.
async function remember(round) {
  for (let n = 3 * round; n < 3 * round + 3; n++) {
    const key = `note-${n % 7}`;
    memories.set(key, { text: sentence(n), n });
    for (const user of users) {
      await store.put([user, "notes"], key, memories.get(key));
      assert.deepEqual((await store.get([user, "notes"], key)).value, memories.get(key));
    }
  }
  const [oldest] = memories.keys();
  memories.delete(oldest);
  for (const user of users) await store.delete([user, "notes"], oldest);
  assert.equal(await store.get(["ada", "notes"], oldest), null);

  const newestFirst = [...memories.values()].sort((a, b) => b.n - a.n);
  assert.deepEqual(new Map((await store.search(["ada"])).map((item) => [item.key, item.value])), memories);
  assert.deepEqual((await store.search(["bob"], { filter: { n: { $gte: newestFirst[0].n } } })).map((item) => item.value), [newestFirst[0]]);
  const query = "blue whales singing";
  const nearest = newestFirst.toSorted((a, b) => distance(query, a.text) - distance(query, b.text)).slice(0, 2);
  const found = await store.search(["bob"], { query, limit: 2 });
  assert.deepEqual(found.map((item) => [item.namespace[0], item.value]), nearest.map((value) => ["bob", value]));
  assert.ok(Math.abs(found[0].score - (1 - distance(query, nearest[0].text) / 2)) < 1e-4, `the score is ${found[0].score}`);
  assert.deepEqual(await store.listNamespaces(), users.map((user) => [user, "notes"]));
  const { totalDocuments, vectorDocuments } = await store.getStatistics();
  assert.deepEqual([totalDocuments, vectorDocuments], [2 * memories.size, 2 * memories.size]);
}

for await (const round of rounds()) {
  await converse(round);
  await remember(round);
}
await checkpointer.end();
await store.close();
