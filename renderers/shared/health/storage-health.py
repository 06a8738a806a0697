# Written by quorate: edit the lab, not this file.
"""
Finds the storages and pools that this node should have, and their state.

The health check continues this script. "quorate upkeep" and "quorate maintenance" run it alone.
"""
import contextlib
import functools
import glob
import json
import os
import re
import shlex
import shutil
import subprocess
import threading
from collections.abc import Callable
from concurrent.futures import Future
from typing import Any

Storages = dict[str, dict[str, Any]]

ROOT = os.environ.get("QUORATE_ROOT", "")
STORAGE_CONFIG = "/etc/pve/storage.cfg"
TIMEOUT = 30
FULL_PERCENT = 80
ERRORS = (OSError, ValueError, LookupError, TypeError, AttributeError, subprocess.SubprocessError)
troubles: dict[tuple[str, str], str] = {}
samples: list[str] = []
# Disks, pools and whole checks that gave no reading. Their alerts must stay open.
unread: set[str] = set()
# The subjects that are degraded although they have all their disks.
complete: set[str] = set()
# The troubles that an update, or the end of a maintenance, waits for.
blockers: set[tuple[str, str]] = set()


def trouble(kind: str, subject: str, text: str) -> None:
    troubles[kind, subject] = " ".join(text.split())


def block(subject: str, text: str) -> None:
    trouble("degraded", subject, text)
    blockers.add(("degraded", subject))


def sample(name: str, value: float, **labels: str) -> None:
    pairs = ",".join(f"{key}={json.dumps(re.sub('[^ -~]', '?', text))}" for key, text in labels.items())
    series = f"quorate_{name}{{{pairs}}} "
    # Two storages may name the same dataset, and node exporter rejects a repeated series.
    if not any(line.startswith(series) for line in samples):
        samples.append(f"{series}{value}")


def run(*words: str, check: bool = True) -> str:
    """Waits in a thread, because subprocess.run never returns if a dead disk keeps the process from being killed."""
    output: Future[str] = Future()

    def call() -> None:
        try:
            if any(command.endswith("\0".join(words) + "\0") for command in list_stuck_commands()):
                raise OSError(f"an earlier \"{' '.join(words)}\" still waits for a disk")
            result = subprocess.run(words, capture_output=True, text=True, timeout=TIMEOUT, check=check)
            output.set_result(result.stdout)
        except Exception as error:
            output.set_exception(error)

    thread = threading.Thread(target=call, daemon=True)
    thread.start()
    thread.join(TIMEOUT + 2)
    if not output.done():
        raise subprocess.TimeoutExpired(words, TIMEOUT)
    return output.result()


@functools.cache
def list_stuck_commands() -> list[str]:
    """The processes that have been killed but cannot exit. Repeating them would add more with every check."""
    commands = []
    for folder in glob.glob(ROOT + "/proc/[0-9]*"):
        with contextlib.suppress(OSError, ValueError), open(folder + "/status", encoding="utf-8") as status:
            # SIGKILL is the ninth bit of the pending signals.
            if re.search(r"^State:\tD.*^ShdPnd:\t\w*[13579bdf]\w\w$", status.read(), re.M | re.S):
                with open(folder + "/cmdline", encoding="utf-8") as file:
                    commands.append(file.read())
    return commands


def api(path: str, *words: str) -> Any:
    return json.loads(run("pvesh", "get", path, *words, "--output-format", "json"))


def look(subject: str, check: Callable[..., None], *given: Any) -> None:
    """What cannot be looked at is not healthy, and keeps nothing else from being looked at."""
    try:
        check(*given)
    except ERRORS as error:
        trouble("unknown", subject, f"{subject} could not be looked at: {describe_error(error)}")


def describe_error(error: Exception) -> str:
    if isinstance(error, subprocess.TimeoutExpired):
        return f"{shlex.join(error.cmd)} timed out"
    if isinstance(error, subprocess.CalledProcessError):
        last_line = (error.stderr or "").strip().rpartition("\n")[2]
        return f"{shlex.join(error.cmd)} failed: {last_line or f'exit status {error.returncode}'}"
    return str(error)


