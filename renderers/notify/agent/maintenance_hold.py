"""Holds back the alerts that "quorate maintenance" causes, until the time in its record."""
import json
from typing import Any

from node import Node

RECORD = "/var/lib/quorate/maintenance"
# The warnings that the stopped daemons of one node, and their noout flag, cause.
CEPH_CHECKS = ("MON_DOWN", "OSD_DOWN", "OSD_HOST_DOWN", "OSD_FLAGS", "PG_DEGRADED", "MDS_INSUFFICIENT_STANDBY")


def is_held_for_maintenance(node: Node, key: str, problem: dict[str, Any], now: float) -> bool:
    """A record that is missing or damaged holds nothing back."""
    try:
        record = json.loads(node.read(RECORD))
        if now * 1000 >= record["alertsHeldUntil"]:
            return False
        if problem["kind"] == "ceph":
            return bool(record["cephDaemons"]) and key.partition(" ")[2] in CEPH_CHECKS
        lost = [f"the storage {name}" for guest in record.get("dependants", []) for name in guest["storages"]]
        if problem.get("event") in lost:
            return True
        return problem["needs"] in (record["node"], *record["down"]) or problem.get("target") == record["node"]
    except (ValueError, KeyError, TypeError):
        return False
