# Written by quorate: edit the lab, not this file.
"""Adds or removes one value of a TXT record for an ACME challenge: hook.py PROVIDER.json add|remove FQDN VALUE."""
import importlib
import json
import re
import sys
import time

from lookup import DnsError, ask

MAX_ALIASES = 8
POLL_SECONDS = 2
# How long a name server that cannot be queried from here gets to load the record.
UNVERIFIED_SECONDS = 30


def follow_aliases(provider, name):
    """Returns the name at which the authority will look for the record."""
    target = name
    for _ in range(MAX_ALIASES):
        alias = provider.find_alias(target)
        if alias is None:
            return target
        target = alias
    raise DnsError(f"the CNAME records at {name} form a loop, or a chain of more than {MAX_ALIASES}")


def has_value(addresses, name, value):
    """Whether a name server has the value. None if none of its addresses can tell."""
    results = set()
    for address in addresses:
        reply = ask(address, name, "TXT")
        if f'"{value}"' in reply.values(name, "TXT"):
            results.add(True)
        elif reply.is_authoritative:
            results.add(False)
    return all(results) if results else None


def wait_for_value(servers, name, value, wait_seconds):
    start = time.monotonic()
    pending = servers
    while True:
        results = {server: has_value(addresses, name, value) for server, addresses in pending.items()}
        pending = {server: addresses for server, addresses in pending.items() if not results[server]}
        if not pending:
            return
        behind = [server for server in pending if results[server] is False]
        waited = time.monotonic() - start
        if behind and waited >= wait_seconds:
            raise DnsError(
                f"{name} was added, but {', '.join(behind)} did not have it after {wait_seconds} s. "
                "Check that the provider serves this zone, or set waitSeconds or nameServers in services/acme.yaml"
            )
        if not behind and waited >= min(wait_seconds, UNVERIFIED_SECONDS):
            print(f"{name} could not be verified at {', '.join(pending)}; continuing", file=sys.stderr)
            return
        time.sleep(POLL_SECONDS)


def add(provider, settings, name, value):
    servers = {server: [server] for server in settings["nameServers"]} or provider.find_name_servers(name)
    provider.add(name, value)
    wait_for_value(servers, name, value, settings["waitSeconds"])


def read_secret(settings):
    if "secretFile" not in settings:
        return ""
    with open(settings["secretFile"], encoding="utf-8") as file:
        return file.read().strip()


def main(settings_path, action, name, value):
    with open(settings_path, encoding="utf-8") as file:
        settings = json.load(file)
    secret = read_secret(settings)
    try:
        # Both end up in nsupdate's commands, and the value comes from the authority.
        if not re.fullmatch(r"[\w.-]+", name, re.ASCII) or not re.fullmatch(r"[\w-]+", value, re.ASCII):
            raise DnsError(f"{name!r} with the value {value!r} is not an ACME challenge")
        provider = importlib.import_module(settings["type"]).Provider(settings, secret)
        target = follow_aliases(provider, name.rstrip(".").lower())
        if action == "add":
            add(provider, settings, target, value)
        else:
            provider.remove(target, value)
    except DnsError as error:
        message = str(error).replace(secret, "[secret]") if secret else str(error)
        sys.exit(f"DNS provider {settings['name']}: {' '.join(message.split())}")


if __name__ == "__main__":
    if len(sys.argv) != 5 or sys.argv[2] not in ("add", "remove"):
        sys.exit("usage: hook add|remove FQDN VALUE")
    main(*sys.argv[1:])