def check_storages(node: str, with_status: bool) -> None:
    """Pools without a storage are checked too, but only while they exist."""
    storages: Storages = {}
    if shutil.which("pvesh") or os.path.exists(ROOT + "/etc/pve/.version"):
        look("storages", find_storages, node, with_status, storages)
    zfs = [each for each in storages.values() if each.get("type") == "zfspool"]
    lvm = [each for each in storages.values() if "vgname" in each]
    if shutil.which("zpool") or any(shutil.which("zfs") or not each.get("active") for each in zfs):
        look("ZFS", check_zfs_pools, node, storages)
    if shutil.which("lvs") or lvm:
        look("LVM", check_lvm, node, storages)
    blockers.update(("unknown", check) for check, expected in (("ZFS", zfs), ("LVM", lvm)) if expected)
    for name, storage in storages.items():
        if "active" in storage:
            look("storages", check_status, node, name, storage)


def find_storages(node: str, with_status: bool, storages: Storages) -> None:
    """Adds the node's enabled storages for guests. The file still names their pools if the query hangs."""
    unread.update(("ZFS", "LVM"))
    with contextlib.suppress(FileNotFoundError):
        with open(ROOT + STORAGE_CONFIG, encoding="utf-8", errors="replace") as file:
            storages.update(parse_pool_storages(file.read(), node))
        unread.difference_update(("ZFS", "LVM"))
        if not with_status:
            return
    # The query activates storages, as pvestatd does anyway. The filter keeps it away from backup servers.
    for status in api(f"/nodes/{node}/storage", "--content", "images,rootdir"):
        if status.get("enabled", 1) and is_for_guests(status):
            storages[status["storage"]] = {**storages.get(status["storage"], {}), **status}
    unread.difference_update(("ZFS", "LVM"))


def parse_pool_storages(text: str, node: str) -> Storages:
    storages = {}
    sections = r"^(zfspool|lvmthin|lvm):[ \t]*(\S+).*((?:\n[ \t].*)*)"
    for kind, name, body in re.findall(sections, re.sub(r"(?m)^[ \t]*#.*\n?", "", text), re.M):
        storage = {**dict(re.findall(r"^[ \t]+(\S+)[ \t]*(.*?)\s*?$", body, re.M)), "type": kind}
        is_here = node in re.split(r"[,;\s]+", storage.get("nodes") or node)
        if is_here and storage.get("disable", "0") in ("0", "no", "off", "false") and is_for_guests(storage):
            storages[name] = storage
    return storages


def is_for_guests(storage: dict[str, Any]) -> bool:
    return re.search("images|rootdir", storage.get("content", "images")) is not None


def find_pool(name: str, storage: dict[str, Any]) -> str:
    """Returns the subject of the pool or volume group that holds the storage, or an empty text."""
    if storage.get("type") == "zfspool":
        return str(storage.get("pool", name)).split("/")[0]
    if "thinpool" in storage:
        return f"{storage['vgname']}/{storage['thinpool']}"
    # A shared volume group is on a server, which may be a guest that starts only after the node is ready.
    is_local_group = "vgname" in storage and str(storage.get("shared", 0)) == "0" and "base" not in storage
    return f"the volume group {storage['vgname']}" if is_local_group else ""


def describe_pool(pool: str, storages: Storages) -> str:
    names = [name for name, storage in storages.items() if find_pool(name, storage) == pool]
    title = pool if pool.startswith("the ") else f"the pool {pool}"
    return title if names in ([], [pool]) else f"{title} (storage {', '.join(names)})"


def advise_to_disable(node: str) -> str:
    return f'If no guest on {node} uses the storage, limit its "nodes" or disable it'


