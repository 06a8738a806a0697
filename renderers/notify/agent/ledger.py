"""
The alerts of the lab, and who has received them. Every node has a copy.

Entries are only added, so two copies can be merged in any order. An alert has:
  kind, event, summary
  problems: {KEY: {scope, needs, time, ended}}; `ended` is absent while the problem lasts
  firing, resolved: the two messages, each {time, node, text, to: [DESTINATION], delivered: {DESTINATION: TIME}}
"""
import contextlib
import fcntl
import time

from node import DAY, RUNTIME, STATE

KEEP_SECONDS = 30 * DAY
KEEP_RESOLVED = 500


def load(node):
    empty = {"alerts": {}, "backupsExpected": {}}
    return merge(merge(empty, node.load("ledger", STATE)), node.load("ledger"))


@contextlib.contextmanager
def edit(node):
    with node.open_private(RUNTIME + "/ledger.lock") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        book = load(node)
        yield book
        prune(node, book)
        node.save_across_reboots("ledger", book)


def absorb(node, other):
    with edit(node) as book:
        book.update(merge(book, other))
    return book


def merge(ours, theirs):
    if not isinstance(ours, dict):
        return min(ours, theirs)
    return {**ours, **theirs, **{key: merge(ours[key], theirs[key]) for key in ours.keys() & theirs.keys()}}


def prune(node, book):
    resolved = sorted((alert["resolved"]["time"], name) for name, alert in book["alerts"].items() if "resolved" in alert)
    for age_rank, (resolved_at, name) in enumerate(reversed(resolved)):
        if age_rank >= KEEP_RESOLVED or time.time() - resolved_at > KEEP_SECONDS:
            del book["alerts"][name]
    guests = {f"{name} {guest['vmid']}" for name, guest in node.settings["guests"].items() if guest["backup"]}
    book["backupsExpected"] = {guest: since for guest, since in book["backupsExpected"].items() if guest in guests}


def list_open_alerts(book):
    return [alert for alert in book["alerts"].values() if "resolved" not in alert]


def list_open_problems(book):
    return {key for alert in list_open_alerts(book) for key, problem in alert["problems"].items() if "ended" not in problem}
