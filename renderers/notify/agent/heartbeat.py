"""Requests the heartbeat URLs, so that a service outside the lab notices when all nodes fall silent."""
import time
from typing import Any

import outbox
from node import MINUTE, Node

INTERVAL = MINUTE


def send_heartbeats(node: Node, peer_reports: list[dict[str, Any]]) -> None:
    """Skips a URL that another node has just reached, because heartbeat services limit the rate of requests."""
    names = [name for name, target in node.settings["targets"].items() if target["kind"] == "heartbeat"]
    attempts = {name: attempt for name, attempt in node.load("heartbeats").items() if name in names}
    due = []
    for name in names:
        others = [report.get("heartbeats", {}).get(name) for report in peer_reports]
        if any(is_recent(attempt) and not attempt["error"] for attempt in others):
            attempts.pop(name, None)
        elif not is_recent(attempts.get(name)):
            due.append(name)
    for name, _, _, accepted, words, _ in outbox.send_all(node, {name: [({}, [""])] for name in due}):
        attempts[name] = {"time": time.time(), "error": "" if accepted else words}
    node.save("heartbeats", attempts)


def is_recent(attempt: dict[str, Any] | None) -> bool:
    return attempt is not None and abs(time.time() - attempt["time"]) < INTERVAL


def describe_failed_heartbeats(node: Node) -> list[str]:
    return [
        f'the heartbeat "{name}" cannot be sent: {attempt["error"]}; test it with "quorate notify --apply"'
        for name, attempt in node.load("heartbeats").items()
        if attempt["error"]
    ]
