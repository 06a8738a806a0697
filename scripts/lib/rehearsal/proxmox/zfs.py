#!/usr/bin/python3 -IS
"""A test double for ZFS, backed by directories. Install it as zfs, zpool and mount.zfs in /usr/sbin.

It supports the calls that Proxmox VE makes for containers on a zfspool storage, and those of quorate's own scripts.
Every other call exits with 2. It starts with the datasets in /var/lib/zfs-double/datasets.
It needs rsync and GNU tar. The contract rows in test/proxmox/contract/rows/zfs.ts compare it with OpenZFS.

A dataset is the directory of its name. A snapshot is a copy that shares unchanged files with the previous snapshot.
Unlike in ZFS:
- There are no zvols, clones or encryption, and neither quotas nor readonly are enforced.
- A pool is always imported, healthy and empty.
- A snapshot is not atomic, and misses a write that keeps both the size and the modification time of a file.
- Streams have a format of their own.
"""
import fcntl
import json
import os
import sys
import time
from contextlib import contextmanager
from functools import cache

POOL_BYTES = 100 * 2**30
EMPTY_BYTES = 96 * 2**10
ROOT = os.environ.get("QUORATE_ROOT", "")
HOME = f"{ROOT}/var/lib/zfs-double"
STATE = f"{HOME}/state.json"
STREAM_MAGIC = b"zfs test double stream\n"
TAR = ["tar", "--numeric-owner", "--xattrs", "--xattrs-include=*", "--acls"]
NATIVE_DEFAULTS = {"refquota": "0", "acltype": "off", "xattr": "on", "readonly": "off"}
ACL_ALIASES = {"posixacl": "posix", "noacl": "off"}


class ZfsError(Exception):
    """A failure that ZFS has too."""


class Unsupported(Exception):
    """A call that this double does not simulate."""


def parse_options(args, spec):
    """Like getopt, with options after operands too. Returns the list of values of each option, and the operands."""
    options, operands, rest = {}, [], list(args)
    while rest:
        arg = rest.pop(0)
        if arg == "--":
            return options, operands + rest
        if not arg.startswith("-"):
            operands.append(arg)
            continue
        for end, letter in enumerate(arg[1:], 2):
            if letter not in spec:
                raise Unsupported(f"option -{letter}")
            has_value = f"{letter}:" in spec
            options.setdefault(letter, []).append((arg[end:] or rest.pop(0)) if has_value else True)
            if has_value:
                break
    return options, operands


def comma_list(options, letter, default):
    return ",".join(options.get(letter, [default])).split(",")


def spawn(command, **streams):
    # Imported late, because pvestatd calls this program several times every ten seconds.
    import subprocess

    return subprocess.Popen(command, **streams)


def wait_for(process, accepted=(0,)):
    if process.wait() not in accepted:
        raise ZfsError(f"zfs test double: {process.args[0]} exited with {process.returncode}")


def run(*command, accepted=(0,)):
    reader, writer = os.pipe()
    process = spawn(command, stdout=writer)
    os.close(writer)
    with open(reader) as output:
        text = output.read()
    wait_for(process, accepted)
    return text


def mirror(source, target, *options):
    os.makedirs(target, exist_ok=True)
    command = ["rsync", "-aHAXS", "--numeric-ids", "--delete", "--modify-window=-1", *options, f"{source}/", f"{target}/"]
    # 24 means that a running container removed a file meanwhile.
    return run(*command, accepted=(0, 24))


def remove_tree(*paths):
    run("rm", "-rf", "--one-file-system", "--", *paths)


# State: datasets by name, each with its properties and its snapshots from oldest to newest.


def new_guid():
    return str(int.from_bytes(os.urandom(8), "big"))


def new_dataset(properties, tree=None):
    """`tree` names the directory that has the files while the dataset is not mounted."""
    return {"properties": properties, "snapshots": [], "tree": tree}


def read_state():
    try:
        with open(STATE) as file:
            return json.load(file)
    except FileNotFoundError:
        return initial_state()


