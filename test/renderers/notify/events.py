"""
Runs the agents of three nodes in one process, with a clock that the test moves. The exchange and receivers.py use real
sockets in the test's namespace. corosync's tools, pvesh and smartctl are test doubles.
Arguments: the folder with each host's rendered files, and the folder of receivers.py.
"""
import json
import os
import shutil
import socketserver
import subprocess
import sys
import threading
import time

FOLDER, RECEIVERS = sys.argv[1:]
sys.path.insert(0, FOLDER + "/pve1/etc/quorate/notify")
import main, node, peers

now = time.time()
time.time = lambda: now
os.fsync = lambda _descriptor: None
nodes = {name: node.Node(f"{FOLDER}/{name}") for name in ("pve1", "pve2", "pve3")}
up = set(nodes)
world = {"backupAge": 0, "replicaAge": 0, "failing": None}
shutil.which = lambda program: program == "smartctl"
inbox = open(RECEIVERS + "/received", encoding="utf-8")


def write_everywhere(path, text):
    for each in nodes.values():
        each.write(path, text)


def install_certificate(days):
    request = f"openssl req -x509 -key {RECEIVERS}/key.pem -subj /CN=web -days {days}"
    write_everywhere("/var/lib/quorate/acme/web/fullchain.pem", real_run(request.split(), check=True, capture_output=True, text=True).stdout)


def serve(server):
    threading.Thread(target=server.serve_forever, daemon=True).start()


def run_double(command, **_options):
    if command[0] == "corosync-quorumtool":
        output = f"Quorate: {'Yes' if len(up) > 1 else 'No'}\nMembership information\n" + "".join(f"  {name[-1]}  1 x\n" for name in up)
    elif command[0] == "corosync-cmapctl":
        output = "".join(f"nodelist.node.{n}.name (str) = pve{n}\nnodelist.node.{n}.nodeid (u32) = {n}\n" for n in (1, 2, 3))
    elif command[:3] == ("pvesh", "get", "/cluster/resources"):
        output = json.dumps([{"vmid": 101, "node": "pve1", "type": "lxc"}])
    elif command[0] == "pvesh" and command[2].endswith("/content"):
        output = "timeout" if world["backupAge"] is None else json.dumps([{"vmid": 101, "ctime": now - world["backupAge"]}])
    elif command[0] == "pvesh" and command[2].endswith("/replication"):
        output = json.dumps([{"id": f"101-{n}", "guest": 101, "target": f"pve{n}", "last_sync": now - world["replicaAge"]} for n in (2, 3)])
    elif command[0] == "smartctl":
        output = json.dumps({"devices": [{"name": "/dev/sda"}], "smart_status": {"passed": os.environ["QUORATE_ROOT"] != world["failing"]}})
    elif command[0] == "pct":
        output = "end"
    elif command[0] in ("/bin/sh", "openssl"):
        return real_run(command, **_options)
    else:
        output = "{}"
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
    messages = [json.loads(line) for line in inbox.readlines()]
    for port, texts in (465, wanted), (8080, wanted if by_webhook is None else by_webhook):
        titles = [message["title"] for message in messages if message["port"] == port]
        assert len(titles) == len(texts) and all(text in title for text, title in zip(texts, titles)), (titles, texts)


real_run, subprocess.run = subprocess.run, run_double
for each in nodes.values():
    each.write("/etc/corosync/corosync.conf", "")
    each.write("/etc/pve/nodes/pve1/lxc/101.conf", "")
    address = next(iter(each.settings["peers"].values()))[0]["from"]
    real_run(["ip", "address", "add", address, "dev", "lo"], check=True)
    serve(socketserver.ThreadingTCPServer((address, 5490), lambda connection, *_, each=each: each.name in up and peers.answer(each, connection)))

expect(2)
world["backupAge"] = 40 * 3600
expect(3, "] the newest backup of dns1")
# A check that cannot run is not a recovery.
world["backupAge"] = None
expect(2)
world["backupAge"] = 0
expect(2, "Resolved: the newest backup of dns1")

world["failing"] = nodes["pve2"].root
expect(2, "] on pve2, /dev/sda")
world["failing"] = None
expect(2, "Resolved: on pve2, /dev/sda")

world["replicaAge"] = 3600
expect(6, "dns1 on pve2 is 60 min old")
world["replicaAge"] = 0
expect(2, "Resolved:")

up.remove("pve1")
expect(4, "] pve1 has left the cluster")
up.remove("pve2")
expect(4, "] pve3 has no quorum")
up.add("pve2")
expect(2, "Resolved: pve3 has no quorum")
write_everywhere("/etc/quorate/notify/secrets/hook.token", "wrong")
up.add("pve1")
expect(2, "Resolved: pve1 has left", by_webhook=())
assert any('"hook"' in each.read("/run/quorate-notify/status") for each in nodes.values())
write_everywhere("/etc/quorate/notify/secrets/hook.token", "right")
expect(3, by_webhook=("Resolved: pve1 has left",))

write_everywhere("/var/lib/quorate/generations/000007-s0001/journal", "reverting by timer\n")
expect(2, "rolled back a deployment step")
write_everywhere("/var/lib/quorate/generations/000008-s0001/done", "")
expect(2, "Resolved:")

install_certificate(days=90)
expect(1)
now += 70 * 86400
expect(2, "] the certificate web expires")
install_certificate(days=160)
expect(2, "Resolved: the certificate web expires")
write_everywhere("/var/lib/quorate/acme/web/error", "the authority says: no")
expect(6, "] the certificate web could not be obtained")
write_everywhere("/var/lib/quorate/acme/web/error", "")
expect(2, "Resolved: the certificate web could not be obtained")

main.test(nodes["pve2"])
expect(0, "Test message from pve2")
