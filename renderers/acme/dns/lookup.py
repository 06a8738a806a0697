# Written by quorate: edit the lab, not this file.
"""Looks up names as the authority sees them. The host's resolver may answer for the same zone with other data."""
import collections
import re
import subprocess

Record = collections.namedtuple("Record", "section name type value")
# The address that selects the servers in /etc/resolv.conf.
RESOLVER = None
ADDRESS_TYPES = "A", "AAAA"


class DnsError(Exception):
    """A failure whose message is meant for the administrator."""


class Reply:
    """The output of dig. The status is None if the server did not reply."""

    def __init__(self, output):
        status = re.search(r"->>HEADER<<-.* status: (\w+)", output)
        self.status = status and status[1]
        self.records = []
        section = None
        for line in output.splitlines():
            if heading := re.fullmatch(r";; (\w+) SECTION:", line):
                section = heading[1]
            elif record := re.fullmatch(r"([^;\s]\S*)\s+\d+\s+IN\s+(\w+)\s+(.*)", line):
                name, kind, value = record.groups()
                self.records.append(Record(section, normalize(name), kind, value if kind == "TXT" else normalize(value)))
        # A router that intercepts port 53 also sets "aa" for its local names, but denies them without an SOA record.
        has_evidence = any(record.section == "ANSWER" or record.type == "SOA" for record in self.records)
        self.is_authoritative = has_evidence and re.search(r"^;; flags:[^;]* aa\b", output, re.MULTILINE) is not None

    def values(self, name, kind):
        return [record.value for record in self.records if (record.name, record.type) == (name, kind)]


def normalize(name):
    return name.rstrip(".").lower()


def ask(address, name, kind, *options):
    server = [] if address is RESOLVER else [f"@{address}", "+norecurse"]
    command = ["dig", "-r", *server, *options, "+time=2", "+tries=2", "-q", f"{name}.", "-t", kind]
    return Reply(subprocess.run(command, capture_output=True, text=True, errors="replace", check=False).stdout)


def list_parents(name):
    """Returns the name and every domain above it, longest first."""
    labels = name.split(".")
    return [".".join(labels[start:]) for start in range(len(labels))]


def resolve(host, query=lambda name, kind: ask(RESOLVER, name, kind)):
    records = [record for kind in ADDRESS_TYPES for record in query(host, kind).records]
    return [record.value for record in records if record.section == "ANSWER" and record.type in ADDRESS_TYPES]


def list_name_servers(reply, zone):
    """Yields the zone's servers with their addresses. Those in the reply are preferred to the resolver's."""
    for host in sorted(set(reply.values(zone, "NS"))):
        yield host, [address for kind in ADDRESS_TYPES for address in reply.values(host, kind)] or resolve(host)


def ask_first_available(servers, name, kind):
    # Three servers are enough to tell that port 53 is blocked. A top-level domain has up to thirteen.
    for _, (_, addresses) in zip(range(3), servers):
        for address in addresses:
            reply = ask(address, name, kind)
            if reply.status in ("NOERROR", "NXDOMAIN"):
                return reply
    return Reply("")


def find_zone(name):
    """Returns the name's zone and its servers, by following the delegations from the top-level domain down."""
    parents = list_parents(name)
    zone = parents[-1]
    delegation = ask(RESOLVER, zone, "NS")
    if not delegation.values(zone, "NS"):
        return find_private_zone(name)
    while True:
        reply = ask_first_available(list_name_servers(delegation, zone), name, "CNAME")
        below = [parent for parent in parents if len(parent) > len(zone) and reply.values(parent, "NS")]
        if reply.is_authoritative:
            return zone, dict(list_name_servers(delegation, zone))
        if not below:
            return None, {f"the name servers of {name}": []}
        zone, delegation = below[0], reply


def find_private_zone(name):
    """The top-level domain is not public, so only a private authority can use the name, and the resolver is right."""
    for zone in list_parents(name):
        servers = dict(list_name_servers(ask(RESOLVER, zone, "NS"), zone))
        if servers:
            return zone, servers
    return None, {"the host's resolver": [RESOLVER]}


def find_alias(name, query):
    """Returns the target of a CNAME record at the name. One that a wildcard produces is not a delegation."""
    targets = query(name, "CNAME").values(name, "CNAME")
    sibling = f"_quorate-wildcard-test.{name.partition('.')[2]}"
    return targets[0] if targets and query(sibling, "CNAME").values(sibling, "CNAME") != targets else None


def find_public_alias(name):
    _, servers = find_zone(name)

    def query(wanted, kind):
        reply = ask_first_available(servers.items(), wanted, kind)
        return reply if reply.status else ask(RESOLVER, wanted, kind)

    return find_alias(name, query)
