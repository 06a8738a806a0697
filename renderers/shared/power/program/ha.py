"""Reads and changes the state of Proxmox VE's HA. The facts are from pve-ha-manager 5.2.0."""
import contextlib
import re
from typing import Any

from cluster import has_quorum
from host import MINUTE, Host
from record import SHARED

# Written before HA is disarmed. Without it, an administrator has disarmed HA, and it stays so.
DISARMED_MARKER = f"{SHARED}/disarmed"
# The lock of a master that has died expires after two minutes.
MASTER_SECONDS = 150


def can_disarm(host: Host) -> bool:
    """Since 5.1.3."""
    return "disarm-ha" in host.read("/usr/share/perl5/PVE/CLI/ha_manager.pm")


def is_watchdog_open(host: Host) -> bool:
    return host.exists("/run/watchdog-mux.active")


def count_workers(host: Host) -> int:
    """How many guests HA stops at a time on one node."""
    match = re.search(r"^max_workers: *([1-9]\d*)", host.read("/etc/pve/datacenter.cfg"), re.M)
    return int(match[1]) if match else 4


def read_disarm(host: Host) -> dict[str, Any]:
    """Has "mode" and "state", or is empty if HA is armed."""
    return dict(host.read_json("/etc/pve/ha/manager_status").get("disarm") or {})


def read_resource_states(host: Host) -> dict[str, str]:
    states, config = {}, host.read("/etc/pve/ha/resources.cfg")
    for kind, vmid, body in re.findall(r"^(ct|vm): *(\d+)((?:\n[ \t].*)*)", config, re.M):
        state = re.search(r"^\s+state +(\w+)", body, re.M)
        states[f"{kind}:{vmid}"] = state[1].replace("enabled", "started") if state else "started"
    return states


def list_managed_resources(host: Host) -> set[str]:
    """Those for which "pct shutdown" and "qm shutdown" only send a request to HA."""
    if read_disarm(host).get("mode") == "ignore":
        return set()
    return {resource for resource, state in read_resource_states(host).items() if state != "ignored"}


def disarm(host: Host, seconds: float) -> bool:
    """Returns whether every watchdog is closed. A migration or a recovery delays that, possibly for ever."""
    if not read_disarm(host):
        try:
            host.write(DISARMED_MARKER)
        except OSError:
            return False
        host.run("ha-manager", "crm-command", "disarm-ha", "ignore")

    def is_disarmed() -> bool:
        return read_disarm(host).get("state") == "disarmed" and not is_watchdog_open(host)

    host.wait(lambda: is_disarmed() or not has_quorum(host), seconds)
    return is_disarmed()


def rearm(host: Host) -> None:
    """The marker stays if HA does not follow. A request to disarm may still be queued, so the queue must empty too."""
    if not host.exists(DISARMED_MARKER) or host.run("ha-manager", "crm-command", "arm-ha") is None:
        return

    def is_armed() -> bool:
        return "disarm-ha" not in host.read("/etc/pve/ha/crm_commands") and not read_disarm(host)

    # The master writes its status some time after it has emptied the queue.
    if host.wait(is_armed, MASTER_SECONDS + MINUTE) and not host.wait(lambda: not is_armed(), 3):
        with contextlib.suppress(OSError):
            host.remove(DISARMED_MARKER)


def change_states(host: Host, resources: set[str], old: str, new: str) -> None:
    states = read_resource_states(host)
    for resource in sorted(resources):
        if states.get(resource) == old:
            host.run("ha-manager", "set", resource, "--state", new)