def check_status(node: str, name: str, storage: dict[str, Any]) -> None:
    """Leaves out what the storage's pool has reported, so that one cause gives one alert."""
    subject, pool = f"the storage {name}", find_pool(name, storage)
    if not storage["active"]:
        unread.add(subject)
        if pool not in unread:
            advice = f"pvesm status --storage {name} shows why. {advise_to_disable(node)}"
            trouble("degraded", subject, f"{subject} is not active: {advice}")
        if storage.get("shared"):
            complete.add(subject)
    elif storage.get("type") == "zfspool" and (dataset := storage.get("pool", name)) not in readable_pools:
        # A quota can make a dataset full while its pool has room.
        percent = find_percent(storage.get("used", 0), storage["avail"])
        sample("pool_used_percent", percent, pool=dataset, part="data")
        if ("filling-up", f"{pool} data") in troubles and percent >= FULL_PERCENT:
            unread.add(f"{subject} data")
        else:
            report_fullness(subject, f"{subject} ({dataset})", "data", percent, f"zfs list -o space,quota -r {dataset}")


def find_percent(used: str | int, available: str | int) -> float:
    return 1000 * int(used) // max(int(used) + int(available), 1) / 10


def report_fullness(subject: str, title: str, part: str, percent: float, remedy: str) -> None:
    if percent >= FULL_PERCENT:
        trouble("filling-up", f"{subject} {part}", f"{title} has used {percent:.0f} % of its room for {part}: {remedy}")


def check_fullness(pool: str, storages: Storages, part: str, percent: float, remedy: str) -> None:
    sample("pool_used_percent", percent, pool=pool, part=part)
    report_fullness(pool, describe_pool(pool, storages), part, percent, remedy)


# The ZFS pools that can be read. A command for any other pool may never return.
readable_pools: list[str] = []


def check_zfs_pools(node: str, storages: Storages) -> None:
    listed = run("zpool", "list", "-H", "-o", "name,health")
    states = {name: state for name, state, *_ in (line.split("\t") for line in listed.splitlines())}
    for name, storage in storages.items():
        pool = find_pool(name, storage)
        # Without storage.cfg, the pool's name is only a guess.
        if storage.get("type") == "zfspool" and pool not in states and ("pool" in storage or not storage["active"]):
            unread.add(pool)
            advice = f"check its disks, and run zpool import {pool}. {advise_to_disable(node)}"
            block(pool, f"{describe_pool(pool, storages)} is missing: {advice}")
    for pool, state in states.items():
        if state in ("ONLINE", "DEGRADED"):
            readable_pools.append(pool)
        else:
            unread.add(pool)
        if state != "ONLINE":
            clear = f"zpool clear {pool} && {format_scrub(pool)}"
            repair = f"; reconnect its disks, and run {clear}" if state == "SUSPENDED" else ""
            block(pool, f"{describe_pool(pool, storages)} is {state}: zpool status {pool}{repair}")
    if not readable_pools:
        return
    look("ZFS", check_zfs_space, storages)
    for section in re.split(r"(?m)^ *pool: ", run("zpool", "status", *readable_pools))[1:]:
        pool, _, status = section.partition("\n")
        check_zfs_status(pool, states[pool], status, describe_pool(pool, storages))


def format_scrub(pool: str) -> str:
    return f"zpool scrub -w {pool} && zpool scrub -w {pool} (twice, as ZFS lists the errors of two scrubs)"


def check_zfs_space(storages: Storages) -> None:
    """The capacity of "zpool list" leaves out reservations and quotas, which Proxmox VE counts."""
    for line in run("zfs", "list", "-H", "-p", "-o", "name,used,available", *readable_pools).splitlines():
        pool, used, available = line.split("\t")
        check_fullness(pool, storages, "data", find_percent(used, available), f"zfs list -o space -r {pool}")


def check_zfs_status(pool: str, state: str, status: str, title: str) -> None:
    """Reads the full status, because "zpool status -x" also lists pools with corrected errors."""
    lost = re.findall(r"^\t +(\S+) +(?:FAULTED|UNAVAIL|REMOVED)\b", status, re.M)
    is_resilvering = re.search(r"resilver( \(\S+\))? in progress", status)
    is_damaged = re.search(r"^errors: (\d+ data errors|Permanent errors)", status, re.M)
    facts = [f"is {state}"] if state != "ONLINE" else []
    if not facts and not lost:
        complete.add(pool)
    facts += ["is resilvering"] if is_resilvering else []
    facts += ["has damaged data"] if is_damaged else []
    advice = f"zpool status {pool}"
    if is_damaged:
        advice = f"restore or delete what zpool status -v {pool} lists, and run {format_scrub(pool)}"
    if facts:
        block(pool, f"{title} {' and '.join(facts)}: {advice}")
    elif lost:
        # A pool stays ONLINE without a spare or a cache disk, and no data is at risk.
        trouble("degraded", pool, f"{title} has lost the spare or cache disk {', '.join(lost)}: {advice}")


