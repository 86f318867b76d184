// Reads the index "shop" of TestRepliesOfSearch with node-redis, in both versions of the protocol.
//
// Usage: search_replies.js HOST:PORT
import assert from "node:assert/strict";
import { createClient } from "redis";

const same = (got, wanted) => assert.deepEqual(JSON.parse(JSON.stringify(got)), wanted); // some objects have no prototype

for (const RESP of [2, 3]) {
  const client = await createClient({ url: `redis://${process.argv[2]}`, RESP }).connect();
  const { ft } = client;

  const tea = { id: "shop:tea", value: { title: "green tea", kind: "drink", price: "3" } };
  same(await ft.search("shop", "tea"), { total: 1, documents: [tea], warnings: [] });
  same(await ft.searchNoContent("shop", "green", { SORTBY: "price" }), { total: 2, documents: ["shop:tea", "shop:cup"], warnings: [] });
  same((await ft.search("shop", "cup", { RETURN: ["price"] })).documents, [{ id: "shop:cup", value: { price: "11" } }]);
  const [best, other] = (await ft.search("shop", "green", { WITHSCORES: true })).documents;
  same(best.value, tea.value);
  assert.ok(best.score > other.score && other.score > 0, `the scores are ${best.score} and ${other.score}`);

  const sums = [{ type: "GROUPBY", properties: "@kind", REDUCE: { type: "SUM", property: "@price", AS: "sum" } }, { type: "SORTBY", BY: "@kind" }];
  same(await ft.aggregate("shop", "*", { STEPS: sums }), { total: 2, results: [{ kind: "dish", sum: "11" }, { kind: "drink", sum: "7.5" }], warnings: [] });
  const prices = { LOAD: "@price", STEPS: [{ type: "SORTBY", BY: "@price" }], COUNT: 2 };
  const first = await ft.aggregateWithCursor("shop", "*", prices);
  same(first.results, [{ price: "3" }, { price: "4.5" }]);
  const last = await ft.cursorRead("shop", first.cursor);
  same([last.results, last.cursor], [[{ price: "11" }], 0]);
  assert.equal(await ft.cursorDel("shop", (await ft.aggregateWithCursor("shop", "*", prices)).cursor), "OK");

  const info = await ft.info("shop");
  same([info.index_name, info.num_docs, info.percent_indexed, info.index_definition.prefixes], ["shop", 3, 1, ["shop:"]]);
  const attributes = info.attributes.map((a) => [a.attribute, a.type, a.flags.includes("SORTABLE")]);
  same(attributes, [["title", "TEXT", false], ["kind", "TAG", false], ["price", "NUMERIC", true]]);
  same(await ft._list(), ["shop"]);
  assert.ok((await client.moduleList()).some((module) => module.name === "search"));
  client.destroy();
}
