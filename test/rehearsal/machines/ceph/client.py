"""A librados client that writes and reads until its standard input ends, and then checks every object.

The first input line is JSON with "monitors", "key" and "pool". Each output line is JSON. Operations have no time limit, like those of a guest's disk.
"""
import hashlib
import json
import random
import select
import sys
import time

import rados

PAUSE_SECONDS = 0.05
settings = json.loads(sys.stdin.readline())


def open_pool():
    cluster = rados.Rados(conf={'mon_host': settings['monitors'], 'key': settings['key'], 'keyring': '/dev/null'})
    cluster.connect()
    return cluster.open_ioctx(settings['pool'])


def content(number):
    return hashlib.sha256(str(number).encode()).digest() * 128


def is_intact(pool, number):
    try:
        return pool.read(f'object{number}') == content(number)
    except rados.ObjectNotFound:
        return False


def report(**values):
    print(json.dumps(values), flush=True)


pool = open_pool()
earlier = random.Random(1)
written = 0
lost = set()
while not select.select([sys.stdin], [], [], PAUSE_SECONDS)[0]:
    started = time.monotonic()
    pool.write_full(f'object{written}', content(written))
    written += 1
    number = earlier.randrange(written)
    if not is_intact(pool, number):
        lost.add(number)
    report(seconds=time.monotonic() - started)

pool = open_pool()
report(written=written, lost=sorted(lost | {number for number in range(written) if not is_intact(pool, number)}))
