"""Uses the indexes of RedisVL, on hashes and on JSON, and its extensions. All queries find what a filter of the loaded items finds.

Usage: vl.py HOST:PORT
"""

from collections import Counter

from common import DIMENSIONS, URL, distance, embed, rounds, sentence, want, want_near
from redis.commands.search import reducers
from redis.commands.search.aggregation import AggregateRequest
from redisvl.extensions.cache.llm import SemanticCache
from redisvl.extensions.message_history import MessageHistory
from redisvl.extensions.router import Route, SemanticRouter
from redisvl.index import SearchIndex
from redisvl.query import AggregateHybridQuery, CountQuery, FilterQuery, HybridQuery, TextQuery, VectorQuery, VectorRangeQuery
from redisvl.query.filter import Geo, GeoRadius, Num, Tag, Text
from redisvl.redis.utils import array_to_buffer, convert_bytes, make_dict
from redisvl.utils.vectorize import CustomVectorizer

vectorizer = CustomVectorizer(embed)


def create(storage, algorithm):
    fields = [
        {"name": "shelf", "type": "tag"},
        {"name": "title", "type": "text", "attrs": {"weight": 2.0}},
        {"name": "n", "type": "numeric", "attrs": {"sortable": True}},
        {"name": "place", "type": "geo"},
        {"name": "note", "type": "tag", "attrs": {"index_missing": True}},
        {"name": "embedding", "type": "vector", "attrs": {"algorithm": algorithm, "dims": DIMENSIONS, "distance_metric": "cosine"}},
    ]
    name = f"items-{storage}"
    index = SearchIndex.from_dict({"index": {"name": name, "prefix": name, "storage_type": storage}, "fields": fields}, redis_url=URL)
    want(index.exists(), False)
    index.create()
    index.create()
    index.create(overwrite=True)
    existing = SearchIndex.from_existing(name, redis_url=URL)
    want(existing.schema.to_dict(), index.schema.to_dict())
    return existing


def item(n):
    shelf, place = ["poetry", "sci-fi", "travel guides"][n % 3], "10.75,59.91" if n % 4 == 0 else "-77.04,-12.05"
    return {"n": n, "shelf": shelf, "title": sentence(n), "place": place, "embedding": embed(sentence(n))} | ({"note": "new"} if n % 2 else {})


def as_hash(item):
    return item | {"embedding": array_to_buffer(item["embedding"], "float32")}


def numbers(results):
    return [int(r["n"]) for r in results]


def check_filters(index, items, n):
    for expression, meaning in [
        (Tag("shelf") == ["sci-fi", "travel guides"], lambda i: i["shelf"] != "poetry"),
        ((Tag("shelf") != "poetry") & (Num("n") > n - 4), lambda i: i["shelf"] != "poetry" and i["n"] > n - 4),
        ((Text("title") == "blue owls") | Num("n").between(n, n + 1), lambda i: "blue owls" in i["title"] or n <= i["n"] <= n + 1),
        (Text("title") % "wha*", lambda i: "whales" in i["title"]),
        (Geo("place") == GeoRadius(10.7, 59.9, 20, "km"), lambda i: i["n"] % 4 == 0),
        (Tag("note").is_missing(), lambda i: "note" not in i),
    ]:
        wanted = list(filter(meaning, items))
        want(numbers(index.query(FilterQuery(expression, ["n"], num_results=100, sort_by="n"))), numbers(wanted), expression)
        want(index.query(CountQuery(expression)), len(wanted), expression)
    pages = index.paginate(FilterQuery(return_fields=["n"], sort_by=("n", "DESC")), page_size=8)
    want([n for page in pages for n in numbers(page)], numbers(items[::-1]))


def check_vectors(index, items, n):
    vector = embed(sentence(n))
    distances = {i["n"]: distance(vector, i["embedding"]) for i in items}
    nearest = sorted(distances, key=distances.get)
    radius = (distances[nearest[5]] + distances[nearest[6]]) / 2
    poetry = Tag("shelf") == "poetry"
    queries, wanted = zip(
        (VectorQuery(vector, "embedding", ["n"], num_results=4), nearest[:4]),
        (VectorQuery(vector, "embedding", ["n"], poetry, num_results=4), [n for n in nearest if n % 3 == 0][:4]),
        (VectorRangeQuery(vector, "embedding", ["n"], distance_threshold=radius), nearest[:6]),
        (VectorRangeQuery(vector, "embedding", ["n"], poetry, distance_threshold=radius), [n for n in nearest[:6] if n % 3 == 0]),
    )
    for query, found, some in zip(queries, index.batch_query(queries), wanted):
        want(numbers(found), some, query)
        want_near([r["vector_distance"] for r in found], [distances[n] for n in some], query)


