"""Counts with redis-py and its default settings, and prints "ok" with the time at which each successful command began.

Usage: failover.py HOST:PORT...
One address is that of a server; several are those of Sentinels. With CA_FILE, all connections use TLS.
"""

import os
import sys
import time

import redis

nodes = [(host, int(port)) for host, port in (a.split(":") for a in sys.argv[1:])]
password = os.environ.get("PASSWORD")
tls = {"ssl": True, "ssl_ca_certs": os.environ["CA_FILE"]} if "CA_FILE" in os.environ else {}
if len(nodes) == 1:
    client = redis.Redis(*nodes[0], password=password, **tls)
else:
    client = redis.Sentinel(nodes, sentinel_kwargs=tls).master_for("mymaster", password=password, **tls)

while True:
    begun = int(time.time() * 1000)
    try:
        client.incr("redis-py")
        print("ok", begun, flush=True)
    except redis.RedisError as e:
        print("error", repr(e), flush=True)
    time.sleep(0.05)
