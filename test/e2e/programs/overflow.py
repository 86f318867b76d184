"""Reads keys through Django's cache by Zipf's distribution, at Quord and at Redis, and writes those that are missed.

Usage: overflow.py QUORD REDIS CACHED OVERFLOWS RATE SEED

Quord's keyspace "cache:" has room for CACHED keys, and holds a few more while it is written. This program keeps Redis's maxmemory at
as many keys as Quord holds. It ends when Quord's cache has been written OVERFLOWS times over.
It prints "half" in the middle, and at the end the results as JSON.
"""
import collections
import itertools
import json
import random
import sys
import time

import django.conf
import django_redis

quord_address, redis_address = sys.argv[1:3]
cached, overflows, rate, seed = map(int, sys.argv[3:])
django.conf.settings.configure(CACHES={
    name: {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": "redis://" + address, "KEY_PREFIX": "cache", "TIMEOUT": 3600}
    for name, address in {"default": quord_address, "redis": redis_address}.items()
})
from django.core.cache import caches

BATCH = 10
VALUE = "v" * 2000
names = ["page:%06d" % i for i in range(10 * cached)]
weights = list(itertools.accumulate((i + 1) ** -0.99 for i in range(len(names))))
chance = random.Random(seed)
quord, redis = django_redis.get_redis_connection("default"), django_redis.get_redis_connection("redis")

caches["default"].set(names[0], VALUE)
each = quord.memory_usage(caches["default"].make_key(names[0]))
quord.execute_command("QUORD.KEYSPACE", "SET", "PREFIX", "cache:", "MAXMEMORY", each * cached, "MAXMEMORY-POLICY", "allkeys-lru")


def use():
    """Returns what Quord lists for the cache."""
    def fields(pairs):
        return dict(zip((name.decode() for name in pairs[::2]), pairs[1::2]))
    keyspaces = map(fields, fields(quord.execute_command("QUORD.KEYSPACE", "LIST"))["keyspaces"])
    return next(fields(k["limit"]) for k in keyspaces if k["prefix"] == b"cache:")


def read(cache, wanted):
    """Returns the number of misses. A write may fail while a node is being killed, and is repeated."""
    missed = [name for name in wanted if cache.get(name) is None]
    for name in missed:
        for attempt in itertools.count():
            try:
                cache.set(name, VALUE)
                break
            except Exception as e:
                if attempt == 3 or "OOM" in str(e):
                    raise
    return len(missed)


exact = collections.OrderedDict()


def read_exactly(wanted):
    """Is like read, for a true LRU."""
    missed = [name for name in wanted if name not in exact]
    for name in wanted:
        exact[name] = True
        exact.move_to_end(name)
    while len(exact) > cached:
        exact.popitem(last=False)
    return len(missed)


sums, written, most, redis_limit, due = collections.Counter(), 0, 0, 0, time.monotonic()
for batches in itertools.count():
    wanted = list(dict.fromkeys(chance.choices(names, cum_weights=weights, k=BATCH)))
    misses = {"Quord": read(caches["default"], wanted), "Redis": read(caches["redis"], wanted), "Exact": read_exactly(wanted)}
    before, written = written, written + misses["Quord"]
    warm = written > 3 * cached
    if warm:
        sums.update(misses, Reads=len(wanted))
    if batches % 10 == 0:
        keys, listed = redis.dbsize(), use()
        if redis_limit or keys >= cached:  # Redis also counts its buffers
            redis_limit = (redis_limit or redis.info("memory")["used_memory"]) + (listed["keys"] - keys) * each // 4
            redis.config_set("maxmemory", redis_limit)
        most = max(most, listed["keys"])
        if warm:
            sums.update(QuordKeys=listed["keys"], RedisKeys=keys, Sizes=1)
    if before < overflows * cached // 2 <= written:
        print("half", flush=True)
    if written >= overflows * cached:
        break
    due = max(due + BATCH / rate, time.monotonic() - 0.1)
    time.sleep(max(due - time.monotonic(), 0))

result = {name: 100 * sums[name] / sums["Reads"] for name in ("Quord", "Redis", "Exact")}
result.update({name: sums[name] / sums["Sizes"] for name in ("QuordKeys", "RedisKeys")}, MostKeys=most)
print(json.dumps(result))
