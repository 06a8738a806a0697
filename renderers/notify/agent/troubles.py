"""Runs the node's health check, and turns its troubles into problems."""
import os
import re
import runpy
import shutil

import ledger
from ceph_health import add_ceph_problems
from node import HOUR, MINUTE

# The check of health.py that finds each kind of a guest's trouble.
GUEST_CHECKS = {"ha-error": "guests", "copy-old": "copies", "tied-to-node": "guests' disks", "backup-missing": "backups"}
DISK_CHECKS = ("SMART", "ZFS", "LVM", "RAID")
# A backup that has missed its last run is this close to being late.
MISSED_RUN_HOURS = 10


def check_health(node, findings):
    guests_before = list_local_guests(node)
    health = runpy.run_path(node.path("/etc/quorate/health.py"))
    troubles = health["troubles"]
    failed = {subject for kind, subject in troubles if kind == "unknown"}
    # A guest that migrated during the check may not have been checked.
    guests = guests_before & list_local_guests(node)
    mark_checked(node, findings, troubles, failed, guests)
    for (kind, subject), text in troubles.items():
        if kind == "unknown":
            add_unknown(node, findings, subject, text)
        elif kind == "copy-old":
            add_late_replica(findings, subject, text, health)
        elif kind in GUEST_CHECKS:
            guest = subject.split()[0]
            findings.add(kind, subject, f"{GUEST_CHECKS[kind]} {guest}", text, needs=guest)
        else:
            scope = f"{find_disk_check(kind, subject)} {node.name}"
            grace = 30 * MINUTE if kind == "held" else 0
            findings.add(kind, f"{subject} on {node.name}", scope, f"on {node.name}, {text}", needs=node.name, grace=grace)
    date_backups(node, findings, health)
    uncheck_unread_disks(node, findings, health.get("unread", ()))
    add_ceph_problems(node, findings, health)


def list_local_guests(node):
    folder = node.path(f"/etc/pve/nodes/{node.name}")
    return {
        name
        for name, guest in node.settings["guests"].items()
        if os.path.exists(f"{folder}/{'lxc' if guest['type'] == 'lxc' else 'qemu-server'}/{guest['vmid']}.conf")
    }


def mark_checked(node, findings, troubles, failed, guests):
    # Without the list of guests, none of their checks has run.
    skipped = set(GUEST_CHECKS.values()) if "guests" in failed else set()
    for check in {*GUEST_CHECKS.values(), *DISK_CHECKS} - failed - skipped:
        findings.mark_checked(f"{check} {node.name}")
        for guest in guests if check not in DISK_CHECKS else ():
            findings.mark_checked(f"{check} {guest}")
    # health.py does not report how full a degraded pool is.
    if "ZFS" not in failed and not any(kind == "degraded" and find_disk_check(kind, name) == "ZFS" for kind, name in troubles):
        findings.mark_checked(f"ZFS space {node.name}")


def find_disk_check(kind, subject):
    if kind == "disk-failing":
        return "SMART"
    if kind == "filling-up":
        return "LVM" if "/" in subject else "ZFS space"
    return "RAID" if kind == "degraded" and re.fullmatch(r"md(\d+|_\S+)", subject) else "ZFS"


def add_unknown(node, findings, subject, text):
    """The checks of guests use storage that all nodes share, so they fail together."""
    check = "guests" if subject == "missing guests" else subject.partition(" /")[0]
    is_shared = check in GUEST_CHECKS.values()
    details = {"grace": 14 * MINUTE, "needs": node.name, "event": subject if is_shared else "", "needsCluster": is_shared}
    findings.add("unknown", f"{subject} on {node.name}", f"{check} {node.name}", f"on {node.name}, {text}", **details)


def add_late_replica(findings, subject, text, health):
    """Replication needs time to catch up after a migration, and longer for its first run."""
    guest, target = subject.split(" on ")
    has_replica = read_sample(health["samples"], f'copy_age_seconds{{guest="{guest}",target="{target}"}}') is not None
    is_first_run = not has_replica and subject not in health.get("failing_replicas", ())
    findings.add("copy-old", subject, f"copies {guest}", text, needs=guest, target=target, grace=2 * HOUR if is_first_run else 4 * MINUTE)


def date_backups(node, findings, health):
    """Gives a new guest time for its first backup, and finds the guests whose backups will be late next."""
    with ledger.edit(node) as book:
        for guest in health["PROMISED"]["guests"]:
            name, hours = guest["name"], guest["backupHours"]
            if not hours:
                continue
            age = read_sample(health["samples"], f'backup_age_seconds{{guest="{name}"}}')
            key = f"{name} {guest['vmid']}"
            since = book["backupsExpected"][key] = book["backupsExpected"].get(key, findings.time) if age is None else 0
            problem = findings.problems.get(f"backup-missing {name}")
            if problem and findings.time - since < hours * HOUR:
                problem["early"] = True
            elif not problem and age is not None and age > (hours - MISSED_RUN_HOURS) * HOUR:
                text = f"the newest backup of {name} is {age // HOUR} h old"
                findings.add("backup-missing", name, f"backups {name}", text, needs=name, early=True, followsOthers=True)


def read_sample(samples, series):
    return next((int(line.split()[-1]) for line in samples if line.startswith(f"quorate_{series} ")), None)


def uncheck_unread_disks(node, findings, unread):
    """A failing disk that sleeps or does not answer, and a full pool that is inactive, would appear to have recovered."""
    for key in ledger.list_open_problems(ledger.load(node)) - findings.problems.keys():
        match = re.fullmatch(rf"(disk-failing|unknown SMART|filling-up) (.+) on {re.escape(node.name)}", key)
        if match and (match[2] in unread or (match[1] == "disk-failing" and not shutil.which("smartctl"))):
            findings.checked.pop(f"{'LVM' if match[1] == 'filling-up' else 'SMART'} {node.name}", None)
