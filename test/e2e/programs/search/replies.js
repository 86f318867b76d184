// Reads the index "shop" of TestRepliesOfSearch with node-redis 4, which Redis OM and LangChain bring. It has only RESP2.
//
// Usage: replies.js HOST:PORT
import assert from "node:assert/strict";
import { createClient } from "redis";
import { url } from "./common.js";

const client = await createClient({ url }).connect();
const { ft } = client;
const same = (got, wanted) => assert.deepEqual(JSON.parse(JSON.stringify(got)), wanted); // its objects have no prototype

same(await ft.search("shop", "tea"), { total: 1, documents: [{ id: "shop:tea", value: { title: "green tea", kind: "drink", price: "3" } }] });
same(await ft.searchNoContent("shop", "green", { SORTBY: "price" }), { total: 2, documents: ["shop:tea", "shop:cup"] });
same((await ft.search("shop", "cup", { RETURN: ["price"] })).documents, [{ id: "shop:cup", value: { price: "11" } }]);
same((await ft.search("shop", "cup", { RETURN: [] })).documents, [{ id: "shop:cup", value: {} }]);

const sums = [{ type: "GROUPBY", properties: "@kind", REDUCE: { type: "SUM", property: "@price", AS: "sum" } }, { type: "SORTBY", BY: "@kind" }];
same(await ft.aggregate("shop", "*", { STEPS: sums }), { total: 2, results: [{ kind: "dish", sum: "11" }, { kind: "drink", sum: "7.5" }] });
const first = await ft.aggregateWithCursor("shop", "*", { LOAD: "@price", STEPS: [{ type: "SORTBY", BY: "@price" }], COUNT: 2 });
same(first.results, [{ price: "3" }, { price: "4.5" }]);
const last = await ft.cursorRead("shop", first.cursor);
same([last.results, last.cursor], [[{ price: "11" }], 0]);

// This version reads FT.INFO by position.
const info = await ft.info("shop");
same([info.indexName, Number(info.numDocs), info.indexDefinition.prefixes], ["shop", 3, ["shop:"]]);
same(info.attributes.map((a) => [a.attribute, a.type]), [["title", "TEXT"], ["kind", "TAG"], ["price", "NUMERIC"]]);
same([info.hashIndexingFailures, info.indexing, info.percentIndexed].map(Number), [0, 0, 1]);
same(await ft._list(), ["shop"]);
await client.quit();
