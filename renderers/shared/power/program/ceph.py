"""Each node sets noout on its own CRUSH host, so a node that stays away keeps its flag."""
import glob

from host import Host
from record import Record, save_record

SECONDS = 20


def has_daemons(host: Host, kind: str = "*") -> bool:
    return bool(glob.glob(host.path(f"/var/lib/ceph/{kind}/ceph-*")))


def list_monitors(host: Host) -> set[str]:
    dump = host.run_json("ceph", "mon", "dump", "--format", "json", seconds=SECONDS) or {}
    return {monitor["name"] for monitor in dump.get("mons", [])}


def read_health_checks(host: Host) -> set[str] | None:
    health = host.run_json("ceph", "health", "--format", "json", seconds=SECONDS)
    return None if health is None else set(health.get("checks", {}))


def has_noout(host: Host) -> bool | None:
    """None if Ceph does not answer."""
    dump = host.run_json("ceph", "osd", "dump", "--format", "json", seconds=SECONDS)
    return None if dump is None else "noout" in dump.get("crush_node_flags", {}).get(host.name, [])


def set_noout(host: Host, record: Record) -> bool:
    """Returns whether the flag is set. One that an administrator has set is not recorded, and so stays."""
    was_set = has_noout(host)
    if was_set is not False:
        return was_set is True
    record.has_set_noout = True
    save_record(host, record)
    return host.run("ceph", "osd", "set-group", "noout", host.name, seconds=SECONDS) is not None


def unset_noout(host: Host) -> bool:
    return host.run("ceph", "osd", "unset-group", "noout", host.name, seconds=SECONDS) is not None
