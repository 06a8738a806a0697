"""Combines this node's findings into the report that the other nodes read, and decides which problems are due."""
import importlib

from maintenance_hold import is_held_for_maintenance
from node import MINUTE, Findings
from votes import check_votes

VOTE_KINDS = ("node-lost", "quorum-lost", "quorum-device-lost")
# The minimum grace for votes and replicas while a deployment or an update is running.
MAINTENANCE_GRACE = 30 * MINUTE
# Proxmox VE retries a failed replication after up to 30 minutes.
CATCH_UP = 40 * MINUTE
MAX_CHECK_AGE = 20 * MINUTE


def build_report(node, now):
    boot = node.load("boot") or {"started": now, "maintenance": 0, "lost": {}}
    findings = Findings(now)
    has_quorum, missing = check_votes(node, findings)
    checks_time = add_health_findings(node, findings, boot)
    add_ups_findings(node, findings)
    if is_in_maintenance(node):
        boot["maintenance"] = now
    for name in missing:
        first, last = boot["lost"].get(name, (now, now))
        boot["lost"][name] = (first if now - last < CATCH_UP else now, now)
    node.save("boot", boot)
    earlier = node.load("report").get("problems", {})
    for key, problem in findings.problems.items():
        problem["since"] = min(earlier.get(key, {}).get("since", now), problem["time"])
        has_lasted = problem["time"] - problem["since"] >= find_grace(problem, boot, now)
        problem["due"] = has_lasted and not problem.get("early") and not is_caused_by_lost_node(problem, boot, has_quorum, now)
        if is_held_for_maintenance(node, key, problem, now):
            problem["due"] = False
    report = {"time": now, "started": boot["started"], "checksTime": checks_time, "quorum": has_quorum, "heartbeats": node.load("heartbeats")}
    return {**report, "problems": findings.problems, "checked": findings.checked}


def add_health_findings(node, findings, boot):
    """Adds the result of the last health check, and returns its time."""
    checks = node.load("checks")
    if findings.time - checks.get("time", 0) <= MAX_CHECK_AGE:
        findings.problems.update(checks["problems"])
        findings.checked.update(checks["checked"])
        findings.mark_checked(f"health {node.name}")
    elif findings.time - boot["started"] > MAX_CHECK_AGE:
        text = f"the health check of {node.name} has stopped: systemctl status quorate-health.service"
        findings.add("unknown", f"health on {node.name}", f"health {node.name}", text, needs=node.name, grace=10 * MINUTE)
    return checks.get("time", 0)


def add_ups_findings(node, findings):
    """Only nodes that monitor a UPS have the module. On the others, its earlier problems end."""
    if node.settings.get("ups"):
        importlib.import_module("ups").check_ups(node, findings)
    else:
        findings.mark_checked(f"ups {node.name}")
        findings.mark_checked(f"ups contact {node.name}")


def is_in_maintenance(node):
    """Whether a run of quorate holds this node's lease, or its update is unfinished."""
    if '"turn"' in node.read("/var/lib/quorate/upkeep/note"):
        return True
    try:
        _token, until, boot_id = node.read("/var/lib/quorate/lease").split()[:3]
        return boot_id == node.read("/proc/sys/kernel/random/boot_id").strip() and int(until) > float(node.read("/proc/uptime").split()[0])
    except (ValueError, IndexError):
        return False


def find_grace(problem, boot, now):
    is_affected = problem["kind"] in (*VOTE_KINDS, "copy-old", "unknown") or problem.get("isSharedStorage") or (problem["kind"] == "ceph" and problem["grace"] > 0)
    return max(problem["grace"], MAINTENANCE_GRACE) if is_affected and now - boot["maintenance"] < 2 * MINUTE else problem["grace"]


def is_caused_by_lost_node(problem, boot, has_quorum, now):
    recently_lost = {name: first for name, (first, last) in boot["lost"].items() if now - last < CATCH_UP}
    if problem["kind"] == "copy-old":
        return problem["target"] in recently_lost or now - boot["started"] < 10 * MINUTE
    if problem.get("needsCluster"):
        return has_quorum is False or any(abs(problem["since"] - first) < 15 * MINUTE for first in recently_lost.values())
    return False
