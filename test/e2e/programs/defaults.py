"""Uses redis-py with its default settings, and prints what it gets.

Usage: defaults.py HOST:PORT pipeline COMMAND...   the first word of each reply to a pipeline
       defaults.py HOST:PORT gets COUNT KEY        the bytes that a pipeline of GETs returns
       defaults.py HOST:PORT pop KEY               the element that BLPOP returns, or "closed"
"""
import sys

import redis

addr, job, *args = sys.argv[1:]
host, port = addr.rsplit(":", 1)
client = redis.Redis(host=host, port=int(port))
pipe = client.pipeline(transaction=False)

if job == "pipeline":
    for command in args:
        pipe.execute_command(*command.split())
    print(*(str(reply).split()[0] for reply in pipe.execute(raise_on_error=False)))
elif job == "gets":
    for _ in range(int(args[0])):
        pipe.get(args[1])
    print(sum(map(len, pipe.execute())))
else:
    try:
        print(client.blpop(args[0])[1].decode())
    except redis.ConnectionError:
        print("closed")
