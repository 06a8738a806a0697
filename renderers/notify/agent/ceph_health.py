"""Turns the health checks of Ceph, which health.py has read, into problems."""
from typing import Any

from node import MINUTE, Findings, Node

SCOPE = "Ceph"
# Three health checks in a row. A restarted daemon causes warnings that end sooner.
WARNING_GRACE = 9 * MINUTE


def add_ceph_problems(node: Node, findings: Findings, health: dict[str, Any]) -> None:
    """All nodes report a check under the same key, so it gives one alert."""
    checks = health.get("ceph_checks") if "ceph" in health["PROMISED"] else {}
    own_scope = f"{SCOPE} {node.name}"
    if checks is None and "ceph_checks" in health:
        text = f"Ceph does not answer on {node.name}, so its health is unknown: ceph status"
        findings.add("unknown", own_scope, own_scope, text, grace=WARNING_GRACE, event=SCOPE, needs=node.name)
        return
    findings.mark_checked(own_scope)
    if checks is None:
        text = f"the health of Ceph is unknown: {node.name} has no ceph.conf, and no other node gets an answer"
        findings.add("unknown", SCOPE, SCOPE, text, grace=WARNING_GRACE, event=SCOPE, unlessChecked=True)
        return
    findings.mark_checked(SCOPE)
    for name, check in checks.items():
        summary = check.get("summary", {}).get("message", "no details")
        text = f"Ceph reports {name}: {summary} ({check['severity']}). See ceph health detail"
        findings.add("ceph", name, SCOPE, text, grace=WARNING_GRACE if check["severity"] == "HEALTH_WARN" else 0)
