"""qemu.py against test doubles for QEMU's monitor and the guest agent; see program.test.ts."""
import json
import os
import socket
import tempfile
import threading
import unittest

import qemu
from host import Host


class Node(Host):
    """Runs VM 100, which ends when it has received `obeys`. Time is simulated."""

    def __init__(self, root, status, obeys):
        self.root, self.name, self.is_on_battery = root, "pve1", True
        self.status, self.obeys, self.time, self.received = status, obeys, 0, []
        self.write("/run/qemu-server/100.pid", "7\n")
        self.write("/proc/7/cmdline", "kvm\0-pidfile\0/var/run/qemu-server/100.pid")
        self.monitor, self.agent = socket.socket(socket.AF_UNIX), socket.socket(socket.AF_UNIX)
        for server, suffix in (self.monitor, "qmp"), (self.agent, "qga"):
            server.bind(self.path(f"/run/qemu-server/100.{suffix}"))
            server.listen()
        threading.Thread(target=self.answer_on_monitor, daemon=True).start()

    def answer_on_monitor(self):
        while True:
            with self.monitor.accept()[0] as client:
                client.sendall(b'{"QMP": {}}\r\n')
                while data := client.recv(999):
                    command = json.loads(data)["execute"]
                    self.receive(command)
                    result = {"status": self.status} if command == "query-status" else {}
                    client.sendall(b'{"event": "RTC_CHANGE"}\r\n%b\r\n' % json.dumps({"return": result}).encode())

    def receive(self, command):
        if command not in ("qmp_capabilities", "query-status"):
            self.received.append(command)
        if command == self.obeys:
            os.remove(self.path("/proc/7/cmdline"))

    def now(self):
        return self.time

    def sleep(self, seconds):
        if self.time == 0:
            with self.agent.accept()[0] as client:
                self.receive(json.loads(client.recv(999))["execute"])
        self.time += seconds

    def terminate(self, pid):
        self.received.append(f"terminate {pid} at {self.time}")


class Cases(unittest.TestCase):
    def create(self, status="running", obeys=None):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        return Node(folder.name, status, obeys)

    def test_only_a_paused_or_sleeping_vm_is_woken(self):
        for status, commands in ("paused", ["cont"]), ("suspended", ["system_wakeup"]), ("postmigrate", []):
            node = self.create(status)
            qemu.wake(node, 100)
            self.assertEqual(node.received, commands)

    def test_a_vm_is_ended_only_after_its_timeout(self):
        commands = ["system_powerdown", "guest-shutdown", "terminate 7 at 30"]
        for count, obeys in enumerate([*commands[:2], None], 1):
            node = self.create(obeys=obeys)
            qemu.stop_directly(node, 100, 30)
            self.assertEqual(node.received, commands[:count])


unittest.main()
