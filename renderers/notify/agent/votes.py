"""Reads the cluster's membership from corosync, which answers with or without quorum."""
import os
import re

import ledger
from node import MINUTE, run

GRACE = 2 * MINUTE


def check_votes(node, findings):
    """Returns whether this node has quorum (None without a cluster), and the nodes that it does not see."""
    if not node.settings["clustered"] or not os.path.exists(node.path("/etc/corosync/corosync.conf")):
        findings.mark_checked(f"votes {node.name}")
        if not node.settings["peers"]:
            findings.mark_checked("votes")
        return None, []
    status_exit, status = run("corosync-quorumtool", "-s", "-i")
    keys_exit, keys = run("corosync-cmapctl")
    if status_exit not in (0, 2) or keys_exit != 0 or "Quorate:" not in status:
        # The other nodes report this under the same key.
        add_lost_node(node, findings, node.name, f"corosync does not answer on {node.name}: systemctl status corosync")
        return False, list(node.settings["peers"])
    votes = parse_member_votes(status)
    names = parse_node_names(keys)
    missing = sorted({name for number, name in names.items() if number not in votes} | (list_lost_voters(node) - {node.name, *names.values()}))
    lacks_device = re.search(r"^quorum\.device\.model ", keys, re.M) is not None and not votes.get(0)
    if not re.search(r"^Quorate:\s+Yes", status, re.M):
        absent = ", ".join(missing + ["the quorum device"] * lacks_device) or "too many nodes"
        text = f"{node.name} has no quorum, because it has lost {absent}: corosync-quorumtool -s"
        findings.add("quorum-lost", node.name, f"votes {node.name}", text, grace=GRACE, event="cluster", needs=node.name)
        return False, missing
    findings.mark_checked("votes")
    findings.mark_checked(f"votes {node.name}")
    for name in missing:
        add_lost_node(node, findings, name, f"{name} has left the cluster: check its power and network; the other nodes still have quorum")
    if lacks_device:
        text = f"the quorum device does not vote: corosync-qdevice-tool -s on {node.name}"
        findings.add("quorum-device-lost", node.name, f"votes {node.name}", text, grace=GRACE, event="device", needs=node.name)
    return True, missing


def list_lost_voters(node):
    """A lost node that is removed from corosync, as during its replacement, is still missing while the lab has it."""
    known = ledger.list_open_problems(ledger.load(node)) | node.load("report").get("problems", {}).keys()
    return {name for name in node.settings["voters"] if f"node-lost {name}" in known}


def add_lost_node(node, findings, name, text):
    findings.add("node-lost", name, "votes", text, grace=GRACE, event=name, needs=name if name in node.settings["nodes"] else "")


def parse_member_votes(status):
    """Maps the ID of each current member to its votes. The quorum device has the ID 0."""
    members = status.partition("Membership information")[2]
    return {int(number, 0): int(votes) for number, votes in re.findall(r"^ *(0x[0-9a-f]+|\d+) +(\d+) ", members, re.M)}


def parse_node_names(keys):
    """Maps the ID of each configured node to its name."""
    entries = {}
    for index, key, value in re.findall(r"^nodelist\.node\.(\d+)\.(\w+) \(\w+\) = (.*)$", keys, re.M):
        entries.setdefault(index, {})[key] = value
    return {int(entry["nodeid"]): entry.get("name", entry.get("ring0_addr")) for entry in entries.values() if "nodeid" in entry}
