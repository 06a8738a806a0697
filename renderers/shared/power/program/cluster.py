"""The cluster's membership, as pmxcfs knows it with or without quorum."""
import re

from host import Host

COROSYNC_CONF = "/etc/corosync/corosync.conf"


def has_quorum(host: Host) -> bool:
    members = host.read_json("/etc/pve/.members")
    return bool(members.get("cluster", {}).get("quorate") if host.exists(COROSYNC_CONF) else members)


def list_online_peers(host: Host) -> set[str]:
    """Empty without quorum, because the nodes can then tell each other nothing."""
    nodes = host.read_json("/etc/pve/.members").get("nodelist", {}) if has_quorum(host) else {}
    return {name for name, node in nodes.items() if node.get("online") and name != host.name}


def list_offline_nodes(host: Host) -> list[str]:
    """Empty on a node that is in no cluster."""
    offline = read_votes(host).keys() - {host.name, *list_online_peers(host)}
    return [name for name in host.settings["nodes"] if name in offline]


def read_votes(host: Host) -> dict[str, int]:
    blocks = re.findall(r"\bnode\s*\{([^}]*)\}", host.read(COROSYNC_CONF))
    nodes = [dict(re.findall(r"(\w+):\s*(\S+)", block)) for block in blocks]
    return {keys.get("name", ""): int(keys.get("quorum_votes", 1)) for keys in nodes}


def keeps_quorum_without(host: Host, leaving: set[str]) -> bool:
    """A quorum device counts only if it votes now, because it may have lost its power too."""
    votes = read_votes(host)
    status = host.run("corosync-quorumtool", "-s", seconds=5) or ""
    counts = {key: int(count) for key, count in re.findall(r"^(Total votes|Quorum): +(\d+)", status, re.M)}
    left = counts.get("Total votes", 0) - sum(votes.get(name, 1) for name in leaving)
    return left >= counts.get("Quorum", left + 1)


def answers_ping(host: Host, name: str) -> bool:
    address = host.settings["nodes"][name]["address"]
    return host.run("ping", "-q", "-n", "-c", "1", "-W", "2", address, seconds=5) is not None
