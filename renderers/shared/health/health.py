# What would keep this node's guests from living on: for `quorate status` in /run/quorate-health, and for Prometheus.
# This continues storage-health.py.
import time

with open(ROOT + "/etc/quorate/promises.json", encoding="utf-8") as source:
    PROMISED = json.load(source)
NODE = PROMISED["node"]
listed_disks = set()
failing_replicas = set()
# Proxmox VE makes the third attempt 15 minutes after the first.
MAX_REPLICATION_FAILURES = 3
BACKUP_CACHE = "/var/cache/quorate-health-backups.json"


def guests():
    resources = api("/cluster/resources", "--type", "vm")
    vmids = {each["vmid"] for each in resources}
    absent = [guest["name"] for guest in PROMISED["guests"] if guest["vmid"] not in vmids]
    if absent:
        trouble("unknown", "missing guests", f"the cluster does not list {', '.join(absent)}, so their replicas and backups are not checked: quorate status")
    found = {each["vmid"]: each for each in resources if each["node"] == NODE}
    here = [{**found[each["vmid"]], **each} for each in PROMISED["guests"] if each["vmid"] in found]
    for guest in here:
        if guest.get("hastate") == "error":
            tell = f"ha-manager set {guest['vmid']} --state"
            file = f"{'lxc' if guest['type'] == 'lxc' else 'qemu-server'}/{guest['vmid']}.conf"
            move = f"mv /etc/pve/nodes/{NODE}/{file} /etc/pve/nodes/NODE/{file}"
            trouble("ha-error", guest["name"], f"HA has given {guest['name']} up: {tell} disabled; if its disks are on another node, {move}; {tell} started")
    for subject, check, key in ("copies", copies, "copies"), ("guests' disks", ties, "lossMinutes"), ("backups", backups, "backupHours"):
        meant = [guest for guest in here if guest[key]]
        if meant:
            look(subject, check, meant)


def copies(meant):
    jobs = {(int(job["guest"]), job["target"]): job for job in api(f"/nodes/{NODE}/replication")}
    for guest in meant:
        name = guest["name"]
        for target in sorted(set(guest["copies"]) - {NODE}):
            # last_sync is when the last good run began.
            job = jobs.get((guest["vmid"], target), {})
            if not job.get("last_sync"):
                trouble("copy-old", f"{name} on {target}", f"{target} has no copy of {name} yet, and cannot start it: pvesr status")
            else:
                age = int(time.time() - job["last_sync"])
                sample("copy_age_seconds", age, guest=name, target=target)
                if age > guest["lossMinutes"] * 60:
                    text = f"the copy of {name} on {target} is {age // 60} min old, and {guest['lossMinutes']} are promised"
                    trouble("copy-old", f"{name} on {target}", f"{text}: see /var/log/pve/replicate/{job['id']}")
                    continue
            # The kind is the same, so that no second alert follows when the replica gets too old.
            if int(job.get("fail_count", 0)) >= MAX_REPLICATION_FAILURES:
                failing_replicas.add(f"{name} on {target}")
                text = f"the replication of {name} to {target} has failed {job['fail_count']} times in a row"
                trouble("copy-old", f"{name} on {target}", f"{text}: see /var/log/pve/replicate/{job['id']}")


def ties(meant):
    stores = {each["storage"]: each for each in api(f"/nodes/{NODE}/storage")}
    for guest in meant:
        config = api(f"/nodes/{NODE}/{guest['type']}/{guest['vmid']}/config")
        for key, value in config.items():
            why = tie(guest, key, str(value), stores)
            if why and str(config.get("protection")) == "1" and not re.match("hostpci|usb|dev", key):
                tool = "pct" if guest["type"] == "lxc" else "qm"
                why += f'; the guest is protected, so run "{tool} set {guest["vmid"]} --protection 0" first, and set it to 1 afterwards'
            if why:
                trouble("tied-to-node", f"{guest['name']} {key}", f"{guest['name']} cannot start on another node, because {key} {why}")


def tie(guest, key, value, stores):
    tool, move = ("pct", "move-volume") if guest["type"] == "lxc" else ("qm", "disk move")
    change = f"{tool} set {guest['vmid']}"
    volume, *options = value.split(",")
    if re.fullmatch(r"(hostpci|usb|dev)\d+", key) and not re.search("spice|mapping=|/dev/(net/tun|fuse)(,|$)", value):
        return f"is a device of this one: {change} --delete {key}"
    if not re.fullmatch(r"rootfs|(mp|scsi|sata|ide|virtio|efidisk|tpmstate)\d+", key):
        return None
    store = stores.get(volume.split(":")[0], {})
    if volume == "none" or "cloudinit" in volume or store.get("shared") or "shared=1" in options:
        return None
    if "media=cdrom" in options:
        return f"holds an ISO of this one: {change} --{key} none,media=cdrom"
    if volume.startswith("/"):
        return f"is a folder or disk of this one: {change} --delete {key}, or give it shared=1,replicate=0 if all nodes have it"
    if store.get("type") != "zfspool":
        return f"is not on ZFS: {tool} {move} {guest['vmid']} {key} STORAGE"
    if "replicate=0" in options:
        return f"is not copied: {change} --{key} {shlex.quote(value.replace(',replicate=0', ''))}"
    return None


