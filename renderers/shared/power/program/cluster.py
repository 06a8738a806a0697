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


def is_majority(host: Host, names: set[str]) -> bool:
    """Whether these nodes have quorum by themselves, without counting on a quorum device."""
    votes = {}
    for block in re.findall(r"\bnode\s*\{([^}]*)\}", host.read(COROSYNC_CONF)):
        keys = dict(re.findall(r"(\w+):\s*(\S+)", block))
        votes[keys.get("name")] = int(keys.get("quorum_votes", 1))
    return 2 * sum(votes.get(name, 0) for name in names) > sum(votes.values())


def answers_ping(host: Host, name: str) -> bool:
    address = host.settings["nodes"][name]["address"]
    return host.run("ping", "-q", "-n", "-c", "1", "-W", "2", address, seconds=5) is not None