def initial_state():
    with open(f"{HOME}/datasets") as file:
        paths = [name.split("/") for name in file.read().split()]
    for path in paths:
        os.makedirs("/".join([ROOT, *path]), exist_ok=True)
    return {"/".join(path[:end]): new_dataset({}) for path in paths for end in range(1, len(path) + 1)}


def pool_names(state):
    return [name for name in state if "/" not in name]


@contextmanager
def edit_state():
    """Saves after a failure too, because files may have been removed by then. Readers take no lock."""
    os.makedirs(f"{HOME}/trees", exist_ok=True)
    with open(f"{HOME}/lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        state = read_state()
        try:
            yield state
        finally:
            with open(f"{STATE}.new", "w") as file:
                json.dump(state, file)
            os.replace(f"{STATE}.new", STATE)


def find(state, name):
    """Returns the dataset, and the snapshot if the name has an @."""
    path, is_snapshot, short_name = name.partition("@")
    dataset = state.get(path)
    snapshot = dataset and next((each for each in dataset["snapshots"] if each["name"] == short_name), None)
    if not dataset or (is_snapshot and not snapshot):
        raise ZfsError(f"cannot open '{name}': dataset does not exist")
    return dataset, snapshot


def find_snapshot(state, name):
    if "@" not in name:
        raise ZfsError(f"'{name}' is not a snapshot")
    return find(state, name)


def exists(state, name):
    try:
        return bool(find(state, name))
    except ZfsError:
        return False


def dataset_name(name):
    return name.partition("@")[0]


def descendants(state, name):
    return [each for each in sorted(state) if each.startswith(f"{name}/")]


def check_new_name(state, name, action="create"):
    if name in state:
        raise ZfsError(f"cannot {action} '{name}': dataset already exists")
    if os.path.dirname(name) not in state:
        raise ZfsError(f"cannot create '{name}': parent does not exist")
    if os.path.basename(name) in ("", ".", "..") or "@" in name:
        raise ZfsError(f"cannot create '{name}': invalid dataset name")


def tree_path(item):
    return f"{HOME}/trees/{item['tree']}"


def files_path(state, name):
    dataset, snapshot = find(state, name)
    return tree_path(snapshot or dataset) if snapshot or dataset["tree"] else f"{ROOT}/{name}"


def set_mounted(state, name, is_mounted):
    source = files_path(state, name)
    state[name]["tree"] = None if is_mounted else new_guid()
    run("mv", "-T", source, files_path(state, name))
    os.makedirs(f"{ROOT}/{name}", exist_ok=True)


def new_snapshot(name, guid, creation, properties):
    return {"name": name, "guid": guid, "creation": creation, "properties": properties, "holds": [], "tree": new_guid()}


def remove_snapshots(path, dataset, snapshots):
    """Removes all of them, or none if one is held."""
    for snapshot in snapshots:
        if snapshot["holds"]:
            name = f"{path}@{snapshot['name']}"
            raise ZfsError(f"cannot destroy snapshot {name}: it's being held. Run 'zfs holds -r {name}' to see holders.")
    for snapshot in list(snapshots):
        dataset["snapshots"].remove(snapshot)
        remove_tree(tree_path(snapshot))


def newer_snapshots(dataset, snapshot):
    return dataset["snapshots"][dataset["snapshots"].index(snapshot) + 1 :]


# Properties


def parse_properties(assignments):
    properties = dict(each.split("=", 1) for each in assignments)
    for key in properties:
        if ":" not in key and key not in NATIVE_DEFAULTS:
            raise Unsupported(f"property {key}")
    if properties.get("acltype") in ACL_ALIASES:
        properties["acltype"] = ACL_ALIASES[properties["acltype"]]
    if "refquota" in properties:
        size = properties["refquota"].lower().replace("none", "0")
        properties["refquota"] = str(int(size.rstrip("kmgt")) * 1024 ** ("kmgt".find(size[-1]) + 1))
    return properties


@cache
def disk_usage(path):
    if not path.startswith(HOME) and not os.path.basename(path).startswith(("subvol-", "basevol-", "quorate-")):
        # pvestatd asks for a pool every ten seconds, and du of all its guests would keep a processor busy.
        return EMPTY_BYTES
    # du exits with 1 if a file is removed meanwhile.
    return int(run("du", "-sB1", path, accepted=(0, 1)).split()[0])


def written_bytes(state, name):
    """Since the previous snapshot. Every changed or removed file costs a block."""
    dataset, snapshot = find(state, name)
    older = dataset["snapshots"][: dataset["snapshots"].index(snapshot) if snapshot else None]
    if not older:
        return disk_usage(files_path(state, name))
    changes = mirror(files_path(state, name), tree_path(older[-1]), "--dry-run", "--out-format=%i %l")
    return sum(max(int(line.split()[-1]), 4096) for line in changes.splitlines())


def format_size(size):
    power = min(max(size.bit_length() - 1, 0) // 10, 4)
    return f"{size / 1024**power:.{3 if size / 1024**power < 1000 else 4}g}{'BKMGT'[power]}"


def read_property(state, name, key, is_exact):
    dataset, snapshot = find(state, name)
    properties = {**NATIVE_DEFAULTS, **dataset["properties"], **(snapshot["properties"] if snapshot else {})}
    size = str if is_exact else format_size
    if ":" in key or key in ("acltype", "xattr", "readonly"):
        return properties.get(key, "-")
    if key in ("used", "usedbydataset", "referenced", "refer"):
        return size(disk_usage(files_path(state, name)))
    if key == "written":
        return size(written_bytes(state, name))
    quota = int(properties["refquota"])
    if key in ("available", "avail"):
        return "-" if snapshot else size(max((quota or POOL_BYTES) - disk_usage(files_path(state, name)), 0))
    values = {"name": name, "origin": "-", "volsize": "-", "encryption": "off", "encryptionroot": "-", "keystatus": "-"}
    if snapshot:
        values |= {"type": "snapshot", "mounted": "-", "mountpoint": "-", "refquota": "-"}
        values |= {"guid": snapshot["guid"], "creation": str(snapshot["creation"]), "userrefs": str(len(snapshot["holds"]))}
    else:
        values |= {"type": "filesystem", "mounted": "no" if dataset["tree"] else "yes", "mountpoint": f"{ROOT}/{name}", "userrefs": "-"}
        values |= {"refquota": size(quota) if quota or is_exact else "none", "refreservation": "0" if is_exact else "none"}
    if key not in values:
        raise Unsupported(f"property {key}")
    return values[key]


def print_table(options, columns, rows):
    for row in rows if "H" in options else [[each.upper() for each in columns], *rows]:
        print("\t".join(row))


def zfs_get(args):
    options, (keys, *names) = parse_options(args, "Hpo:")
    columns, state, rows = comma_list(options, "o", "name,property,value,source"), read_state(), []
    if len(names) != 1 or names[0].startswith("/") or ("source" in columns and keys != "name"):
        raise Unsupported("this query")
    for key in keys.split(","):
        fields = {"name": names[0], "property": key, "value": read_property(state, names[0], key, "p" in options), "source": "-"}
        rows.append([fields[column] for column in columns])
    print_table(options, columns, rows)


def zfs_set(args):
    _, (*assignments, name) = parse_options(args, "")
    with edit_state() as state:
        dataset, snapshot = find(state, name)
        (snapshot or dataset)["properties"].update(parse_properties(assignments))


def list_names(state, root, types, depth):
    find(state, root)
    if "@" in root:
        return [root]
    names = []
    for path in [root, *descendants(state, root)]:
        level = path.count("/") - root.count("/")
        if types & {"filesystem", "all"} and level <= depth:
            names.append(path)
        if types & {"snapshot", "all"} and level < depth:
            names += [f"{path}@{each['name']}" for each in state[path]["snapshots"]]
    return names


def zfs_list(args):
    options, roots = parse_options(args, "Hpro:t:d:s:")
    if options.get("s", ["creation"]) != ["creation"]:
        raise Unsupported("this sort order")
    types = set(comma_list(options, "t", "filesystem"))
    default_depth = sys.maxsize if "r" in options or not roots else 1 if types == {"snapshot"} else 0
    depth = int(options.get("d", [default_depth])[0])
    columns, state = comma_list(options, "o", "name,used,avail,refer,mountpoint"), read_state()
    names = [name for root in sorted(roots or pool_names(state)) for name in list_names(state, root, types, depth)]
    print_table(options, columns, [[read_property(state, name, key, "p" in options) for key in columns] for name in names])


# Datasets and snapshots


def zfs_create(args):
    options, (name,) = parse_options(args, "o:")
    with edit_state() as state:
        check_new_name(state, name)
        state[name] = new_dataset(parse_properties(options.get("o", [])))
        os.makedirs(f"{ROOT}/{name}", exist_ok=True)
        os.chmod(f"{ROOT}/{name}", 0o755)


def zfs_destroy(args):
    options, (name,) = parse_options(args, "r")
    if "/" not in name and "@" not in name:
        raise ZfsError(f"cannot destroy '{name}': operation does not apply to pools")
    with edit_state() as state:
        if "@" in name and dataset_name(name) in state and not exists(state, name):
            raise ZfsError("could not find any snapshots to destroy; check snapshot names.")
        dataset, snapshot = find(state, name)
        if snapshot:
            return remove_snapshots(dataset_name(name), dataset, [snapshot])
        children = descendants(state, name)
        if "r" not in options and (children or dataset["snapshots"]):
            raise ZfsError(f"cannot destroy '{name}': filesystem has children")
        for path in [*reversed(children), name]:
            remove_snapshots(path, state[path], state[path]["snapshots"])
            remove_tree(files_path(state, path), f"{ROOT}/{path}")
            del state[path]


def zfs_rename(args):
    _, (name, new_name) = parse_options(args, "")
    with edit_state() as state:
        if find(state, name)[1] or descendants(state, name):
            raise Unsupported("renaming a snapshot or a parent")
        check_new_name(state, new_name, "rename")
        if not state[name]["tree"]:
            os.rename(f"{ROOT}/{name}", f"{ROOT}/{new_name}")
        state[new_name] = state.pop(name)


def zfs_mount(args):
    options, names = parse_options(args, "a")
    if not options and not names:
        raise Unsupported("a list of mounts")
    # pvestatd calls this with -a every ten seconds, and must not wait for the lock during a receive.
    for name in names or [name for name, dataset in read_state().items() if dataset["tree"]]:
        with edit_state() as state:
            if find(state, name)[0]["tree"]:
                set_mounted(state, name, True)
            elif names:
                raise ZfsError(f"cannot mount '{name}': filesystem already mounted")


def zfs_unmount(args):
    _, (name,) = parse_options(args, "")
    with edit_state() as state:
        if find(state, name)[0]["tree"]:
            raise ZfsError(f"cannot unmount '{name}': not currently mounted")
        if descendants(state, name):
            raise Unsupported("unmounting a parent")
        set_mounted(state, name, False)


def zfs_snapshot(args):
    options, (name,) = parse_options(args, "o:")
    path, short_name = name.split("@")
    with edit_state() as state:
        snapshots = find(state, path)[0]["snapshots"]
        if exists(state, name):
            raise ZfsError(f"cannot create snapshot '{name}': dataset already exists")
        if descendants(state, path):
            raise Unsupported("a snapshot of a parent")
        snapshot = new_snapshot(short_name, new_guid(), int(time.time()), parse_properties(options.get("o", [])))
        mirror(files_path(state, path), tree_path(snapshot), *[f"--link-dest={tree_path(each)}" for each in snapshots[-1:]])
        snapshots.append(snapshot)


def zfs_rollback(args):
    options, (name,) = parse_options(args, "r")
    with edit_state() as state:
        dataset, snapshot = find_snapshot(state, name)
        newer = newer_snapshots(dataset, snapshot)
        if newer and "r" not in options:
            raise ZfsError(f"cannot rollback to '{name}': more recent snapshots or bookmarks exist")
        for each in (each for each in newer if each["holds"]):
            raise ZfsError(f"cannot destroy '{dataset_name(name)}@{each['name']}': dataset is busy")
        remove_snapshots(dataset_name(name), dataset, newer)
        mirror(tree_path(snapshot), files_path(state, dataset_name(name)))


def zfs_hold(args):
    _, (tag, name) = parse_options(args, "")
    with edit_state() as state:
        holds = find_snapshot(state, name)[1]["holds"]
        if tag in holds:
            raise ZfsError(f"cannot hold snapshot '{name}': tag already exists on this dataset")
        holds.append(tag)


def zfs_release(args):
    _, (tag, name) = parse_options(args, "")
    with edit_state() as state:
        dataset, snapshot = find_snapshot(state, name)
        if tag not in snapshot["holds"]:
            raise ZfsError(f"cannot release hold from snapshot '{name}': no such tag on this dataset")
        snapshot["holds"].remove(tag)
        if snapshot.get("defer_destroy") and not snapshot["holds"]:
            remove_snapshots(dataset_name(name), dataset, [snapshot])


# Streams: the magic line and a JSON frame, then for each snapshot a JSON frame and a tar archive in frames.
# A frame is a length of four bytes and the data. An empty frame ends an archive.


def write_frame(data):
    sys.stdout.buffer.write(len(data).to_bytes(4, "big") + data)


def read_exactly(size):
    data = sys.stdin.buffer.read(size)
    if len(data) < size:
        raise ZfsError("cannot receive: failed to read from stream")
    return data


def read_frame():
    return read_exactly(int.from_bytes(read_exactly(4), "big"))


def scan_tree(root, folder="."):
    """Maps each path to its inode, or to None for a directory. Snapshots share the inodes of unchanged files."""
    paths = {folder: None}
    with os.scandir(f"{root}/{folder}") as entries:
        for entry in entries:
            path = f"{folder}/{entry.name}"
            paths |= scan_tree(root, path) if entry.is_dir(follow_symlinks=False) else {path: entry.inode()}
    return paths


def send_snapshot(snapshot, previous, with_properties):
    old, new = scan_tree(tree_path(previous)) if previous else {}, scan_tree(tree_path(snapshot))
    header = {key: snapshot[key] for key in ("name", "guid", "creation")}
    header["properties"] = snapshot["properties"] if with_properties else {}
    stale = [path for path in old if path not in new or new[path] != old[path]]
    write_frame(json.dumps({"snapshot": header, "stale": stale}).encode())
    reader, writer = os.pipe()
    with open(os.memfd_create("paths"), "w+b") as paths:
        paths.writelines(os.fsencode(path) + b"\0" for path, inode in new.items() if inode is None or inode != old.get(path))
        paths.seek(0)
        options = ["--sparse", "--no-recursion", "--warning=no-file-ignored", "--null", "-T", "-"]
        tar = spawn([*TAR, "-c", "-C", tree_path(snapshot), *options], stdin=paths, stdout=writer)
    os.close(writer)
    with open(reader, "rb") as archive:
        while data := archive.read(2**20):
            write_frame(data)
    wait_for(tar)
    write_frame(b"")


def zfs_send(args):
    options, (name,) = parse_options(args, "RpvULcni:I:")
    state = read_state()
    dataset, last = find_snapshot(state, name)
    history = dataset["snapshots"][: dataset["snapshots"].index(last) + 1]
    base, snapshots = None, history if "R" in options else [last]
    for base_name in options.get("i", []) + options.get("I", []):
        base = find(state, f"{dataset_name(name)}@{base_name.rpartition('@')[2]}")[1]
        if base not in history[:-1]:
            raise ZfsError(f"cannot send '{name}': not an earlier snapshot from the same fs")
        snapshots = history[history.index(base) + 1 :] if "I" in options else [last]
    if "n" in options:
        return
    with_properties = "R" in options or "p" in options
    header = {
        "base": base and base["guid"],
        "count": len(snapshots),
        "properties": dataset["properties"] if with_properties else None,
        "sender_guids": [each["guid"] for each in history] if "R" in options else None,
    }
    sys.stdout.buffer.write(STREAM_MAGIC)
    write_frame(json.dumps(header).encode())
    for previous, snapshot in zip([base, *snapshots], snapshots):
        send_snapshot(snapshot, previous, with_properties)
    sys.stdout.buffer.flush()


def unpack_snapshot(snapshot, previous, stale):
    tree = tree_path(snapshot)
    if previous:
        run("cp", "-al", tree_path(previous), tree)
    os.makedirs(tree, exist_ok=True)
    # In reverse, a directory comes after its contents.
    for path in (f"{tree}/{each}" for each in reversed(stale)):
        if os.path.lexists(path):
            (os.rmdir if os.path.isdir(path) and not os.path.islink(path) else os.unlink)(path)
    reader, writer = os.pipe()
    tar = spawn([*TAR, "-xp", "--warning=no-timestamp", "-C", tree], stdin=reader)
    os.close(reader)
    try:
        with open(writer, "wb") as archive:
            while data := read_frame():
                archive.write(data)
    finally:
        tar.wait()
    wait_for(tar)


def remove_unsent_snapshots(name, dataset, sender_guids):
    """A forced replication stream removes the snapshots that the sender lacks. Held ones are renamed once and go on release."""
    for number, snapshot in enumerate([each for each in dataset["snapshots"] if each["guid"] not in sender_guids], 1):
        if not snapshot["holds"]:
            remove_snapshots(name, dataset, [snapshot])
        elif not snapshot["name"].startswith("recv-"):
            snapshot.update(name=f"recv-{os.getpid()}-{number}", defer_destroy=True)


def find_receive_base(state, name, header, is_forced):
    """Returns the snapshot that an incremental stream starts from. Raises if the target cannot take the stream."""
    dataset = state.get(name)
    if not header["base"]:
        if not dataset:
            check_new_name(state, name)
        elif not is_forced:
            raise ZfsError(f"cannot receive new filesystem stream: destination '{name}' exists")
        elif dataset["snapshots"]:
            raise ZfsError("cannot receive new filesystem stream: destination has snapshots")
        return None
    if not is_forced:
        raise Unsupported("an incremental stream without -F")
    if not dataset:
        raise ZfsError(f"cannot receive incremental stream: destination '{name}' does not exist")
    if header["sender_guids"]:
        remove_unsent_snapshots(name, dataset, header["sender_guids"])
    base = next((each for each in dataset["snapshots"] if each["guid"] == header["base"]), None)
    if not base:
        raise ZfsError(f"cannot receive incremental stream: most recent snapshot of {name} does not match incremental source")
    if any(each["holds"] for each in newer_snapshots(dataset, base)):
        raise ZfsError("cannot receive incremental stream: dataset is busy")
    return base


def zfs_receive(args):
    options, (name,) = parse_options(args, "Fux:")
    if options.get("x", ["encryption"]) != ["encryption"]:
        raise Unsupported("excluding this property")
    if read_exactly(len(STREAM_MAGIC)) != STREAM_MAGIC:
        raise ZfsError("cannot receive: invalid stream (bad magic number)")
    header, received = json.loads(read_frame()), []
    with edit_state() as state:
        previous = find_receive_base(state, name, header, "F" in options)
    try:
        # Without the lock, because the sender may die and leave the stream open.
        for _ in range(header["count"]):
            part = json.loads(read_frame())
            received.append(new_snapshot(**part["snapshot"]))
            unpack_snapshot(received[-1], previous, part["stale"])
            previous = received[-1]
        with edit_state() as state:
            base = find_receive_base(state, name, header, "F" in options)
            dataset = state.setdefault(name, new_dataset({}, new_guid()))
            remove_snapshots(name, dataset, newer_snapshots(dataset, base) if base else [])
            mirror(tree_path(previous), files_path(state, name))
            dataset["properties"].update(header["properties"] or {})
            dataset["snapshots"] += received
            received = []
            if dataset["tree"] and "u" not in options:
                set_mounted(state, name, True)
    finally:
        for snapshot in received:
            remove_tree(tree_path(snapshot))


# The other two programs


def select_pools(pools):
    existing = sorted(pool_names(read_state()))
    for pool in pools:
        if pool not in existing:
            raise ZfsError(f"cannot open '{pool}': no such pool")
    return pools or existing


def zpool_list(args):
    options, pools = parse_options(args, "Ho:")
    columns = comma_list(options, "o", "name,size,capacity,health")
    print_table(options, columns, [[pool_property(pool, column) for column in columns] for pool in select_pools(pools)])


def zpool_status(args):
    options, pools = parse_options(args, "P")
    for pool in select_pools(pools):
        rows = [f"{name} ONLINE 0 0 0" for name in (pool, f"  {HOME}" if options else "  zfs-double")]
        table = "\n\t".join(["", "NAME STATE READ WRITE CKSUM", *rows])
        print(f"  pool: {pool}\n state: ONLINE\nconfig:\n{table}\n\nerrors: No known data errors")


def pool_property(pool, column):
    values = {"name": pool, "health": "ONLINE", "size": format_size(POOL_BYTES), "capacity": "0%"}
    if column not in values:
        raise Unsupported(f"the column {column}")
    return values[column]


def zpool_import(args):
    _, (pool,) = parse_options(args, "d:o:")
    reason = "a pool with that name already exists" if pool in pool_names(read_state()) else "no such pool available"
    raise ZfsError(f"cannot import '{pool}': {reason}")


def mount_snapshot(args):
    """What `mount -t zfs` runs. vzdump mounts its snapshot that way."""
    _, (name, target) = parse_options(args, "no:")
    run("mount", "--bind", "-o", "ro", tree_path(find_snapshot(read_state(), name)[1]), target)


COMMANDS = {
    "zfs create": zfs_create,
    "zfs destroy": zfs_destroy,
    "zfs get": zfs_get,
    "zfs hold": zfs_hold,
    "zfs list": zfs_list,
    "zfs mount": zfs_mount,
    "zfs receive": zfs_receive,
    "zfs recv": zfs_receive,
    "zfs release": zfs_release,
    "zfs rename": zfs_rename,
    "zfs rollback": zfs_rollback,
    "zfs send": zfs_send,
    "zfs set": zfs_set,
    "zfs snapshot": zfs_snapshot,
    "zfs unmount": zfs_unmount,
    "zpool import": zpool_import,
    "zpool list": zpool_list,
    "zpool status": zpool_status,
}


def main(program, args):
    # mount starts its helpers without a PATH.
    os.environ.setdefault("PATH", "/usr/sbin:/usr/bin")
    command = COMMANDS.get(" ".join([program, *args[:1]]))
    try:
        if program == "mount.zfs":
            mount_snapshot(args)
        elif command:
            command(args[1:])
        else:
            raise Unsupported("this command")
    except ZfsError as error:
        print(error, file=sys.stderr)
        return 1
    except BrokenPipeError:
        print(f"cannot {args[0]}: Broken pipe", file=sys.stderr)
        # Python would try to flush the rest of the stream again.
        os._exit(1)
    except Unsupported as error:
        print(f"{error} is not implemented by this test double: {program} {' '.join(args)}", file=sys.stderr)
        return 2
    return 0


if __name__ == "__main__":
    sys.exit(main(os.path.basename(sys.argv[0]), sys.argv[1:]))
