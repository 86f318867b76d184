"""Pipelines of redis-py over several tablets. It prints "ok", or fails.

Usage: pipelines.py ADDRESS fill | read PIPELINES | limit NAME PIPELINES | mixed NAME PIPELINES
"""

import sys

import redis

host, port = sys.argv[1].split(":")
client = redis.Redis(host=host, port=int(port))
keys = [f"page:{i}" for i in range(50)]

LIMIT = """
local key = KEYS[1]
local n = redis.call('INCR', key)
if n == 1 then redis.call('EXPIRE', key, ARGV[1]) end
return n
"""

if sys.argv[2] == "fill":
    for key in keys[1:]:
        client.set(key, key)
elif sys.argv[2] == "read":
    for _ in range(int(sys.argv[3])):
        pipeline = client.pipeline()  # a transaction, by default
        for key in keys:
            pipeline.get(key)
        values = pipeline.execute()
        assert values == [None] + [key.encode() for key in keys[1:]], values
elif sys.argv[2] == "mixed":
    for n in range(1, int(sys.argv[4]) + 1):
        pipeline = client.pipeline(transaction=False)
        for i in range(8):
            key = f"{sys.argv[3]}:{i}"
            pipeline.delete(key).sadd(key, n).smembers(key)
        replies = pipeline.execute()
        assert replies == [int(n > 1), 1, {b"%d" % n}] * 8, replies
else:
    sha1 = client.script_load(LIMIT)
    for n in range(1, int(sys.argv[4]) + 1):
        pipeline = client.pipeline(transaction=False)
        for i in range(8):
            pipeline.evalsha(sha1, 1, f"{sys.argv[3]}:{i}", 600)
        counts = pipeline.execute()
        assert counts == [n] * 8, counts
print("ok")
