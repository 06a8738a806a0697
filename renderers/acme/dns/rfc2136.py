# Written by quorate: edit the lab, not this file.
"""Changes TXT records by dynamic updates (RFC 2136) that are signed with a TSIG key."""
import base64
import subprocess

from lookup import DnsError, ask, find_alias, find_public_alias, find_zone, list_parents, resolve


class Provider:
    def __init__(self, settings, secret):
        try:
            base64.b64decode(secret, validate=True)
        except ValueError:
            raise DnsError(f"the secret {settings['secret']} must be only the TSIG key's value, in base64") from None
        self.settings = settings
        self.server = f"{settings['server']} port {settings['port']}"

    def find_alias(self, name):
        return find_public_alias(name) if self.find_own_zone(name) is None else find_alias(name, self.query)

    def find_name_servers(self, name):
        zone = self.find_own_zone(name)
        if zone is None:
            return find_zone(name)[1]
        hosts = self.query(zone, "NS").values(zone, "NS")
        return {host: resolve(host, self.query) or resolve(host) for host in hosts} or find_zone(name)[1]

    def add(self, name, value):
        self.update(name, f'update add {name}. 60 TXT "{value}"')

    def remove(self, name, value):
        self.update(name, f'update delete {name}. TXT "{value}"')

    def query(self, name, kind):
        """The query is signed, so that a server with several views answers from the one that gets the update."""
        settings = self.settings
        reply = ask(settings["server"], name, kind, "+tcp", "-p", str(settings["port"]), "-k", settings["keyFile"])
        if reply.status is None:
            raise DnsError(f"{self.server} does not answer by TCP")
        if reply.status == "NOTAUTH":
            raise DnsError(
                f"{self.server} refused the key {settings['key']}: NOTAUTH. "
                f"Check its name, its algorithm, the secret {settings['secret']} and the clocks"
            )
        return reply

    def find_own_zone(self, name):
        """Returns None if the server does not answer for the name."""
        for parent in list_parents(name):
            reply = self.query(parent, "SOA")
            if not reply.is_authoritative:
                return None
            if reply.values(parent, "SOA"):
                return parent
        return None

    def update(self, name, command):
        zone = self.find_own_zone(name) or find_zone(name)[0]
        if zone is None:
            raise DnsError(f"{self.server} has no zone that contains {name}")
        script = f"server {self.settings['server']} {self.settings['port']}\nzone {zone}.\n{command}\nsend\n"
        nsupdate = ["nsupdate", "-v", "-t", "30", "-k", self.settings["keyFile"]]
        result = subprocess.run(nsupdate, input=script, capture_output=True, text=True, errors="replace", check=False)
        if result.returncode != 0:
            raise DnsError(f"{self.server} did not update {name} in the zone {zone}: {result.stderr}{result.stdout}")