def find_backup_times(meant):
    """A backup server may be off at times. What it listed last counts until one of those backups is overdue."""
    keys = {guest["vmid"]: f"{PROMISED['backups']} {guest['vmid']}" for guest in PROMISED["guests"]}
    try:
        found = api(f"/nodes/{NODE}/storage/{PROMISED['backups']}/content", "--content", "backup")
        # A stale mount is listed as empty.
        if not found and any(each["storage"] == PROMISED["backups"] and not each["active"] for each in api(f"/nodes/{NODE}/storage")):
            raise OSError(f"the storage {PROMISED['backups']} is offline")
    except (OSError, subprocess.SubprocessError):
        with contextlib.suppress(*ERRORS), open(ROOT + BACKUP_CACHE, encoding="utf-8") as file:
            cache = json.load(file)
            if all(time.time() - cache[keys[guest["vmid"]]][0] <= guest["backupHours"] * 3600 for guest in meant):
                return {guest["vmid"]: cache[keys[guest["vmid"]]] for guest in meant}
        raise
    good = [each for each in found if each.get("verification", {}).get("state") != "failed"]
    newest = {vmid: sorted(each["ctime"] for each in good if int(each.get("vmid", 0)) == vmid)[-1:] for vmid in keys}
    with contextlib.suppress(OSError):
        write(BACKUP_CACHE, [json.dumps({key: newest[vmid] for vmid, key in keys.items()})])
    return newest


def backups(meant):
    newest = find_backup_times(meant)
    for guest in meant:
        name, times = guest["name"], newest[guest["vmid"]]
        age = int(time.time() - max(times, default=0))
        if times:
            sample("backup_age_seconds", age, guest=name)
        if age > guest["backupHours"] * 3600:
            text = f"the newest backup of {name} is {age // 3600} h old" if times else f"{name} has no backup"
            trouble("backup-missing", name, f"{text}: vzdump {guest['vmid']} --storage {PROMISED['backups']}")


def smart():
    disks = list_disks()
    listed_disks.update(disks)
    for disk in disks:
        unread.add(disk)
        look(f"SMART {disk}", check_disk, disk, any("megaraid," in each for each in disks))


def list_disks():
    """Returns smartctl's arguments for each disk, such as "/dev/sda" or "/dev/bus/0 -d megaraid,1"."""
    configured = read_smartd_types()
    disks = []
    for device in json.loads(run("smartctl", "--scan", "--json")).get("devices", []):
        name, kind = device["name"], device.get("type", "scsi")
        # The scan calls SATA disks "scsi" too. Passing that on would turn off the detection of their real type.
        if kind not in ("scsi", "ata", "sat", "nvme"):
            disks.append((name, kind))
        elif name not in configured:
            disks.append((name, None))
    disks += [(name, kind) for name, kinds in configured.items() if os.path.exists(ROOT + name) for kind in kinds]
    return sorted({f"{name} -d {kind}" if kind else name for name, kind in disks if "ignore" not in configured.get(name, [])})


def read_smartd_types():
    """Maps devices to their -d options in smartd.conf, where administrators list the disks that no scan finds."""
    types = {}
    if os.path.exists(ROOT + "/etc/smartd.conf"):
        with open(ROOT + "/etc/smartd.conf", encoding="utf-8", errors="replace") as file:
            text = re.sub(r"\\[ \t]*\n", " ", re.sub("#.*", "", file.read()))
        for name, options in re.findall(r"^[ \t]*(/dev/\S+)(.*)", text, re.M):
            for kind in set(re.findall(r"\s-d\s+(\S+)", options)) - {"auto", "removable"}:
                types.setdefault(os.path.realpath(name), []).append(kind)
    return types


def check_disk(disk, has_megaraid_disks):
    # Its exit code is a mask of findings. A disk that sleeps is not woken.
    said = json.loads(run("smartctl", "--json", "--info", "--health", "--nocheck=standby", *disk.split(), check=False))
    passed = said.get("smart_status", {}).get("passed")
    if passed is False:
        trouble("disk-failing", disk, f"{disk} says that it is failing: smartctl --all {disk}, and have it replaced")
    if isinstance(passed, bool):
        unread.discard(disk)
        return
    reason = "; ".join(message["string"] for message in said.get("smartctl", {}).get("messages", []))
    is_asleep = re.search("Device is in (STANDBY|SLEEP)", reason)
    has_no_smart = said.get("smart_support", {}).get("available") is False
    is_volume = " -d " not in disk and (has_no_smart or (has_megaraid_disks and "-d megaraid,N" in reason))
    if not is_asleep and not is_volume:
        advice = f'To set its type or skip it, add "{disk.split()[0]} -d TYPE" or "{disk.split()[0]} -d ignore" to /etc/smartd.conf'
        trouble("unknown", f"SMART {disk}", f"the health of {disk} is unknown: {reason or 'it reports no SMART status'}. See smartctl --all {disk}. {advice}")


