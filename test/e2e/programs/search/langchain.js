// Uses both vector stores of LangChain. The first numbers new keys by the count of FT.INFO, so a stale count would overwrite documents.
//
// Usage: langchain.js HOST:PORT
import assert from "node:assert/strict";
import { Document } from "@langchain/core/documents";
import { FluentRedisVectorStore, Geo, Num, RedisVectorStore, Tag, Text } from "@langchain/redis";
import { createClient, SchemaFieldTypes } from "redis";
import { distance, embeddings, rounds, sentence, url } from "./common.js";

const redisClient = await createClient({ url }).connect();
const store = new RedisVectorStore(embeddings, {
  redisClient,
  indexName: "passages",
  customSchema: { shelf: { type: SchemaFieldTypes.TAG }, page: { type: SchemaFieldTypes.NUMERIC, SORTABLE: true } },
});
const fluent = new FluentRedisVectorStore(embeddings, {
  redisClient,
  indexName: "fluent",
  customSchema: [{ name: "shelf", type: "tag" }, { name: "page", type: "numeric" }, { name: "note", type: "text" }, { name: "place", type: "geo" }],
});

function passage(n) {
  const [note, place] = n % 4 === 0 ? ["borrowed from a friend once", "10.75,59.91"] : ["bought in a shop", "-77.04,-12.05"];
  return new Document({ pageContent: sentence(n), metadata: { shelf: [["poetry"], ["sci-fi"], ["travel"]][n % 3], page: n, note, place } });
}

const added = [];
const k = 4;

// check compares what a search has found with the passages whose metadata pass a filter. HNSW may miss a near one, but not an equal one.
function check(found, query, filter) {
  const passing = added.filter((d) => filter(d.metadata)).map((d) => d.pageContent);
  const texts = found.map(([document]) => document.pageContent);
  assert.equal(new Set(texts).size, Math.min(k, passing.length), `${filter} finds ${texts}`);
  assert.equal(texts[0] === query, passing.includes(query), `${filter} finds ${texts} for ${query}`);
  for (const [i, [{ pageContent, metadata }, score]] of found.entries()) {
    assert.ok(passing.includes(pageContent) && pageContent === sentence(metadata.page), `${filter} finds ${pageContent}`);
    assert.ok(Math.abs(score - distance(query, pageContent)) < 1e-4, `${pageContent} has the distance ${score} from ${query}`);
    assert.ok(i === 0 || found[i - 1][1] <= score, `${texts} are not in the order of their distances`);
  }
}

for await (const round of rounds()) {
  for (let i = 0; i < 3; i++) {
    const documents = [passage(added.length), passage(added.length + 1)];
    await store.addDocuments(documents);
    await fluent.addDocuments(documents);
    added.push(...documents);
  }
  const query = added.at(-1 - (round % 3)).pageContent;
  const [vector, min] = [await embeddings.embedQuery(query), added.length - 5];
  assert.deepEqual(await store.similaritySearch(query, 1), [added.at(-1 - (round % 3))]);
  check(await store.similaritySearchWithScore(query, k), query, () => true);
  check(await store.similaritySearchWithScore(query, k, ["friend", "nobody"]), query, (m) => m.note.includes("friend"));
  for (const [filter, meaning] of [
    [{ shelf: "sci-fi" }, (m) => m.shelf[0] === "sci-fi"],
    [{ shelf: ["poetry", "travel"], page: { min } }, (m) => m.shelf[0] !== "sci-fi" && m.page >= min],
  ]) {
    check(await store.similaritySearchVectorWithScoreAndMetadata(vector, k, filter), query, meaning);
  }
  for (const [filter, meaning] of [
    [Tag("shelf").ne("sci-fi").and(Num("page").gt(min)), (m) => m.shelf[0] !== "sci-fi" && m.page > min],
    [Text("note").match("borrow").or(Num("page").eq(1)), (m) => m.page % 4 === 0 || m.page === 1],
    [Geo("place").within(10.7, 59.9, 20, "km"), (m) => m.page % 4 === 0],
  ]) {
    check(await fluent.similaritySearchWithScore(query, k, filter), query, meaning);
  }
}

const stored = await Promise.all(added.map((_, n) => redisClient.hGet(`doc:passages:${n}`, "content")));
assert.deepEqual(stored, added.map((d) => d.pageContent), "a passage was overwritten");

await store.delete({ ids: ["0", "1"] });
check(await store.similaritySearchWithScore(sentence(0), k), sentence(0), (m) => m.page > 1);
for (const each of [store, fluent]) {
  await each.delete({ deleteAll: true });
  assert.deepEqual(await redisClient.keys(`${each.keyPrefix}*`), []);
}
assert.equal(await store.checkIndexExists(), false);
await redisClient.quit();
