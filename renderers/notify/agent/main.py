"""
Sends the lab's alerts. The argument is one of:
  check    run the health check and the other slow checks (quorate-health.service)
  send     compare with the other nodes, and send what is due (quorate-notify.service)
  answer   answer another node on standard input (quorate-notify.socket)
  list     print the deployed targets as JSON (quorate notify)
  test     send a test message to each target, and print the results as JSON (quorate notify --apply)
"""
import copy
import json
import os
import random
import socket
import sys
import time
import traceback
import uuid

import ledger
import outbox
import peers
from alerts import update_alerts
from certificates import check_listeners
from heartbeat import describe_failed_heartbeats, send_heartbeats
from hosts import check_hosts
from node import MINUTE, RUNTIME, Findings, Node
from report import build_report
from startup_problems import check_startup
from troubles import check_health

# After a boot, the ledger is outdated until another node can be reached.
BOOT_WAIT = 3 * MINUTE
MAX_REJECTIONS_SHOWN = 10


def check(node):
    findings = Findings(time.time())
    for subject, run_check in ("guests and disks", check_health), ("hosts", check_hosts), ("TLS listeners", check_listeners), ("the startup", check_startup):
        scope, checked = f"check of {subject} on {node.name}", dict(findings.checked)
        try:
            run_check(node, findings)
            findings.mark_checked(scope)
        except Exception as error:
            # The other checks still run, and this one resolves nothing.
            traceback.print_exc()
            findings.checked = checked
            findings.add("unknown", scope, scope, f"the {scope} has failed: {error!r}", needs=node.name, grace=14 * MINUTE)
    node.save("checks", vars(findings))


def send(node):
    report = build_report(node, time.time())
    node.save("report", report)
    replies = peers.exchange(node, list(node.settings["peers"]))
    is_informed = replies or not node.settings["peers"] or report["time"] - report["started"] >= BOOT_WAIT
    if is_informed and has_work(node, report, replies):
        # Two nodes that claim at the same time may both give way.
        for _ in range(3):
            if send_unless_claimed(node, report):
                break
            time.sleep(random.uniform(0.2, 2))
    send_heartbeats(node, [reply["report"] for reply in replies.values() if reply["report"]])
    write_status(node, report, replies)


def has_work(node, report, replies):
    book = ledger.load(node)
    updated = copy.deepcopy(book)
    decide(node, updated, report, replies)
    return updated != book or outbox.select_ready(node, outbox.list_undelivered(node, book), time.time())


def decide(node, book, report, replies):
    update_alerts(node, book, [report, *(reply["report"] for reply in replies.values() if reply["report"])], time.time())


def send_unless_claimed(node, report):
    with peers.claim(node):
        replies = peers.exchange(node, list(node.settings["peers"]))
        if any(reply["claim"] for reply in replies.values()):
            return False
        with ledger.edit(node) as book:
            decide(node, book, report, replies)
        peers.exchange(node, list(replies))
        ready = outbox.select_ready(node, outbox.list_undelivered(node, book), time.time())
        outbox.deliver(node, ready, lambda: peers.exchange(node, list(replies)))
    return True


def write_status(node, report, replies):
    """Writes the lines for quorate status."""
    waiting = outbox.list_undelivered(node, ledger.load(node))
    failures = {target: failure for target, failure in node.load("failures").items() if target in waiting}
    node.save("failures", failures)
    lines = [
        f'alerts cannot be sent to "{target}" ({len(waiting[target])} waiting): {failure["words"]}; test it with "quorate notify --apply"'
        for target, failure in failures.items()
    ]
    lines += [
        f'"{each["target"]}" rejected the message "{each["title"]}": {each["words"]}; it is offered again every hour'
        for each in outbox.prune_rejections(node, waiting)[-MAX_REJECTIONS_SHOWN:]
    ]
    lines += describe_failed_heartbeats(node)
    if report["quorum"] and report["time"] - report["started"] >= BOOT_WAIT:
        silent = [name for name in node.settings["peers"] if name not in replies and f"node-lost {name}" not in report["problems"]]
        lines += [f"{name} does not answer on TCP port {node.settings['port']}, so alerts may be sent twice; check its firewall and quorate-notify.socket" for name in silent]
    node.write(RUNTIME + "/status", "".join(line + "\n" for line in lines))


def answer(node):
    peers.answer(node, socket.socket(fileno=sys.stdin.fileno()))


def list_targets(node):
    print(json.dumps([{"target": name, "kind": target["kind"], "sent": None, "reply": None} for name, target in node.settings["targets"].items()]))


def test(node):
    content = {"node": node.name, "time": time.time(), "text": "This is a test. Alerts of this lab will arrive here."}
    message = outbox.create_message(node, uuid.uuid4().hex, "test", "test", f"Test message from {node.name}", content)
    targets = node.settings["targets"]
    attempts = outbox.send_all(node, {name: [(message, target.get("to", [""]))] for name, target in targets.items()})
    results = {name: {"sent": accepted == recipients, "reply": words} for name, _, recipients, accepted, words, _ in attempts}
    print(json.dumps([{"target": name, "kind": target["kind"], **results[name]} for name, target in targets.items()]))


if __name__ == "__main__":
    commands = {"check": check, "send": send, "answer": answer, "list": list_targets, "test": test}
    commands[sys.argv[1]](Node(os.environ.get("QUORATE_ROOT", "")))
