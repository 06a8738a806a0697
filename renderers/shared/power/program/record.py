"""
What a shutdown has changed on a node, and how far the node has got. The node keeps the record until its startup has
finished. A copy in /etc/pve tells the other nodes, so no node leads.
"""
import contextlib
import dataclasses
import json
from dataclasses import dataclass, field

from cluster import has_quorum, list_online_peers
from host import STATE, Host

LOCAL = f"{STATE}/record.json"
SHARED = "/etc/pve/quorate/power"
FORMAT = 1
SHUTDOWN_PHASES = ("joined", "idle", "ha-released", "guests-stopped", "replicated", "lrm-stopped", "ready", "off")
STARTUP_PHASES = ("starting", "guests-started")


@dataclass
class Record:
    format: int = FORMAT
    # One of the phases above, or "failed".
    phase: str = "joined"
    error: str = ""
    boot: str = ""
    # The nodes that take part.
    nodes: list[str] = field(default_factory=list)
    # The VMIDs of the guests that were running.
    guests: list[int] = field(default_factory=list)
    # Those that the current phase has yet to stop or start.
    pending: list[int] = field(default_factory=list)
    # The HA resources whose state the shutdown has changed from "started" to "stopped".
    resources: list[str] = field(default_factory=list)
    stopped_units: list[str] = field(default_factory=list)
    has_set_noout: bool = False
    can_disarm: bool = False
    had_quorum: bool = True
    has_mains: bool = False
    # In a startup, nodes without Ceph's daemons wait for those that have them.
    is_waiting_for_ceph: bool = False

    def has_reached(self, phase: str) -> bool:
        phases = SHUTDOWN_PHASES if phase in SHUTDOWN_PHASES else STARTUP_PHASES
        return self.phase in phases[phases.index(phase) :]


def read_record(host: Host, path: str = LOCAL) -> Record | None:
    values = host.read_json(path)
    if values.get("format") != FORMAT:
        return None
    return Record(**{key.name: values[key.name] for key in dataclasses.fields(Record) if key.name in values})


def read_peer_record(host: Host, name: str) -> Record | None:
    return read_record(host, f"{SHARED}/{name}.json")


def read_online_records(host: Host, names: list[str]) -> dict[str, Record | None]:
    return {name: read_peer_record(host, name) for name in sorted(list_online_peers(host) & set(names))}


def save_record(host: Host, record: Record) -> None:
    """On battery, a full disk must not stop the shutdown."""
    with contextlib.suppress(*([OSError] if host.is_on_battery else [])):
        host.write(LOCAL, json.dumps(dataclasses.asdict(record)))
    publish_record(host, record)


def publish_record(host: Host, record: Record) -> None:
    """Needs quorum, so every wait calls it again."""
    if host.runs_proxmox and has_quorum(host) and read_peer_record(host, host.name) != record:
        with contextlib.suppress(OSError):
            host.write(f"{SHARED}/{host.name}.json", json.dumps(dataclasses.asdict(record)))


def remove_record(host: Host) -> None:
    with contextlib.suppress(OSError):
        host.remove(f"{SHARED}/{host.name}.json")
    host.remove(LOCAL)


def read_boot_id(host: Host) -> str:
    return host.read("/proc/sys/kernel/random/boot_id").strip()
