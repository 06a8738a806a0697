"""What "quorate shutdown" and "quorate startup" ask a node. Nothing here changes the node."""
from typing import Any

import ceph
import ha
import tasks
import ups
from cluster import answers_ping, has_quorum, list_online_peers
from guests import list_running, read_guests
from host import BATTERY_FLAG, Host
from problems import list_problems
from record import read_record


def describe_state(host: Host) -> list[str]:
    record = read_record(host)
    if record and record.has_reached("starting"):
        return ['the lab is still starting; see "journalctl -u quorate-startup"']
    return list(list_problems(host).values())


def report_progress(host: Host, is_running: bool) -> dict[str, Any]:
    record = read_record(host)
    return {
        "format": 1,
        "phase": record and record.phase,
        "error": record.error if record else "",
        "pending": record.pending if record else [],
        "isRunning": is_running,
        "isOnBattery": host.exists(BATTERY_FLAG) or (ups.is_fed(host) and ups.is_on_battery(ups.read_status(host))),
        "hasQuorum": not host.runs_proxmox or has_quorum(host),
        "problems": list_problems(host),
    }


def report_plan(host: Host, nodes: list[str]) -> dict[str, Any]:
    """`nodes` are those that the deployer reaches."""
    record, guests = read_record(host), read_guests(host)
    running, recorded = list_running(host, guests), record.guests if record else []
    ranks = sorted({guest.rank for guest in guests.values()})
    disarm = ha.read_disarm(host)
    proxmox_nodes = [name for name in nodes if host.settings["nodes"].get(name, {}).get("runsProxmox")]
    checks = ceph.read_health_checks(host) if ceph.has_daemons(host) else set()
    return {
        "guests": [
            {
                "vmid": vmid,
                "name": guest.name,
                "stage": ranks.index(guest.rank),
                "timeoutSeconds": guest.timeout,
                "isRunning": vmid in running,
            }
            for vmid, guest in sorted(guests.items())
            if guest.node == host.name and vmid in {*running, *recorded}
        ],
        "onlinePeers": sorted(list_online_peers(host)),
        "silentPeers": [name for name in proxmox_nodes if not host.runs_proxmox and not answers_ping(host, name)],
        "hasHaGuests": bool(ha.read_resource_states(host)),
        "canDisarm": ha.can_disarm(host),
        "disarmMode": disarm.get("mode"),
        "isDisarmedByQuorate": bool(disarm) and host.exists(ha.DISARMED_MARKER),
        "hasOsds": ceph.has_daemons(host, "osd"),
        "cephChecks": None if checks is None else sorted(checks),
        "tasks": sorted(tasks.list_long_tasks(host).values()),
    }