def check_text(index, items, n):
    # With a list of stop words, the library downloads none.
    text = f"the fox no{n}"
    found = index.query(TextQuery(text, "title", return_fields=["n"], stopwords=["the"], text_weights={f"no{n}": 3.0}))
    want(numbers(found)[0], n)
    want(set(numbers(found)), {n} | {i["n"] for i in items if "foxes" in i["title"]})
    want([r["score"] for r in found], sorted((r["score"] for r in found if r["score"] > 0), reverse=True))
    found = index.query(TextQuery("green", {"title": 2.0}, filter_expression=Num("n") >= n, return_fields=["n"], stopwords=None))
    want(sorted(numbers(found)), [i["n"] for i in items if "green" in i["title"] and i["n"] >= n])
    found = index.query(AggregateHybridQuery(text, "title", embed(sentence(n)), "embedding", num_results=3, return_fields=["n"], stopwords=None))
    want((len(found), numbers(found)[0]), (3, n))


def check_hybrid(index, items, n):
    vector = embed(sentence(n))
    near = {i["n"]: 1 - distance(vector, i["embedding"]) / 2 for i in items}
    names = {"yield_text_score_as": "words", "yield_vsim_score_as": "near", "yield_combined_score_as": "both"}

    def ask(**options):
        return index.query(HybridQuery(f"no{n}", "title", vector, "embedding", num_results=3, return_fields=["n"], stopwords=None, **options))

    want(numbers(ask())[0], n)
    found = ask(combination_method="LINEAR", linear_alpha=0.25, vector_search_method="KNN", text_scorer="BM25", **names)
    want(numbers(found), sorted(near, key=near.get, reverse=True)[:3])
    want_near([r["both"] for r in found], [0.25 * float(r.get("words", 0)) + 0.75 * near[int(r["n"])] for r in found])
    found = ask(combination_method="RRF", vector_search_method="RANGE", range_radius=0.01, filter_expression=Num("n") == n, **names)
    want_near([r["both"] for r in found], [2 / 61])


def check_aggregation(index, items):
    result = index.aggregate(AggregateRequest("*").group_by("@shelf", reducers.count().alias("items")))
    rows = [make_dict(row) for row in convert_bytes(result.rows)]
    want({row["shelf"]: int(row["items"]) for row in rows}, Counter(i["shelf"] for i in items))
    result = index.aggregate(AggregateRequest("*").load("@n").cursor(count=5))
    rows = result.rows
    want(len(rows), 5)
    while result.cursor.cid:
        result = index.aggregate(result.cursor)
        rows += result.rows
    want(sorted(numbers(make_dict(row) for row in convert_bytes(rows))), numbers(items))


def new_cache():
    return SemanticCache("answers", vectorizer=vectorizer, redis_url=URL, ttl=3600, filterable_fields=[{"name": "user", "type": "tag"}])


def check_cache(cache, n):
    prompt, user = sentence(n), Tag("user") == "ada"
    want(cache.check(prompt, distance_threshold=0.01), [])
    key = cache.store(prompt, f"answer {n}", metadata={"n": n}, filters={"user": "ada"})
    want([(hit["response"], hit["metadata"]) for hit in cache.check(prompt, filter_expression=user)], [(f"answer {n}", {"n": n})])
    want(cache.check(prompt, filter_expression=Tag("user") == "bob"), [])
    cache.drop(keys=[key])
    want(cache.check(prompt), [])


def check_router_and_history():
    routes = [Route(name=name, references=[f"{name} running", f"{name} singing"], distance_threshold=0.45) for name in ("foxes", "whales")]
    for _ in range(2):
        router = SemanticRouter("animals", routes, vectorizer, redis_url=URL)
        want([router(text).name for text in ("whales whales singing", "foxes", "taxes")], ["whales", "foxes", None])
    router.delete()
    history = MessageHistory("chat", redis_url=URL)
    for n in range(3):
        history.add_message({"role": "user", "content": sentence(n)})
    want(history.get_recent(top_k=2, as_text=True), [sentence(1), sentence(2)])
    history.delete()


create("hash", "hnsw").delete()  # only the results of "flat" are exact
indexes = [(create("hash", "flat"), as_hash), (create("json", "flat"), None)]
new_cache()
cache = new_cache()  # compares the schema of the existing index with its own

items = []
for round in rounds():
    new = [item(12 * round + i) for i in range(12)]
    gone, items = (items + new)[:-20], (items + new)[-20:]
    n = new[7]["n"]
    for index, preprocess in indexes:
        index.load(new, keys=[index.key(str(i["n"])) for i in new], preprocess=preprocess)
        want(index.drop_documents([str(i["n"]) for i in gone]), len(gone))
        want(index.info()["num_docs"], len(items))
        check_filters(index, items, n)
        check_vectors(index, items, n)
        check_text(index, items, n)
        check_hybrid(index, items, n)
        check_aggregation(index, items)
    check_cache(cache, round)

check_router_and_history()
cache.delete()
want(indexes[0][0].clear(), len(items))
for index, _ in indexes:
    index.delete()
    want((index.exists(), index.client.keys(f"{index.prefix}*")), (False, []))