def list_lvm(program: str, columns: str, *words: str) -> list[list[str]]:
    lines = run(program, "--noheadings", "--separator", ":", *words, "-o", columns).splitlines()
    rows = [(line.strip() + ":" * columns.count(",")).split(":") for line in lines if line.strip()]
    return [["" if cell == "-" else cell for cell in row[: columns.count(",") + 1]] for row in rows]


def check_lvm(node: str, storages: Storages) -> None:
    expected = {find_pool(name, storage): storage for name, storage in storages.items() if "vgname" in storage}
    columns = "lv_full_name,data_percent,metadata_percent,lv_health_status,vg_missing_pv_count"
    found = {""}
    for pool, data, metadata, health, lost in list_lvm("lvs", columns, "--select", "segtype=thin-pool"):
        found.add(pool)
        is_partial = health == "partial" or int(lost or 0) > 0
        if is_partial:
            report_lost_volume(pool.split("/")[0])
        check_thin_pool(pool, data, metadata, health, storages)
        if not data and not health and not is_partial and pool in expected:
            block(pool, f"{describe_pool(pool, storages)} is not active: lvchange -ay {pool}")
    # lvs does not list an empty volume group.
    if any(pool.startswith("the ") for pool in expected):
        for group, lost in list_lvm("vgs", "vg_name,vg_missing_pv_count"):
            found.add(f"the volume group {group}")
            if int(lost) > 0:
                report_lost_volume(group)
    for pool in expected.keys() - found:
        unread.update((pool, f"the volume group {expected[pool]['vgname']}"))
        advice = f"look for its disks with pvs. {advise_to_disable(node)}"
        block(pool, f"{describe_pool(pool, storages)} is missing: {advice}")


def report_lost_volume(group: str) -> None:
    block(f"the volume group {group}", f"the volume group {group} lacks a disk: reconnect the one that pvs reports")


def check_thin_pool(pool: str, data: str, metadata: str, health: str, storages: Storages) -> None:
    has_storage = any(find_pool(*each) == pool for each in storages.items())
    repair = f"reboot. If the pool is then inactive, run lvconvert --repair {pool}"
    is_out_of_metadata = health == "metadata_read_only" and bool(data) and float(metadata or 0) >= FULL_PERCENT
    if data and metadata:
        extend = f"delete disks or snapshots, or run lvextend --extents +50%FREE {pool}"
        check_fullness(pool, storages, "data", 100.0 if health == "out_of_data" else float(data), extend)
        extend = f"lvextend --poolmetadatasize +1G {pool}"
        if is_out_of_metadata:
            extend = f"it is read-only, so run {extend}, and {repair}"
        check_fullness(pool, storages, "metadata", float(metadata), extend)
    # A pool whose storage is disabled may be inactive for good.
    elif health or has_storage or not os.path.exists(ROOT + STORAGE_CONFIG):
        unread.add(pool)
    if health not in ("", "partial", "out_of_data") and not is_out_of_metadata:
        state = {"failed": "has failed", "metadata_read_only": "is read-only"}.get(health, f'reports "{health}"')
        block(pool, f"{describe_pool(pool, storages)} {state}: fix what journalctl -k reports, and {repair}")


def print_blockers() -> None:
    """Does not wait for storages on servers, because a server may be a guest that the node has yet to start."""
    link = ROOT + "/etc/pve/local"
    node = os.path.basename(os.readlink(link)) if os.path.islink(link) else os.uname().nodename.split(".")[0]
    check_storages(node, with_status=False)
    for key in sorted(troubles.keys() & (blockers | {("unknown", "storages")})):
        print(troubles[key])
