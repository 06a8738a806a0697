"""Delivers the ledger's messages, to all targets at the same time and to each target in order."""
import glob
import json
import os
import queue
import threading
import time

import ledger
import targets
from node import CONFIG, MINUTE, one_line

# A server that answers very slowly never reaches the timeout of a single read.
DEADLINE = 60
MAX_RETRY_PAUSE = 15 * MINUTE


def list_undelivered(node, book):
    """Maps each target that is waiting for messages to a list of (message, recipients), oldest first."""
    waiting = {}
    stored = [(alert[status]["time"], status, name) for name, alert in book["alerts"].items() for status in ("firing", "resolved") if status in alert]
    for _, status, name in sorted(stored):
        alert = book["alerts"][name]
        remaining = set(alert[status]["to"]) - set(alert[status]["delivered"])
        if not remaining or is_reported_by_majority(alert, book):
            continue
        for target, settings in node.settings["targets"].items():
            recipients = [recipient for recipient in settings.get("to", [""]) if f"{target} {recipient}" in remaining]
            if recipients:
                waiting.setdefault(target, []).append((format_message(node, name, status, alert), recipients))
    return waiting


def is_reported_by_majority(alert, book):
    """Whether a node that was cut off could not send its alert, while the other nodes reported that node as lost."""
    firing = alert["firing"]
    if alert["kind"] != "quorum-lost" or firing["delivered"]:
        return False
    losses = [other for other in book["alerts"].values() if (other["kind"], other["event"]) == ("node-lost", firing["node"])]
    return any(abs(other["firing"]["time"] - firing["time"]) < 5 * MINUTE for other in losses)


def format_message(node, name, status, alert):
    summary = alert["summary"] if status == "firing" else f"Resolved: {alert['summary']}"
    return create_message(node, name, status, alert["kind"], summary, alert[status])


def create_message(node, name, status, kind, summary, content):
    lab = node.settings["lab"]
    date = time.strftime("%Y-%m-%d %H:%M UTC", time.gmtime(content["time"]))
    text = f"{content['text']}\n\nLab {lab}, reported by {content['node']} on {date}."
    message = {"id": name, "lab": lab, "node": content["node"], "time": content["time"], "status": status, "kind": kind}
    return {**message, "title": one_line(f"[{lab}] {summary}"), "text": text}


def select_ready(node, waiting, now):
    """Leaves out targets that have just failed, unless their settings or secrets have changed since."""
    failures = node.load("failures")
    return {
        target: messages
        for target, messages in waiting.items()
        if target not in failures or now >= failures[target]["retry"] or failures[target]["settings"] != describe_settings(node, target)
    }


def describe_settings(node, target):
    secrets = sorted(glob.glob(node.path(f"{CONFIG}/secrets/{target}.*")))
    return json.dumps([node.settings["targets"][target], [os.stat(path).st_mtime for path in secrets]])


def deliver(node, waiting, on_delivered):
    """Records each delivery at once, so that little is repeated if this node fails in between."""
    errors = {}
    for target, message, recipients, accepted, words in send_all(node, waiting):
        if len(accepted) < len(recipients):
            errors[target] = words
        if accepted:
            with ledger.edit(node) as book:
                if message["id"] in book["alerts"]:
                    delivered = book["alerts"][message["id"]][message["status"]]["delivered"]
                    delivered.update({f"{target} {recipient}": time.time() for recipient in accepted})
            on_delivered()
    record_failures(node, waiting, errors)


def send_all(node, waiting):
    """Yields (target, message, recipients, accepted recipients, the server's words) for each attempt."""
    results = queue.Queue()
    end = time.monotonic() + DEADLINE
    for target, messages in waiting.items():
        threading.Thread(target=send_in_order, args=(node, target, messages, results, end), daemon=True).start()
    running = set(waiting)
    while running:
        try:
            target, *result = results.get(timeout=max(0, end - time.monotonic()))
        except queue.Empty:
            yield from ((target, *waiting[target][0], [], f"no complete answer within {DEADLINE} s") for target in running)
            return
        if result:
            yield target, *result
        else:
            running.remove(target)


def send_in_order(node, target, messages, results, end):
    """A recipient that has failed gets no later message, so that a recovery never arrives before its alert."""
    failed = set()
    for message, all_recipients in messages:
        recipients = [recipient for recipient in all_recipients if recipient not in failed]
        if recipients and time.monotonic() < end - 2 * targets.TIMEOUT:
            accepted, words = targets.send(node, target, message, recipients)
            failed |= set(recipients) - set(accepted)
            results.put((target, message, recipients, accepted, words))
    results.put((target,))


def record_failures(node, tried, errors):
    earlier = node.load("failures")
    failures = {target: failure for target, failure in earlier.items() if target not in tried}
    for target, words in errors.items():
        pause = min(2 * earlier[target]["pause"], MAX_RETRY_PAUSE) if target in earlier else MINUTE
        failures[target] = {"words": words, "pause": pause, "retry": time.time() + pause, "settings": describe_settings(node, target)}
    node.save("failures", failures)
