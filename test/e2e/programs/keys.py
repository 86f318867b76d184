"""Writes at least 100 keys with redis-py's client for Redis Cluster until the time is up, reads them all back, and prints the result as JSON.

Usage: keys.py HOST:PORT SECONDS
"""
import json
import sys
import time

from redis.cluster import RedisCluster
from redis.exceptions import RedisClusterException, RedisError

host, port = sys.argv[1].rsplit(":", 1)
seen = {"keys": 0, "failures": 0, "wrong": []}


def attempt(command, *args):
    """Returns the reply in a list, or None after an error."""
    global client
    try:
        # A new client may fail too, because it sends COMMAND to any node.
        client = client or RedisCluster(host=host, port=int(port), socket_timeout=5)
        return [client.execute_command(command, *args)]
    except (RedisError, RedisClusterException) as error:
        seen["failures"] += 1
        time.sleep(0.02)
        if isinstance(error, RedisClusterException):
            client = None  # redis-py 4.3 cannot always fetch the map again when a node has died
        return None


client = None
end = time.monotonic() + float(sys.argv[2])
while time.monotonic() < end or seen["keys"] < 100:
    if attempt("SET", f"redis-py:{seen['keys']}", seen["keys"]):
        seen["keys"] += 1
for i in range(seen["keys"]):
    reply = None
    while reply is None:
        reply = attempt("GET", f"redis-py:{i}")
    if reply != [str(i).encode()]:
        seen["wrong"].append(f"{i} is {reply}")
print(json.dumps(seen))
