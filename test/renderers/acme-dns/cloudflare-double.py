"""
A test double of the four calls of Cloudflare's API that the DNS hook uses: cloudflare-double.py SETTINGS.json.
The shapes follow developers.cloudflare.com/api (Zones: list; DNS records: list, create, delete). TXT records are
published in a real BIND by nsupdate, after a delay.
"""
import http.server
import json
import re
import subprocess
import sys
import threading
import urllib.parse
import uuid

with open(sys.argv[1], encoding="utf-8") as file:
    SETTINGS = json.load(file)
ZONES = {uuid.uuid4().hex: name for name in SETTINGS["zones"]}
records = [{"id": uuid.uuid4().hex, **record} for record in SETTINGS["records"]]
lock = threading.Lock()


class ApiError(Exception):
    """The arguments are the HTTP status, Cloudflare's code and its message."""


def publish(zone, command):
    script = f"server {SETTINGS['primary']}\nzone {zone}\nupdate {command}\nsend\n"
    subprocess.run(["nsupdate", "-v", "-k", SETTINGS["keyFile"]], input=script, text=True, check=True)


def list_zones(query):
    found = [(key, name) for key, name in ZONES.items() if name == query["name"]]
    return [{"id": key, "name": name, "status": "active", "name_servers": SETTINGS["nameServers"]} for key, name in found]


def create_record(zone, body):
    if not f".{body['name']}".endswith(f".{zone}") or not re.fullmatch(r'"[^"]+"', body["content"]) or body["ttl"] < 60:
        raise ApiError(400, 1004, "DNS Validation Error")
    if any((record["name"], record["content"]) == (body["name"], body["content"]) for record in records):
        raise ApiError(400, 81058, "An identical record already exists.")
    records.append({"id": uuid.uuid4().hex, **body})
    command = f"add {body['name']} {body['ttl']} {body['type']} {body['content']}"
    threading.Timer(SETTINGS["delaySeconds"], publish, (zone, command)).start()
    return records[-1]


def delete_record(zone, key):
    record = next((record for record in records if record["id"] == key), None)
    if record is None:
        raise ApiError(404, 81044, "Record does not exist.")
    records.remove(record)
    publish(zone, f"delete {record['name']} {record['type']} {record['content']}")
    return {"id": key}


class Handler(http.server.BaseHTTPRequestHandler):
    def route(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if self.headers.get("Authorization") != f"Bearer {SETTINGS['token']}":
            raise ApiError(403, 9109, "Invalid access token")
        url = urllib.parse.urlsplit(self.path)
        query = dict(urllib.parse.parse_qsl(url.query))
        match self.command, url.path.removeprefix("/client/v4/").split("/"):
            case "GET", ["zones"]:
                return list_zones(query)
            case "GET", ["zones", zone, "dns_records"] if zone in ZONES:
                return [each for each in records if (each["name"], each["type"]) == (query["name"], query["type"])]
            case "POST", ["zones", zone, "dns_records"] if zone in ZONES:
                return create_record(ZONES[zone], json.loads(body))
            case "DELETE", ["zones", zone, "dns_records", key] if zone in ZONES:
                return delete_record(ZONES[zone], key)
        raise ApiError(404, 7003, f"Could not route to {url.path}, perhaps your object identifier is invalid?")

    def respond(self):
        try:
            with lock:
                status, reply = 200, {"success": True, "errors": [], "result": self.route()}
        except ApiError as error:
            status, code, message = error.args
            reply = {"success": False, "errors": [{"code": code, "message": message}], "result": None}
        text = json.dumps({**reply, "messages": []}).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    do_GET = do_POST = do_DELETE = respond


http.server.ThreadingHTTPServer((SETTINGS["address"], SETTINGS["port"]), Handler).serve_forever()
