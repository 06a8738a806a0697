"""Delivers the ledger's messages, to all targets at the same time and to each target in order."""
import glob
import json
import os
import queue
import threading
import time

import ledger
import targets
from node import CONFIG, HOUR, MINUTE, one_line

# A server that answers very slowly never reaches the timeout of a single read.
DEADLINE = 60
MAX_RETRY_PAUSE = 15 * MINUTE
# A rejected message is kept, because the cause may be a filter that is fixed later.
REJECTION_PAUSE = HOUR


def list_undelivered(node, book):
    """Maps each target that is waiting for messages to a list of (message, recipients), oldest first."""
    waiting = {}
    stored = [(alert[status]["time"], status, name) for name, alert in book["alerts"].items() for status in ("firing", "resolved") if status in alert]
    for _, status, name in sorted(stored):
        alert = book["alerts"][name]
        # A rejected alert must not arrive after its recovery.
        remaining = set(alert[status]["to"]) - set(alert[status]["delivered"]) - set(alert.get("resolved", {}).get("delivered", ()))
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
    """Leaves out messages that were just rejected, and targets whose waiting recipients have all just failed."""
    failures, rejections = node.load("failures"), node.load("rejections")
    ready = {}
    for target, all_messages in waiting.items():
        settings = describe_settings(node, target)
        messages = [each for each in all_messages if not is_paused(rejections.get(rejection_key(target, each[0])), settings, now)]
        paused = failures[target].get("recipients", []) if is_paused(failures.get(target), settings, now) else []
        if any(recipient not in paused for _, recipients in messages for recipient in recipients):
            ready[target] = messages
    return ready


def is_paused(failure, settings, now):
    """A change to the target's settings or secrets ends the pause."""
    return failure is not None and now < failure["retry"] and failure["settings"] == settings


def rejection_key(target, message):
    return f"{target} {message['id']} {message['status']}"


def prune_rejections(node, waiting):
    """Returns the rejections of the messages that still wait, and deletes the others."""
    keys = {rejection_key(target, message) for target, messages in waiting.items() for message, _ in messages}
    rejections = {key: rejection for key, rejection in node.load("rejections").items() if key in keys}
    node.save("rejections", rejections)
    return list(rejections.values())


def record_rejection(node, target, message, words):
    rejection = {"target": target, "title": message["title"], "words": words, "retry": time.time() + REJECTION_PAUSE, "settings": describe_settings(node, target)}
    node.save("rejections", {**node.load("rejections"), rejection_key(target, message): rejection})


def describe_settings(node, target):
    secrets = sorted(glob.glob(node.path(f"{CONFIG}/secrets/{target}.*")))
    return json.dumps([node.settings["targets"][target], [os.stat(path).st_mtime for path in secrets]])


def deliver(node, waiting, on_delivered):
    """Records each delivery at once, so that little is repeated if this node fails in between."""
    errors = {}
    for target, message, recipients, accepted, words, is_rejected in send_all(node, waiting):
        if is_rejected:
            record_rejection(node, target, message, words)
        elif len(accepted) < len(recipients):
            failed = {*errors.get(target, {}).get("recipients", ()), *recipients} - set(accepted)
            errors[target] = {"words": words, "recipients": sorted(failed)}
        if accepted:
            with ledger.edit(node) as book:
                if message["id"] in book["alerts"]:
                    delivered = book["alerts"][message["id"]][message["status"]]["delivered"]
                    delivered.update({f"{target} {recipient}": time.time() for recipient in accepted})
            on_delivered()
    record_failures(node, waiting, errors)


def send_all(node, waiting):
    """Yields (target, message, recipients, accepted recipients, the server's words, whether it rejected the message) for each attempt."""
    results = queue.Queue()
    end = time.monotonic() + DEADLINE
    for target, messages in waiting.items():
        threading.Thread(target=send_in_order, args=(node, target, messages, results, end), daemon=True).start()
    running = set(waiting)
    while running:
        try:
            target, *result = results.get(timeout=max(0, end - time.monotonic()))
        except queue.Empty:
            for target in running:
                recipients = node.settings["targets"][target].get("to", [""])
                yield target, waiting[target][0][0], recipients, [], f"no complete answer within {DEADLINE} s", False
            return
        if result:
            yield target, *result
        else:
            running.remove(target)


def send_in_order(node, target, messages, results, end):
    """A recipient that has failed gets no later message, so that a recovery never arrives before its alert. A rejection holds nothing back."""
    failed = set()
    for message, all_recipients in messages:
        recipients = [recipient for recipient in all_recipients if recipient not in failed]
        if recipients and time.monotonic() < end - 2 * targets.TIMEOUT:
            accepted, words, is_rejected = targets.send(node, target, message, recipients)
            if not is_rejected:
                failed |= set(recipients) - set(accepted)
            results.put((target, message, recipients, accepted, words, is_rejected))
    results.put((target,))


def record_failures(node, tried, errors):
    earlier = node.load("failures")
    failures = {target: failure for target, failure in earlier.items() if target not in tried}
    for target, error in errors.items():
        pause = min(2 * earlier[target]["pause"], MAX_RETRY_PAUSE) if target in earlier else MINUTE
        failures[target] = {**error, "pause": pause, "retry": time.time() + pause, "settings": describe_settings(node, target)}
    node.save("failures", failures)
