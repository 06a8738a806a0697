"""One node's agent, with a clock that the test moves, test doubles for its programs, and servers on loopback."""
import http.server
import json
import os
import shutil
import socketserver
import subprocess
import tempfile
import threading
import time
import unittest
from unittest import mock

import main
import node


class Web(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        case, body = self.server.case, self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        status = case.answer(self.path + body)
        case.requests.append((self.command, self.path.split("/")[1], status, json.loads(body or "null")))
        self.send_response_only(status)
        self.end_headers()
        self.wfile.write(self.path.encode())

    do_GET = do_POST


class Mail(socketserver.StreamRequestHandler):
    """Knows no user "gone", and takes everything about md0 for spam."""

    def handle(self):
        self.wfile.write(b"220 ready\r\n")
        while command := self.rfile.readline():
            code = 550 if b"<gone@" in command else 250
            if command.strip().lower() == b"data":
                self.wfile.write(b"354 continue\r\n")
                content = ""
                while not content.endswith("\r\n.\r\n"):
                    content += self.rfile.readline().decode()
                code = 550 if "md0" in content else 250
                self.server.case.mail_codes.append(code)
            self.wfile.write(b"%d done\r\n" % code)


WEB, MAIL = (socketserver.ThreadingTCPServer(("127.0.0.1", 0), handler) for handler in (Web, Mail))
for server in WEB, MAIL:
    threading.Thread(target=server.serve_forever, daemon=True).start()


class AgentCase(unittest.TestCase):
    def setUp(self):
        root = self.enterContext(tempfile.TemporaryDirectory())
        shutil.copytree("etc/quorate", root + "/etc/quorate")
        os.environ["QUORATE_ROOT"] = root
        WEB.case = MAIL.case = self
        self.node, self.now, self.requests, self.mail_codes = node.Node(root), time.time(), [], []
        self.node.settings["peers"] = {}
        self.node.write("/etc/pve/ceph.conf", "")
        self.answer = lambda _request: 200
        # Maps a part of a command line to its output. The last match wins.
        self.outputs = {"": {}, "/bin/sh": "end", "lvs": ""}
        self.outputs["ceph "] = {"checks": {}, "monmap": {"mons": []}, "quorum_names": [], "osds": []}
        for name in self.node.settings["targets"]:
            url = f"http://127.0.0.1:{WEB.server_address[1]}/{name}/hidden"
            self.node.write(f"{node.CONFIG}/secrets/{name}.url", url)
        self.enterContext(mock.patch("time.time", lambda: self.now))
        self.enterContext(mock.patch("os.fsync"))
        self.enterContext(mock.patch("shutil.which", lambda program: program != "zpool"))
        self.enterContext(mock.patch("subprocess.run", self.run_double))

    def run_double(self, command, **_options):
        output = [output for part, output in self.outputs.items() if part in " ".join(command)][-1]
        return subprocess.CompletedProcess(command, 0, output if isinstance(output, str) else json.dumps(output))

    def expect(self, *wanted, checks=1, seconds=300):
        """Runs the agent, and compares the titles that the webhook has accepted."""
        self.requests.clear()
        for _ in range(checks):
            self.now += seconds
            main.check(self.node)
            main.send(self.node)
        titles = sorted(body["title"] for body in self.accepted("hook"))
        self.assertEqual(len(titles), len(wanted), titles)
        for text, title in zip(wanted, titles, strict=True):
            self.assertIn("] " + text, title)

    def accepted(self, target):
        return [body for _, name, status, body in self.requests if (name, status) == (target, 200)]

    def status(self):
        return self.node.read(node.RUNTIME + "/status")

    def degrade(self, *raids):
        self.node.write("/proc/mdstat", "".join(f"{name} : active\n [U_]\n" for name in raids))
