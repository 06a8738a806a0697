"""The cluster's guests, and the order in which they start. Reading them needs no quorum."""
import glob
import os
import re
from dataclasses import dataclass, field

from host import Host

# Like pve-guests at a node's shutdown.
DEFAULT_TIMEOUT = 180
UNORDERED = 2**63
SERVER_TIER, ORDINARY_TIER = 2, 3
DISK_KEYS = r"(?:rootfs|(?:mp|ide|sata|scsi|virtio|efidisk|tpmstate)\d+|lxc\.mount\.entry)"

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
    # Its host name and its static addresses.
    addresses: set[str]
    # The VMIDs of the guests that it needs, directly or indirectly.
    needs: set[int] = field(default_factory=set)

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
    servers = find_storage_servers(host, guests)
    for server in (guests[vmid] for vmid in servers.values()):
        server.rank = (min(server.rank[0], SERVER_TIER), *server.rank[1:])
    for vmid, guest in sorted(guests.items()):
        used = sorted(servers[storage] for storage in guest.storages & servers.keys())
        for needed in (*planned.get(vmid, {}).get("needs", []), *used):
            add_dependency(guests, vmid, needed)
    # A guest needs more guests than any of those do.
    for guest in sorted(guests.values(), key=lambda each: -len(each.needs)):
        tier, order, depth = guest.rank
        for needed in guest.needs:
            guests[needed].rank = min(guests[needed].rank, (tier, order, depth - 1))
    return guests


def find_storage_servers(host: Host, guests: dict[int, Guest]) -> dict[str, int]:
    """Maps storage IDs to VMIDs. The lab may not name a storage, or its server."""
    servers = {storage: each["vmid"] for each in host.settings["guests"] for storage in each.get("serves", [])}
    pattern = r"^\w+: *(\S+)(?:\n[ \t].*)*?\n[ \t]+(?:server|portal) +(\S+)"
    for storage, address in re.findall(pattern, host.read("/etc/pve/storage.cfg"), re.M):
        for vmid in sorted(vmid for vmid, guest in guests.items() if address.lower() in guest.addresses):
            servers.setdefault(storage, vmid)
    return {storage: vmid for storage, vmid in servers.items() if vmid in guests}


def add_dependency(guests: dict[int, Guest], vmid: int, needed: int) -> None:
    """Leaves out one that would close a cycle."""
    if needed in guests and vmid not in {needed, *guests[needed].needs}:
        for guest in guests.values():
            if vmid in {guest.vmid, *guest.needs}:
                guest.needs |= {needed, *guests[needed].needs}


def parse_guest(vmid: int, node: str, is_container: bool, config: str, tier: int) -> Guest:
    current = re.split(r"^\[", config, flags=re.M)[0]
    keys = dict(re.findall(r"^(\w+): (.*)$", current, re.M))
    startup = {key or "order": int(value) for key, value in re.findall(r"(?:(\w+)=)?(\d+)", keys.get("startup", ""))}
    volumes = re.findall(rf"^{DISK_KEYS}: (?:\w+=)?(?:([\w.-]+):|/+mnt/+pve/+([^/,\s]+))", current, re.M)
    name = keys.get("hostname") or keys.get("name") or str(vmid)
    rank = (tier, startup.get("order", UNORDERED), 0)
    storages = {volume or folder for volume, folder in volumes}
    addresses = {name, *re.findall(r"\bip6?=([^,/\s]+)/", current)}
    timeout = startup.get("down", DEFAULT_TIMEOUT)
    return Guest(vmid, node, is_container, name, timeout, storages, rank, {each.lower() for each in addresses})


def list_running(host: Host, guests: dict[int, Guest]) -> list[int]:
    """Looks where Proxmox VE looks, because its commands need a second to start."""
    containers = {int(vmid) for vmid in re.findall(r"@/var/lib/lxc/(\d+)/command$", host.read("/proc/net/unix"), re.M)}
    local = [vmid for vmid, guest in sorted(guests.items()) if guest.node == host.name]
    return [vmid for vmid in local if vmid in containers or find_vm_pid(host, vmid) is not None]


def find_vm_pid(host: Host, vmid: int) -> int | None:
    pid = host.read(f"/run/qemu-server/{vmid}.pid").strip()
    is_running = pid.isdigit() and f"{os.sep}{vmid}.pid" in host.read(f"/proc/{pid}/cmdline")
    return int(pid) if is_running else None
