#!/usr/bin/env python3
"""Keeps the strings of database 0 that match a pattern in an SQLite table.

Usage: mirror.py FILE PATTERN HOST:PORT [HOST:PORT ...]
"""
import itertools
import os
import sqlite3
import sys
import time

import redis

path, pattern, *addresses = sys.argv[1:]
db = sqlite3.connect(path)
db.executescript("""
    PRAGMA journal_mode = WAL;
    CREATE TABLE IF NOT EXISTS strings (key BLOB PRIMARY KEY, value BLOB);
    CREATE TABLE IF NOT EXISTS progress (id INTEGER PRIMARY KEY, cursor BLOB);
""")


def store(key, value):
    if value is None:
        db.execute("DELETE FROM strings WHERE key = ?", (key,))
    else:
        db.execute("REPLACE INTO strings VALUES (?, ?)", (key, value))


def fetch(quord, keys):
    """Stores the present values. The feed brings every later change of them."""
    for key in keys:
        store(key, quord.mget(key)[0])  # None for other types


def load(quord):
    db.execute("DELETE FROM strings")
    fetch(quord, quord.scan_iter(match=pattern, count=1000))


def apply(quord, database, name, *args):
    if name == b"SWAPDB" or name == b"RENAME" and database == 0:  # keys may enter the pattern, or leave it
        load(quord)
    elif name == b"FLUSHALL" or name == b"FLUSHDB" and database == 0:
        db.execute("DELETE FROM strings")
    elif database != 0:
        pass
    elif name == b"SET":  # also for INCR, MSET, GETSET and the like
        store(args[0], args[1])
    elif name == b"DEL":  # also for expiry and eviction
        store(args[0], None)
    elif name in (b"APPEND", b"SETRANGE", b"SETBIT", b"BITFIELD", b"PFADD"):
        fetch(quord, args[:1])


def follow(quord):
    """The table and its cursor are committed together, and only between two transactions of the feed."""
    (cursor,) = db.execute("SELECT max(cursor) FROM progress").fetchone()
    if cursor is None:
        cursor = quord.execute_command("QUORD.CHANGES", "$")[0]
        load(quord)
    more = False
    while True:
        if not more:
            db.execute("REPLACE INTO progress VALUES (0, ?)", (cursor,))
            db.commit()
        cursor, _, transactions = quord.execute_command("QUORD.CHANGES", cursor, "BLOCK", 1000, "MATCH", pattern)
        for _, _, more, commands in transactions:
            for command in commands:
                apply(quord, *command)


for address in itertools.cycle(addresses):
    host, port = address.rsplit(":", 1)
    try:
        follow(redis.Redis(host, int(port), password=os.environ.get("QUORD_PASSWORD"), socket_timeout=15))
    except redis.RedisError as error:
        print(f"{address}: {error}", file=sys.stderr)
        db.rollback()
        if str(error).startswith("GAP"):  # changes are missing, so the table is loaded anew
            db.execute("DELETE FROM progress")
            db.commit()
        time.sleep(0.2)
