"""
The exchange between nodes, which needs neither quorum nor /etc/pve.

A node sends its ledger, and gets the other node's ledger, report and claim. Both are one line of JSON, signed with a
key derived from corosync's key if the node has one. Only the addresses of the lab's nodes are answered.
"""
import contextlib
import fcntl
import hashlib
import hmac
import ipaddress
import json
import socket
import time
import uuid
from concurrent.futures import ThreadPoolExecutor

import ledger
from node import MINUTE, RUNTIME

FORMAT = 1
TIMEOUT = 5
MAX_BYTES = 16 << 20
MAX_REPORT_AGE = 5 * MINUTE


@contextlib.contextmanager
def claim(node):
    """
    Announces that this node is about to send. It may do so only if no other node has a claim when asked afterwards.
    Of two nodes that claim at the same time, at least one therefore sees the other.
    """
    with node.open_private(RUNTIME + "/claim.lock") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def has_claim(node):
    with node.open_private(RUNTIME + "/claim.lock") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_SH | fcntl.LOCK_NB)
        except BlockingIOError:
            return True
    return False


def exchange(node, names):
    """Merges the ledgers of this node and the named ones. Returns the replies of those that answered, by name."""
    book = ledger.load(node)
    with ThreadPoolExecutor(32) as pool:
        replies = {name: reply for name, reply in zip(names, pool.map(lambda name: ask(node, name, book), names)) if reply}
    for reply in replies.values():
        ledger.absorb(node, reply["ledger"])
    return replies


def ask(node, name, book):
    for route in node.settings["peers"][name]:
        # The nonce keeps an old reply from being accepted.
        nonce = uuid.uuid4().hex
        with contextlib.suppress(OSError, ValueError):
            with socket.create_connection((route["to"], node.settings["port"]), TIMEOUT, (route["from"], 0)) as connection:
                send(node, connection, {"nonce": nonce, "ledger": book})
                reply = receive(node, connection)
                if reply["nonce"] == nonce and reply.get("node") == name:
                    return reply
    return None


def answer(node, connection):
    allowed = {ipaddress.ip_address(route["to"]) for routes in node.settings["peers"].values() for route in routes}
    with contextlib.suppress(OSError, ValueError):
        if ipaddress.ip_address(connection.getpeername()[0]) not in allowed:
            return
        connection.settimeout(TIMEOUT)
        request = receive(node, connection)
        # The claim is read first. If it has just ended, the ledger then includes what was sent under it.
        reply = {"nonce": request["nonce"], "node": node.name, "claim": has_claim(node)}
        report = node.load("report")
        is_current = time.time() - report.get("time", 0) < MAX_REPORT_AGE
        send(node, connection, {**reply, "ledger": ledger.absorb(node, request["ledger"]), "report": report if is_current else None})


def send(node, connection, document):
    body = json.dumps({"format": FORMAT, **document}).encode()
    connection.sendall(sign(node, body) + b" " + body + b"\n")


def receive(node, connection):
    with connection.makefile("rb") as stream:
        signature, _, body = stream.readline(MAX_BYTES).rstrip(b"\n").partition(b" ")
    if not hmac.compare_digest(signature, sign(node, body)):
        raise ValueError("wrong signature")
    document = json.loads(body)
    if document.get("format") != FORMAT:
        raise ValueError("unknown format")
    return document


def sign(node, body):
    try:
        with open(node.path("/etc/corosync/authkey"), "rb") as file:
            cluster_key = file.read()
    except FileNotFoundError:
        cluster_key = b""
    key = hmac.digest(cluster_key, f"quorate notify {node.settings['lab']}".encode(), hashlib.sha256)
    return hmac.new(key, body, hashlib.sha256).hexdigest().encode()
