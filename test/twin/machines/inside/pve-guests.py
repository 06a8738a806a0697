#!/usr/bin/python3
"""A stand-in for what Proxmox VE does with guests: pvesh, pct, qm, pvesm, pvesr, ha-manager and vzdump, by the name it is called.

It follows pve-ha-manager 5.2.0, pve-guest-common 6.0.2 and pve-container 6.1.10. A disk is a line of text, and no guest really runs.
What the daemons do by the clock is done by "pvesr run" and "ha-manager round".
"""
import glob
import json
import os
import re
import sys
import time

PVE = os.environ.get("QUORATE_ROOT", "") + "/etc/pve/"
HERE = os.environ.get("NODE") or os.uname().nodename
words = sys.argv[1:]
options = {key[2:]: value for key, value in zip(words, words[1:]) if key.startswith("--")}


def read(name, otherwise=""):
    return open(PVE + name).read() if os.path.exists(PVE + name) else otherwise


def write(name, text):
    os.makedirs(os.path.dirname(PVE + name), exist_ok=True)
    with open(PVE + name, "w") as file:
        file.write(text)


def sections(name):
    found = re.findall(r"^\S+: (\S+)\n((?:\t.*\n)*)", read(name), re.M)
    return {key: dict(re.findall(r"\t(\S+) (.*)", body)) for key, body in found}


def guests():
    paths = (path[len(PVE):] for path in sorted(glob.glob(PVE + "nodes/*/*/*.conf")))
    return {os.path.basename(path)[:-5]: path for path in paths}


def node_of(vmid):
    return guests()[vmid].split("/")[1]


def config(text):
    return dict(re.findall(r"^([\w.]+): (.*)$", text, re.M))


def jobs(vmid):
    return {key: job for key, job in sections("replication.cfg").items() if key.startswith(vmid + "-")}


def move(vmid, to):
    """The job to where it goes is turned round, and all get a new source."""
    origin, path = node_of(vmid), guests()[vmid]
    os.makedirs(os.path.dirname(PVE + path.replace(origin, to)), exist_ok=True)
    os.rename(PVE + path, PVE + path.replace(origin, to))
    turned = lambda job: re.sub("source .*", "source " + to, job[0].replace(f"target {to}\n", f"target {origin}\n"))
    write("replication.cfg", re.sub(rf"local: {vmid}-\d+\n(\t.*\n)*", turned, read("replication.cfg")))


def copy(vmid, to):
    state["disks"][f"{to} {vmid}"] = state["disks"].get(f"{node_of(vmid)} {vmid}", "")
    state["synced"][f"{to} {vmid}"] = int(time.time())


def ha_round(dead):
    """Of the allowed nodes of highest priority the one with the fewest guests, then the first by name. It knows nothing of copies."""
    managed = sorted(sections("ha/resources.cfg"), key=lambda vmid: ("/lxc/" not in guests()[vmid], vmid))
    usable = set(os.listdir(PVE + "nodes")) - set(dead) - set(state["maintenance"])
    for vmid in managed:
        origin = node_of(vmid)
        rule = next((rule for rule in sections("ha/rules.cfg").values() if re.search(rf":{vmid}\b", rule["resources"])), {})
        ranks = {node: int(rank or 0) for node, rank in re.findall(r"([\w-]+):?(\d*)", rule.get("nodes", ""))}
        allowed = [node for node in usable if node in ranks or rule.get("strict") != "1"]
        if state["home"].get(vmid) in usable:
            to = state["home"].pop(vmid)
        elif origin in usable or not allowed:
            continue
        else:
            to = min(allowed, key=lambda node: (-ranks.get(node, -1), [node_of(each) for each in managed].count(node), node))
        if origin in state["maintenance"]:
            state["home"][vmid] = origin
        if origin not in dead:
            copy(vmid, to)
        move(vmid, to)
        state["status"][vmid] = "running" if f"{to} {vmid}" in state["disks"] else "error"


def resource(vmid, path):
    status = state["status"].get(vmid, "stopped")
    ha = {"hastate": "error" if status == "error" else "started"} if vmid in sections("ha/resources.cfg") else {}
    said = {key: value for key, value in config(read(path)).items() if key in ("tags", "lock")}
    said["maxmem"] = int(config(read(path)).get("memory", 512)) * 2**20
    return {"vmid": int(vmid), "type": "lxc" if "/lxc/" in path else "qemu", "node": node_of(vmid), "status": status, **ha, **said}


def get(path):
    if path in state["answers"]:
        return state["answers"][path]
    match path.split("/")[1:]:
        case ["cluster", "resources"]:
            return [resource(*each) for each in guests().items()]
        case ["cluster", "backup"]:
            return list(sections("jobs.cfg").values())
        case ["cluster", "options"]:
            return config(read("datacenter.cfg"))
        case ["nodes", _, "status"]:
            return {"memory": {"total": 2**34, "used": 2**32}}
        case ["nodes", _, "tasks"]:
            return []
        case ["nodes", _, "storage"]:
            room = {"active": 1, "avail": 2**36, "shared": 0, "total": 2**37}
            return [{"storage": "tank", "type": "zfspool", "content": "rootdir,images", **room}, {"storage": "safe", "active": 1, "content": "backup", "shared": 1}]
        case ["nodes", _, "storage", storage, "content"]:
            need_storage(storage)
            return [each for each in state["backups"].values() if options.get("vmid") in (None, str(each["vmid"]))]
        case ["nodes", _, _, vmid, "config"]:
            return config(read(guests()[vmid]))
        case ["nodes", node, "replication"]:
            own = [(vmid, key, job) for vmid in guests() if node_of(vmid) == node for key, job in jobs(vmid).items()]
            return [{**job, "id": key, "guest": int(vmid), "fail_count": 0, "last_sync": state["synced"].get(f"{job['target']} {vmid}", 0)} for vmid, key, job in own]
    not_implemented()


