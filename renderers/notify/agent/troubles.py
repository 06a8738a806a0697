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
DISK_CHECKS = ("SMART", "ZFS", "ZFS space", "LVM", "RAID")
# An alert must also end after a revert to an agent that knows only the scopes of DISK_CHECKS.
SCOPES = {"storages": "ZFS"}
PROGRAMS = {"SMART": "smartctl", "ZFS": "zpool", "LVM": "lvs"}
# A backup that has missed its last run is this close to being late.
MISSED_RUN_HOURS = 10


def check_health(node, findings):
    guests_before = list_local_guests(node)
    health = runpy.run_path(node.path("/etc/quorate/health.py"))
    troubles = health["troubles"]
    failed = {subject for kind, subject in troubles if kind == "unknown"}
    # A guest that migrated during the check may not have been checked.
    guests = guests_before & list_local_guests(node)
    mark_checked(node, findings, failed, guests)
    for (kind, subject), text in troubles.items():
        if kind == "unknown":
            add_unknown(node, findings, subject, text)
        elif kind == "copy-old":
            add_late_replica(findings, subject, text, health)
        elif kind in GUEST_CHECKS:
            guest = subject.split()[0]
            findings.add(kind, subject, f"{GUEST_CHECKS[kind]} {guest}", text, needs=guest)
        else:
            add_disk_problem(node, findings, kind, subject, text, health)
    date_backups(node, findings, health)
    keep_unread_alerts_open(node, findings, health, failed)
    add_ceph_problems(node, findings, health)


def list_local_guests(node):
    folder = node.path(f"/etc/pve/nodes/{node.name}")
    return {
        name
        for name, guest in node.settings["guests"].items()
        if os.path.exists(f"{folder}/{'lxc' if guest['type'] == 'lxc' else 'qemu-server'}/{guest['vmid']}.conf")
    }


def mark_checked(node, findings, failed, guests):
    # Without the list of guests, none of their checks has run.
    for check in set(GUEST_CHECKS.values()) - failed if "guests" not in failed else ():
        for host in node.name, *guests:
            findings.mark_checked(f"{check} {host}")
    for check in DISK_CHECKS:
        findings.mark_checked(f"{check} {node.name}")


def find_disk_check(kind, subject):
    if kind in ("disk-failing", "unknown"):
        return "SMART"
    if subject.startswith("the storage "):
        return "storages"
    if kind in ("degraded", "filling-up") and ("/" in subject or subject.startswith("the volume group ")):
        return "LVM"
    return "RAID" if kind == "degraded" and re.fullmatch(r"md(\d+|_\S+)", subject) else "ZFS"


def add_disk_problem(node, findings, kind, subject, text, health):
    check = find_disk_check(kind, subject)
    details = {"grace": 30 * MINUTE if kind == "held" else 0}
    # All nodes lose a shared storage together, and its server may only be rebooting.
    if check == "storages" and subject in health["complete"] and kind == "degraded":
        details = {"grace": 4 * MINUTE, "event": subject, "isSharedStorage": True}
    scope = f"{SCOPES.get(check, check)} {node.name}"
    findings.add(kind, f"{subject} on {node.name}", scope, f"on {node.name}, {text}", needs=node.name, **details)


def add_unknown(node, findings, subject, text):
    """The checks of guests use storage that all nodes share, so they fail together."""
    check = "guests" if subject == "missing guests" else subject.partition(" /")[0]
    is_shared = check in GUEST_CHECKS.values()
    details = {"grace": 14 * MINUTE, "needs": node.name, "event": subject if is_shared else "", "needsCluster": is_shared}
    findings.add("unknown", f"{subject} on {node.name}", f"{SCOPES.get(check, check)} {node.name}", f"on {node.name}, {text}", **details)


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


def keep_unread_alerts_open(node, findings, health, failed):
    """A disk or pool that sleeps, does not answer or has disappeared would otherwise appear to have recovered."""
    degraded = {subject for kind, subject in health["troubles"] if kind == "degraded"}
    # An earlier health.py, which may run during a deployment, does not report how full a degraded pool is.
    unread = {*health.get("unread", ()), *(() if "complete" in health else degraded)}
    unread_checks = failed | unread | {check for check, program in PROGRAMS.items() if not shutil.which(program)}
    # A disk that is gone may have been replaced only if no pool lacks one.
    may_lack_disk = degraded - health.get("complete", set()) or failed & {"ZFS", "LVM", "RAID"}
    for key in ledger.list_open_problems(ledger.load(node)) - findings.problems.keys():
        pattern = rf"(disk-failing|unknown(?= SMART /)|degraded|filling-up|rescued|held) (?:SMART )?(.+) on {re.escape(node.name)}"
        match = re.fullmatch(pattern, key)
        if not match:
            continue
        kind, subject = match.groups()
        check = find_disk_check(kind, subject)
        if check == "SMART":
            is_unread = subject in unread or (may_lack_disk and subject not in health.get("listed_disks", [subject]))
        else:
            is_unread = any(f"{subject} ".startswith((f"{name} ", f"{name}/")) for name in unread)
        # Removing smartmontools ends the alerts about disks that it cannot read.
        if is_unread or check in (failed if kind == "unknown" else unread_checks):
            findings.add(kind, key.partition(" ")[2], "", "it cannot be checked", needs=node.name, early=True)
