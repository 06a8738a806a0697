"""The cluster's guests, and the order in which they start. Reading them needs no quorum."""
import glob
import os
import re
from dataclasses import dataclass

from host import Host

# Like pve-guests at a node's shutdown.
DEFAULT_TIMEOUT = 180
UNORDERED = 2**63
ORDINARY_TIER = 3
DISK_KEYS = r"(?:rootfs|(?:mp|ide|sata|scsi|virtio|efidisk|tpmstate)\d+)"

# A guest starts after all guests with a lower rank, and stops before them.
Rank = tuple[int, int, int]


@dataclass
class Guest:
    vmid: int
    node: str
    is_container: bool
    name: str
    timeout: int
    storages: set[str]
    rank: Rank

    @property
    def resource(self) -> str:
        return f"{'ct' if self.is_container else 'vm'}:{self.vmid}"


def read_guests(host: Host) -> dict[int, Guest]:
    """
    Routers come first, then name servers, storage servers and the rest. Proxmox VE's startup order applies within each
    tier. A guest moves ahead of the guests that need it. shutdown-time.ts has the same rule.
    """
    planned = {guest["vmid"]: guest for guest in host.settings["guests"]}
    guests = {}
    for path in glob.glob(host.path("/etc/pve/nodes/*/*/*.conf")):
        match = re.search(r"/nodes/([^/]+)/(lxc|qemu-server)/(\d+)\.conf$", path)
        if match:
            vmid, config = int(match[3]), host.read(path[len(host.root) :])
            tier = planned.get(vmid, {}).get("tier", ORDINARY_TIER)
            guests[vmid] = parse_guest(vmid, match[1], match[2] == "lxc", config, tier)
    # The lab lists each guest after those that it needs.
    for vmid in reversed([vmid for vmid in planned if vmid in guests]):
        tier, order, depth = guests[vmid].rank
        for needed in guests.keys() & planned[vmid]["needs"]:
            guests[needed].rank = min(guests[needed].rank, (tier, order, depth - 1))
    return guests


def parse_guest(vmid: int, node: str, is_container: bool, config: str, tier: int) -> Guest:
    current = re.split(r"^\[", config, flags=re.M)[0]
    keys = dict(re.findall(r"^(\w+): (.*)$", current, re.M))
    startup = {key or "order": int(value) for key, value in re.findall(r"(?:(\w+)=)?(\d+)", keys.get("startup", ""))}
    volumes = re.findall(rf"^{DISK_KEYS}: (?:\w+=)?(?:([\w.-]+):|/mnt/pve/([^/,\s]+))", current, re.M)
    name = keys.get("hostname") or keys.get("name") or str(vmid)
    rank = (tier, startup.get("order", UNORDERED), 0)
    storages = {volume or folder for volume, folder in volumes}
    return Guest(vmid, node, is_container, name, startup.get("down", DEFAULT_TIMEOUT), storages, rank)


def list_running(host: Host, guests: dict[int, Guest]) -> list[int]:
    """Looks where Proxmox VE looks, because its commands need a second to start."""
    containers = {int(vmid) for vmid in re.findall(r"@/var/lib/lxc/(\d+)/command$", host.read("/proc/net/unix"), re.M)}
    local = [vmid for vmid, guest in sorted(guests.items()) if guest.node == host.name]
    return [vmid for vmid in local if vmid in containers or find_vm_pid(host, vmid) is not None]


def find_vm_pid(host: Host, vmid: int) -> int | None:
    pid = host.read(f"/run/qemu-server/{vmid}.pid").strip()
    is_running = pid.isdigit() and f"{os.sep}{vmid}.pid" in host.read(f"/proc/{pid}/cmdline")
    return int(pid) if is_running else None