def not_implemented():
    sys.exit(f"{os.path.basename(sys.argv[0])} {' '.join(words)} is not implemented by this test double")


def need_storage(name):
    if name not in ("tank", "safe", *sections("storage.cfg")):
        sys.exit(f"storage '{name}' does not exist")


def kind(vmid):
    return "CT" if "/lxc/" in guests()[vmid] else "VM"


def is_running(vmid):
    return state["status"].get(vmid) == "running"


def restore(folder, vmid, volume):
    if vmid in guests():
        sys.exit(f"{kind(vmid)} {vmid} already exists on node '{node_of(vmid)}'")
    backup = state["backups"][volume]
    if backup.get("broken"):
        if folder == "qemu-server":
            write(f"nodes/{HERE}/{folder}/{vmid}.conf", "")
        sys.exit(f"unable to restore {vmid}: the archive is damaged")
    lines = config(backup["config"].replace(f"-{backup['vmid']}-", f"-{vmid}-"))
    given = {key: value for key, value in options.items() if re.match("net|onboot|protection|tags", key)}
    if folder == "lxc" and "unique" in options:
        given = {key: value for key, value in given.items() if not key.startswith("net")}
    if "rootfs" in options:
        lines = {key: value for key, value in lines.items() if not key.startswith("mp")}
    write(f"nodes/{HERE}/{folder}/{vmid}.conf", "".join(f"{key}: {value}\n" for key, value in {**lines, **given}.items()))


kept = read("stand-in.json", "{}")
state = {key: json.loads(kept).get(key, {}) for key in "answers backups disks home maintenance started status synced".split()}
match [os.path.basename(sys.argv[0]), *words]:
    case ["pvesh", "get", path, *_]:
        print(json.dumps(get(path)))
        sys.exit()
    case ["pvesh", "create", path, *_] if path.endswith(("/stopall", "/startall")):
        for each in options["vms"].split(","):
            if node_of(each) == HERE and (path.endswith("/stopall") or options.get("force") == "1"):
                state["status"][each] = "stopped" if path.endswith("/stopall") else "running"
    case ["pvesr", "run" | "schedule-now", *_]:
        for each in guests():
            for own_job in jobs(each).values() if node_of(each) == HERE else []:
                copy(each, own_job["target"])
    case ["ha-manager", "round", *gone]:
        ha_round(gone)
    case ["ha-manager", "crm-command", "node-maintenance", how, name]:
        if name not in os.listdir(PVE + "nodes"):
            sys.exit(f"no such cluster node '{name}'")
        state["maintenance"] = {name: True} if how == "enable" else {}
        ha_round([])
    case ["vzdump", number, *_]:
        if node_of(number) == HERE:
            need_storage(options["storage"])
            kind = "lxc" if "/lxc/" in str(guests()[number]) else "qemu"
            name = f"{options['storage']}:backup/vzdump-{kind}-{number}-{len(state['backups'])}"
            state["backups"][name] = {"volid": name, "vmid": int(number), "ctime": time.time(), "config": read(guests()[number])}
            print(f"INFO: Finished Backup of VM {number} (00:00:01)")
    case ["pvesm", "extractconfig", name]:
        print(state["backups"][name]["config"])
    case ["pct", "restore", number, name, *_]:
        restore("lxc", number, name)
    case ["qm", "create", number, "--archive", name, *_]:
        restore("qemu-server", number, name)
    case [_, "migrate", number, name, *more]:
        if node_of(number) != HERE or not {"--online", "--restart"} & set(more):
            sys.exit("can't migrate")
        copy(number, name)
        move(number, name)
    case [_, "start", number]:
        if is_running(number):
            sys.exit(f"{kind(number)} {number} already running")
        state["status"][number], state["started"][number] = "running", read(guests()[number])
    case [program, "stop", number]:
        if program == "pct" and not is_running(number):
            sys.exit(f"CT {number} not running")
        state["status"][number] = "stopped"
    case [program, "destroy", number]:
        if is_running(number):
            sys.exit(f"unable to destroy CT {number} - container is running" if program == "pct" else f"VM {number} is running - destroy failed")
        if jobs(number) or "protection: 1" in read(guests()[number]):
            sys.exit(f"unable to destroy {number}")
        os.remove(PVE + guests()[number])
    case ["pct", "exec", number, "--", "write", line]:
        state["disks"][f"{HERE} {number}"] = line
    case ["pct", "exec", number, "--", "read"]:
        print(state["disks"][f"{HERE} {number}"])
    case ["pct", "exec", number, *_] if not is_running(number):
        sys.exit(f"container '{number}' not running!")
    case ["qm", "agent", number, *_] | ["qm", "guest", "exec", number, *_] if not is_running(number):
        sys.exit(f"VM {number} is not running")
    case ["pct", "exec", _, *more] | ["qm", "agent", _, *more]:
        sys.exit("false" in more)
    case ["qm", "guest", "exec", _, *more]:
        print(json.dumps({"exited": 1, "exitcode": int("false" in more)}))
    case [program, *_]:
        # What a twin has by itself.
        twins = f"/usr/{'bin' if program == 'pvesh' else 'sbin'}/{program}.twin"
        if not os.path.exists(twins):
            not_implemented()
        os.execv(twins, sys.argv)
if json.dumps(state) != kept:
    write("stand-in.json", json.dumps(state))
