# Written by quorate: edit the lab, not this file.
"""Changes TXT records through Cloudflare's API, version 4 (developers.cloudflare.com/api)."""
import functools
import http.client
import json
import re
import time
import urllib.error
import urllib.parse
import urllib.request

from lookup import DnsError, find_public_alias, find_zone, list_parents, normalize, resolve

RECORD_EXISTS = {81057, 81058}
RECORD_IS_MISSING = {81044}
# Cloudflare blocks a token for five minutes once it exceeds the rate limit. An order may take 15 minutes.
MAX_WAIT_SECONDS = 330


class Provider:
    def __init__(self, settings, token):
        if not re.fullmatch(r"[!-~]+", token):
            raise DnsError(f"the secret {settings['secret']} must be only the API token, without spaces")
        self.api = settings["api"].rstrip("/")
        self.token = token
        self.waited = 0

    def find_alias(self, name):
        if self.find_zone(name) is None:
            return find_public_alias(name)
        records = self.list_records(name, "CNAME")
        return normalize(records[0]["content"]) if records else None

    def find_name_servers(self, name):
        hosts = self.require_zone(name).get("name_servers") or []
        return {host: resolve(host) for host in hosts} or find_zone(name)[1]

    def add(self, name, value):
        record = {"type": "TXT", "name": name, "content": f'"{value}"', "ttl": 60}
        self.request("POST", self.records_path(name), body=record, harmless=RECORD_EXISTS)

    def remove(self, name, value):
        for record in self.list_records(name, "TXT"):
            if record["content"].strip('"') == value:
                self.request("DELETE", f"{self.records_path(name)}/{record['id']}", harmless=RECORD_IS_MISSING)

    @functools.cache
    def find_zone(self, name):
        for parent in list_parents(name)[:-1]:
            # No zone has an underscore in its name.
            zones = [] if "_" in parent else self.request("GET", "/zones", {"name": parent})
            if zones:
                return next((zone for zone in zones if zone.get("status") == "active"), zones[0])
        return None

    def require_zone(self, name):
        zone = self.find_zone(name)
        if zone is None:
            raise DnsError(f"the token sees no zone that contains {name}. Give it Zone:Read and DNS:Edit for that zone")
        return zone

    def records_path(self, name):
        return f"/zones/{self.require_zone(name)['id']}/dns_records"

    def list_records(self, name, kind):
        return self.request("GET", self.records_path(name), {"type": kind, "name": name, "per_page": 1000})

    def request(self, method, path, query=None, body=None, harmless=frozenset()):
        """Returns the result of a call. The error codes in `harmless` mean that there was nothing to do."""
        url = f"{self.api}{path}?{urllib.parse.urlencode(query)}" if query else f"{self.api}{path}"
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(url, data, {"Content-Type": "application/json"}, method=method)
        request.add_unredirected_header("Authorization", f"Bearer {self.token}")
        status, text = self.send_with_retries(request)
        try:
            reply = json.loads(text)
            errors = reply.get("errors") or []
            if reply["success"] or (errors and all(error["code"] in harmless for error in errors)):
                return reply.get("result")
            reason = "; ".join(f"{error['message']} (code {error['code']})" for error in errors)
        except (ValueError, LookupError, TypeError, AttributeError):
            reason = text.replace(self.token, "[secret]")[:200]
        raise DnsError(f"Cloudflare answered {method} {path} with HTTP {status}: {reason}")

    def send_with_retries(self, request):
        """Repeats a request after HTTP 429. All requests of one run share the time limit."""
        backoff = 1
        while True:
            status, text, retry_after = send(request)
            pause = max(backoff, int(retry_after) if re.fullmatch(r"[0-9]{1,9}", retry_after) else 0)
            if status != 429 or self.waited + pause > MAX_WAIT_SECONDS:
                return status, text
            time.sleep(pause)
            self.waited += pause
            backoff = min(2 * backoff, 30)


def send(request):
    try:
        try:
            response = urllib.request.urlopen(request, timeout=30)
        except urllib.error.HTTPError as error:
            response = error
        with response:
            return response.status, response.read().decode(errors="replace"), response.headers.get("Retry-After", "").strip()
    except (OSError, http.client.HTTPException) as error:
        raise DnsError(f"cannot reach {request.host}: {getattr(error, 'reason', error)}") from None
