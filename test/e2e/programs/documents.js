// Uses JSON documents with node-redis, in both versions of the protocol.
//
// Usage: documents.js HOST:PORT ...
import assert from "node:assert/strict";
import { createClient } from "redis";

for (const RESP of [2, 3]) {
  const client = await createClient({ url: `redis://${process.argv[2]}`, RESP }).connect();
  const { json } = client;
  const [key, other] = [`node:${RESP}:order`, `node:${RESP}:stock`];
  const order = { id: 7, paid: false, note: "für \"Ada\"\n", items: [{ name: "tea", price: 2.5 }, { name: "cup", price: 11 }] };

  assert.ok((await client.moduleList()).some((module) => module.name === "ReJSON"));
  assert.equal(await json.set(key, "$", order), "OK");
  assert.equal(await json.set(key, "$", 1, { condition: "NX" }), null);
  assert.equal(JSON.stringify(await json.get(key)), JSON.stringify(order));
  assert.deepEqual(await json.get(key, { path: ["$.id", "$.items[?(@.price<10)].name"] }), { "$.id": [7], "$.items[?(@.price<10)].name": ["tea"] });
  assert.deepEqual(await json.type(key, { path: "$.items" }), ["array"]);
  assert.equal(await json.type(key), "object");
  assert.deepEqual(await json.numIncrBy(key, "$..price", 1), [3.5, 12]);
  assert.deepEqual(await json.numMultBy(key, "$.id", 2), [14]);
  assert.deepEqual(await json.toggle(key, "$.paid"), [1]);
  assert.deepEqual(await json.strAppend(key, "!", { path: "$.note" }), [12]);
  assert.equal(await json.strLen(key, { path: ".note" }), 12);
  assert.deepEqual(await json.arrAppend(key, "$.items", "gift", null), [4]);
  assert.deepEqual(await json.arrInsert(key, "$.items", 0, 0), [5]);
  assert.deepEqual(await json.arrIndex(key, "$.items", "gift"), [3]);
  assert.deepEqual(await json.arrPop(key, { path: "$.items", index: 1 }), [{ name: "tea", price: 3.5 }]);
  assert.deepEqual(await json.arrTrim(key, "$.items", 1, 1), [1]);
  assert.deepEqual(await json.arrLen(key, { path: "$.*" }), [null, null, null, 1]);
  assert.equal(await json.merge(key, "$", { note: null, to: { city: "Oslo" } }), "OK");
  assert.deepEqual(await json.objKeys(key), ["id", "paid", "items", "to"]);
  assert.equal(await json.objLen(key), 4);
  assert.equal(await json.mSet([{ key, path: "$.id", value: 1 }, { key: other, path: "$", value: { id: 2 } }]), "OK");
  assert.deepEqual(await json.mGet([key, other, "node:none"], "$.id"), [[1], [2], null]);
  assert.deepEqual(await client.multi().json.clear(key, { path: "$.to" }).json.del(other).exec(), [1, 1]);
  assert.equal(await json.debugMemory(key, { path: ".to" }), 2);
  assert.equal(await json.forget(key), 1);
  assert.equal(await json.get(key), null);
  client.destroy();
}
