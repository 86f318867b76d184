// Keeps albums with Redis OM, as JSON and as hashes. After each change, all queries find what a filter of the saved albums finds.
//
// Usage: om.js HOST:PORT
import assert from "node:assert/strict";
import { createClient } from "redis";
import { EntityId, Repository, Schema } from "redis-om";
import { rounds, sentence, url } from "./common.js";

const fields = {
  artist: { type: "string" },
  title: { type: "text" },
  year: { type: "number", sortable: true },
  genres: { type: "string[]" },
  live: { type: "boolean" },
  released: { type: "date" },
  studio: { type: "point" },
};
const oslo = { longitude: 10.75, latitude: 59.91 };
const lima = { longitude: -77.04, latitude: -12.05 };
const day = (n) => new Date(Date.UTC(2020, 0, 1 + n));

const album = (n) => ({
  artist: ["Sigur Rós", "AC/DC", "Earth, Wind & Fire", "The Who"][n % 4],
  title: sentence(n),
  year: 1950 + n,
  genres: [["rock", "hip-hop"], ["jazz"], ["rock", "folk"]][n % 3],
  live: n % 2 === 0,
  released: day(n),
  studio: n % 5 < 2 ? oslo : lima,
});

// queries returns pairs of a search and the filter that it stands for. The album n is among the newest.
const queries = (n) => [
  [(s) => s, () => true],
  [(s) => s.where("artist").equals(album(n).artist), (a) => a.artist === album(n).artist],
  [(s) => s.where("artist").is.not.equalTo("AC/DC").and("live").is.true(), (a) => a.artist !== "AC/DC" && a.live],
  [(s) => s.where("year").is.between(1945 + n, 1950 + n), (a) => a.year >= 1945 + n && a.year <= 1950 + n],
  [(s) => s.where("released").after(day(n)).or("genres").contains("jazz"), (a) => a.released > day(n) || a.genres.includes("jazz")],
  [(s) => s.where("genres").containsOneOf("hip-hop", "folk"), (a) => a.genres.includes("rock")],
  [(s) => s.where("title").matches("fox run"), (a) => a.title.includes("foxes running")],
  [(s) => s.where("title").matches("wha*"), (a) => a.title.includes("whales")],
  [(s) => s.where("title").matches("grean", { fuzzyMatching: true }), (a) => a.title.includes("green")],
  [(s) => s.where("title").does.not.matchExactly("blue owls"), (a) => !a.title.includes("blue owls")],
  [(s) => s.where("studio").inRadius((circle) => circle.origin(10.7, 59.9).radius(20).kilometers), (a) => a.studio.latitude > 0],
];

async function check(repository, saved, n) {
  const byYear = (albums) => albums.toSorted((a, b) => a.year - b.year);
  for (const [search, filter] of queries(n)) {
    const found = await search(repository.search()).return.all();
    assert.deepEqual(byYear(found), byYear(saved.filter(filter)), `${search(repository.search()).query} finds ${found.map((a) => a.year)}`);
  }
  const newest = byYear(saved).reverse();
  assert.equal(await repository.search().return.count(), saved.length);
  assert.deepEqual(await repository.search().sortDescending("year").return.page(2, 5), newest.slice(2, 7));
  assert.equal(await repository.search().return.maxId("year"), newest[0][EntityId]);
  assert.deepEqual(await repository.searchRaw(`@title:no${n}`).return.first(), saved.find((a) => a.title === sentence(n)));
}

const client = await createClient({ url }).connect();
const kinds = ["JSON", "HASH"].map((dataStructure) => {
  const name = `album-${dataStructure}`;
  return { name, dataStructure, repository: new Repository(new Schema(name, fields, { dataStructure }), client), saved: [] };
});
for (const { repository } of kinds) {
  await repository.createIndex();
  await repository.createIndex();
}

for await (const round of rounds()) {
  for (const { repository, saved } of kinds) {
    const first = 12 * round;
    saved.push(...(await Promise.all(Array.from({ length: 12 }, (_, i) => repository.save(album(first + i))))));
    saved[5] = await repository.save({ ...saved[5], live: !saved[5].live, genres: ["jazz"] });
    await repository.remove(saved.splice(0, saved.length - 20).map((a) => a[EntityId]));
    await check(repository, saved, first + 7);
  }
}

// Another schema replaces the index, which then has the albums that were saved before.
for (const { name, dataStructure, saved } of kinds) {
  const changed = new Repository(new Schema(name, { ...fields, label: { type: "string" } }, { dataStructure }), client);
  await changed.createIndex();
  assert.equal(await changed.search().where("label").is.not.equalTo("Motown").return.count(), saved.length);
  await changed.dropIndex();
  await changed.dropIndex();
  await assert.rejects(changed.search().return.count(), /no such index/i);
  assert.deepEqual(await changed.fetch(saved[0][EntityId]), saved[0]);
}
await client.quit();
