"""What a startup could not do. "quorate status" and the alerts show each problem until it has ended."""
import json

import ceph
import ha
from cluster import has_quorum, list_offline_nodes, list_online_peers
from guests import list_running, read_guests
from host import STATE, Host
from record import Record, read_boot_id, read_record

PROBLEMS = f"{STATE}/problems.json"


def format_advice(missing: list[str]) -> str:
    return f'run "quorate startup --apply{" --without " if missing else ""}{" ".join(missing)}"'


def save_problems(host: Host, missing: list[str], stopped: list[int], is_noout_left: bool) -> None:
    host.write(PROBLEMS, json.dumps({"nodes": missing, "guests": stopped, "noout": is_noout_left}))
    for text in list_problems(host, is_final=True).values():
        host.log(text)


def record_unfinished_work(host: Host) -> Record:
    """For a second attempt, by "quorate startup" or after the next shutdown."""
    list_problems(host)
    saved = host.read_json(PROBLEMS)
    nodes, guests = [host.name, *saved.get("nodes", [])], saved.get("guests", [])
    return Record(nodes=nodes, guests=guests, has_set_noout=saved.get("noout", False))


def list_problems(host: Host, is_final: bool = False) -> dict[str, str]:
    """Maps a key, which is the same on all nodes, to "what: next step". Forgets the problems that have ended."""
    record = read_record(host)
    if record and not is_final:
        is_stuck = record.phase == "failed" and record.boot == read_boot_id(host)
        text = f"a shutdown or startup has stopped halfway on {host.name}, because {record.error}: {format_advice([])}"
        return {f"halfway {host.name}": text} if is_stuck else {}
    saved, guests, online = host.read_json(PROBLEMS), read_guests(host), list_online_peers(host)
    stopped = {vmid for vmid, guest in guests.items() if guest.node == host.name} - set(list_running(host, guests))
    nodes = [name for name in saved.get("nodes", []) if name not in online and name in host.settings["nodes"]]
    vmids = [vmid for vmid in saved.get("guests", []) if vmid in stopped]
    finish = format_advice(list_offline_nodes(host))
    problems = {f"node {name}": f"the lab has started without {name}: check its power and console" for name in nodes}
    for vmid in vmids:
        cause = f"check its storage and its last task on {host.name}"
        problems[f"guest {vmid}"] = f"{guests[vmid].name} did not start with the lab: {cause}, and {finish}"
    if host.exists(ha.DISARMED_MARKER) and ha.read_disarm(host):
        problems["ha"] = f"HA is still disarmed, so no guest fails over: {finish}"
    is_noout_left = bool(saved.get("noout")) and ceph.has_noout(host) is not False
    if is_noout_left:
        problems[f"noout {host.name}"] = f"the OSDs of {host.name} still have noout: once Ceph answers, {finish}"
    if not problems:
        host.remove(PROBLEMS)
    elif saved and has_quorum(host) and saved != (left := {"nodes": nodes, "guests": vmids, "noout": is_noout_left}):
        host.write(PROBLEMS, json.dumps(left))
    return problems