def has_left(disk):
    vmid = re.search(r"/(?:vm|subvol)-(\d+)-[^/]*$", disk)
    local = ROOT + "/etc/pve/local"
    return bool(vmid) and os.path.isdir(local) and not glob.glob(f"{local}/*/{vmid[1]}.conf")


def unsaved_disks():
    """Reports the records of rescue.sh, which are named DATASET@BOOT.STATE, with + for /."""
    for path in sorted(glob.glob(ROOT + "/var/lib/quorate-rescue/*@*")):
        disk, file = os.path.basename(path).split("@")[0].replace("+", "/"), path[len(ROOT):]
        if path.endswith(".overwritten"):
            text = f"{disk} has nothing newer than its last replication, which may have reached it before it could be held; anything that its guest wrote just before this node failed is then lost"
            trouble("overwritten", disk, f"{text}: check the guest's data, then rm {file}")
        elif path.endswith(".unheld") and (has_left(disk) or not os.path.isdir(ROOT + "/etc/pve/local")):
            text = f"{disk} could not be held, so replication can overwrite what its guest wrote just before this node failed"
            trouble("unheld", disk, f"{text}: repair the pool or free space in it, and the node tries again (journalctl -u quorate-hold -u quorate-rescue); to give the data up, rm {file}")


def saved_disks():
    rescued = {}
    for line in run("zfs", "list", "-H", "-o", "name,quorate:boot,userrefs", "-t", "snapshot", "-r", *readable_pools).splitlines():
        snapshot, booted, holds = line.split("\t")
        disk = snapshot.split("@")[0]
        release = [f"zfs release quorate {snapshot}"] if booted != "-" and holds != "0" else []
        if "/quorate-rescued-" in disk:
            rescued.setdefault(disk, []).extend(release)
        # Every boot holds the disks of the node's own guests for a minute or two.
        elif release and (has_left(disk) or not booted.isdigit() or abs(time.time() - int(booted)) > 900):
            text = f"{disk} is held as it was at boot, and takes no copies until it is saved aside: free space in its pool or load its key, and run systemctl start quorate-rescue (see journalctl -u quorate-rescue)"
            trouble("held", disk, f"{text}; its unreplicated data is lost if you release it; to give it up, {release[0]}")
    for disk, releases in rescued.items():
        destroy = " && ".join([*releases, f"zfs destroy -r {disk}"])
        trouble("rescued", disk, f"{disk} is a guest's disk as it was when this node died or the guest was lost: {explain_access(disk)}; take what you need, then {destroy}")


def explain_access(disk):
    said = run("zfs", "get", "-H", "-o", "property,value", "mounted,mountpoint,acltype,keystatus,encryptionroot", disk, check=False)
    has = dict(re.findall(r"^(\w+)\t(.*)$", said, re.M))
    steps = [f"zfs load-key {has['encryptionroot']}"] if has.get("keystatus") == "unavailable" else []
    place = f"/dev/zvol/{disk}"
    if re.search(r"/quorate-rescued-\d+-(subvol|basevol)-", disk):
        place = has.get("mountpoint", f"/{disk}")
        # Earlier versions copied a disk without these properties.
        steps += [f"zfs set readonly=on acltype=posixacl xattr=sa {disk}"] if has.get("acltype") == "off" else []
        steps += [f"zfs mount {disk}"] if has.get("mounted") != "yes" else []
    return f"run {' && '.join(steps)}, and find its data in {place}" if steps else f"its data is in {place}"


def raids():
    with open(ROOT + "/proc/mdstat", encoding="utf-8") as file:
        text = file.read()
    for name in re.findall(r"^(md\S+) :.*\n.*\[U*_[U_]*\]", text, re.M):
        trouble("degraded", name, f"the RAID {name} lacks a disk: mdadm --detail /dev/{name}")
    # The container of a firmware RAID is always inactive.
    for name, state in re.findall(r"^(md\S+) : (inactive|broken).*\n(?!.*super external:\w)", text, re.M):
        trouble("degraded", name, f"the RAID {name} is {state}: mdadm --detail /dev/{name}")


def write(path, lines):
    if os.path.isdir(os.path.dirname(ROOT + path)):
        with open(ROOT + path + ".new", "w", encoding="utf-8") as file:
            file.writelines(line + "\n" for line in lines)
        os.replace(ROOT + path + ".new", ROOT + path)


if PROMISED["guests"]:
    look("guests", guests)
if shutil.which("smartctl"):
    look("SMART", smart)
look("ZFS", unsaved_disks)
check_storages(NODE, with_status=True)
if readable_pools:
    look("ZFS", saved_disks)
if os.path.exists(ROOT + "/proc/mdstat"):
    look("RAID", raids)
for about in troubles:
    sample("trouble", 1, kind=about[0], subject=about[1])
sample("health_time_seconds", int(time.time()))
write("/run/quorate-health", troubles.values())
write("/var/lib/prometheus/node-exporter/quorate-health.prom", sorted(samples))
