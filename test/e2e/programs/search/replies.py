"""Reads the index "shop" of TestRepliesOfSearch with redis-py, in both versions of the protocol.

Usage: replies.py HOST:PORT
"""

import redis
from common import URL, want
from redis.commands.search import reducers
from redis.commands.search.aggregation import AggregateRequest, Cursor
from redis.commands.search.field import NumericField
from redis.commands.search.query import Query

if redis.VERSION >= (6,):
    from redis.commands.search.index_definition import IndexDefinition
else:
    from redis.commands.search.indexDefinition import IndexDefinition

TEA = {"title": "green tea", "kind": "drink", "price": "3"}
SUMS = AggregateRequest("*").group_by("@kind", reducers.sum("@price").alias("sum")).sort_by("@kind")
PRICES = AggregateRequest("*").load("@price").sort_by("@price").cursor(count=2)


def green():
    return Query("green").sort_by("price")


def check_resp2(client):
    shop = client.ft("shop")
    found = shop.search(green())
    want((found.total, vars(found.docs[0])), (2, {"id": "shop:tea", "payload": None} | TEA))
    want([d.id for d in shop.search(green().no_content()).docs], ["shop:tea", "shop:cup"])
    want(vars(shop.search(green().return_field("price", as_field="cost")).docs[1]), {"id": "shop:cup", "payload": None, "cost": "11"})
    best, other = shop.search(Query("green").with_scores()).docs
    want((best.title, best.score > other.score > 0), ("green tea", True))
    want(shop.aggregate(SUMS).rows, [["kind", "dish", "sum", "11"], ["kind", "drink", "sum", "7.5"]])
    first = shop.aggregate(PRICES)
    want(first.rows, [["price", "3"], ["price", "4.5"]])
    last = shop.aggregate(first.cursor)
    want((last.rows, last.cursor.cid), ([["price", "11"]], 0))
    info = shop.info()
    want((info["index_name"], int(info["num_docs"]), info["index_definition"][:4]), ("shop", 3, ["key_type", "HASH", "prefixes", ["shop:"]]))


def check_resp3(client):
    shop = client.ft("shop")
    found = shop.search(green())
    want(set(found), {"attributes", "format", "results", "total_results", "warning"})
    want((found["total_results"], found["results"][0]), (2, {"id": "shop:tea", "extra_attributes": TEA, "values": []}))
    want(shop.search(green().no_content())["results"], [{"id": "shop:tea", "values": []}, {"id": "shop:cup", "values": []}])
    want(shop.search(green().return_field("price", as_field="cost"))["results"][1]["extra_attributes"], {"cost": "11"})
    best, other = shop.search(Query("green").with_scores())["results"]
    want((best["id"], best["score"] > other["score"] > 0), ("shop:tea", True))
    want([row["extra_attributes"] for row in shop.aggregate(SUMS)["results"]], [{"kind": "dish", "sum": "11"}, {"kind": "drink", "sum": "7.5"}])
    first, cursor = shop.aggregate(PRICES)
    want([row["extra_attributes"] for row in first["results"]], [{"price": "3"}, {"price": "4.5"}])
    last, cursor = shop.aggregate(Cursor(cursor))
    want(([row["extra_attributes"] for row in last["results"]], cursor), ([{"price": "11"}], 0))
    info = shop.info()
    want((info["index_name"], info["num_docs"], info["index_definition"]["prefixes"]), ("shop", 3, ["shop:"]))
    want([(a["attribute"], a["type"], "SORTABLE" in a["flags"]) for a in info["attributes"]][::2], [("title", "TEXT", False), ("price", "NUMERIC", True)])


def check_pipeline(client):
    """A pipeline is a transaction, unless the program says otherwise."""
    pipeline = client.ft("piped").pipeline()
    pipeline.create_index([NumericField("n")], definition=IndexDefinition(prefix=["piped:"]))
    pipeline.hset("piped:a", "n", 1)
    pipeline.hset("piped:b", "n", 2)
    pipeline.search(Query("@n:[2 2]").no_content())
    created, _, _, found = pipeline.execute()
    want((created, found if isinstance(found, list) else [found["total_results"], found["results"][0]["id"]]), ("OK", [1, "piped:b"]))
    want(sorted(client.execute_command("FT._LIST")), ["piped", "shop"])
    client.ft("piped").dropindex()
    want(client.delete("piped:a", "piped:b"), 2)


for protocol, check in (2, check_resp2), (3, check_resp3):
    client = redis.from_url(URL, decode_responses=True, protocol=protocol)
    check(client)
    check_pipeline(client)
