"""Uses JSON documents with redis-py.

Usage: documents.py HOST:PORT ...
"""

import sys

import redis

host, port = sys.argv[1].split(":")
documents = redis.Redis(host, int(port)).json()


def want(got, wanted):
    assert got == wanted, f"{got!r}, want {wanted!r}"


want(documents.set("python", ".", {"name": "Åda", "scores": [1, 2.5], "on": True}), True)
want(documents.get("python", "$.name"), ["Åda"])
want(documents.numincrby("python", ".scores[0]", 2), 3)
want(documents.toggle("python", ".on"), False)
want(documents.arrpop("python", ".scores"), 2.5)
want(documents.objkeys("python"), ["name", "scores", "on"])
want(documents.mget(["python", "python:none"], ".scores"), [[3], None])
want(documents.delete("python"), 1)
