"""
Runs the agents of three nodes in one process, with a clock that the test moves. The exchange, the mail server (aiosmtpd)
and the webhook use real sockets in the test's namespace. corosync's tools and pvesh are test doubles.
Arguments: the folder with each host's rendered files, and a folder with cert.pem and key.pem.
"""
import email
import http.server
import json
import os
import socketserver
import ssl
import subprocess
import sys
import threading
import time

from aiosmtpd.controller import Controller

FOLDER, TLS = sys.argv[1:]
sys.path.insert(0, FOLDER + "/pve1/etc/quorate/notify")
import main, node, peers

now = time.time()
time.time = lambda: now
nodes = {name: node.Node(f"{FOLDER}/{name}") for name in ("pve1", "pve2", "pve3")}
up, mails, posts = set(nodes), [], []
world = {"backup": now, "webhook": 200}


class Mailbox:
    async def handle_DATA(self, _server, _session, envelope):
        mails.append(" ".join(email.message_from_bytes(envelope.content)["Subject"].split()))
        return "250 OK"


class Webhook(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        message = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        if world["webhook"] == 200:
            posts.append(message["title"])
        self.send_response_only(world["webhook"])
        self.end_headers()


def serve(server):
    threading.Thread(target=server.serve_forever, daemon=True).start()


def run_double(command, **_options):
    if command[0] == "corosync-quorumtool":
        output = f"Quorate: {'Yes' if len(up) > 1 else 'No'}\nMembership information\n" + "".join(f"  {name[-1]}  1 x\n" for name in up)
    elif command[0] == "corosync-cmapctl":
        output = "".join(f"nodelist.node.{n}.name (str) = pve{n}\nnodelist.node.{n}.nodeid (u32) = {n}\n" for n in (1, 2, 3))
    elif command[:3] == ("pvesh", "get", "/cluster/resources"):
        output = json.dumps([{"vmid": 101, "node": "pve1", "type": "lxc"}])
    elif command[0] == "pvesh":
        output = json.dumps([{"vmid": 101, "ctime": world["backup"]}]) if world["backup"] else "timeout"
    elif command[0] == "/bin/sh":
        return real_run(command, **_options)
    else:
        output = "{}" if command[0] == "smartctl" else ""
    return subprocess.CompletedProcess(command, 0, output, "")


def expect(minutes, *wanted, by_webhook=None):
    """Lets the time pass, with the senders of all nodes running at once, and compares the subjects that arrived."""
    global now
    for _ in range(minutes):
        now += 60
        for name in sorted(up):
            os.environ["QUORATE_ROOT"] = nodes[name].root
            main.check(nodes[name])
        senders = [threading.Thread(target=main.send, args=(nodes[name],)) for name in up]
        for sender in senders:
            sender.start()
        for sender in senders:
            sender.join()
    for received, texts in (mails, wanted), (posts, wanted if by_webhook is None else by_webhook):
        assert len(received) == len(texts) and all(text in title for text, title in zip(texts, received)), (received, texts)
        received.clear()


context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain(TLS + "/cert.pem", TLS + "/key.pem")
Controller(Mailbox(), hostname="127.0.0.1", port=465, ssl_context=context, server_hostname="mail").start()
serve(http.server.ThreadingHTTPServer(("127.0.0.1", 8080), Webhook))
real_run, subprocess.run = subprocess.run, run_double
for each in nodes.values():
    each.write("/etc/corosync/corosync.conf", "")
    each.write("/etc/pve/nodes/pve1/lxc/101.conf", "")
    address = next(iter(each.settings["peers"].values()))[0]["from"]
    real_run(["ip", "address", "add", address, "dev", "lo"], check=True)
    serve(socketserver.ThreadingTCPServer((address, 5490), lambda connection, *_, each=each: each.name in up and peers.answer(each, connection)))

expect(2)
world["backup"] = now - 40 * 3600
expect(3, "] the newest backup of dns1")
# A check that cannot run is not a recovery.
world["backup"] = None
expect(2)
world["backup"] = now
expect(2, "Resolved: the newest backup of dns1")

up.remove("pve1")
expect(4, "] pve1 has left the cluster")
up.remove("pve2")
expect(4, "] pve3 has no quorum")
up.add("pve2")
expect(2, "Resolved: pve3 has no quorum")
world["webhook"] = 503
up.add("pve1")
expect(2, "Resolved: pve1 has left", by_webhook=())
assert any('"hook"' in each.read("/run/quorate-notify/status") for each in nodes.values())
world["webhook"] = 200
expect(3, by_webhook=("Resolved: pve1 has left",))

for each in nodes.values():
    each.write("/var/lib/quorate/generations/000007-s0001/journal", "reverting by timer\n")
expect(2, "rolled back a deployment step")
for each in nodes.values():
    each.write("/var/lib/quorate/generations/000008-s0001/done", "")
expect(2, "Resolved:")
main.test(nodes["pve2"])
expect(0, "Test message from pve2")
