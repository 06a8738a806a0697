"""Shuts down this node's guests, each after the guests on any node that have a higher rank."""
import contextlib
import json
import os
import socket
import subprocess
import sys
from dataclasses import dataclass

import ha
from cluster import has_quorum
from guests import Guest, find_vm_pid, list_running
from host import CONFIG, Failure, Host
from record import Record, read_online_records, save_record

MAX_PARALLEL = 32
# For starting the command, for HA to pass the request on, and for the forced stop after the timeout.
MARGIN = 60
# The watchdog resets a node a minute after it has lost quorum, so the order is kept only this long.
ORDER_SECONDS_WITHOUT_QUORUM = 15


@dataclass
class Attempt:
    process: "subprocess.Popen[bytes]"
    deadline: float
    # "api", "ha" (through the API, which passes it to HA) or "direct".
    method: str


class GuestStopper:
    def __init__(self, host: Host, record: Record, guests: dict[int, Guest]) -> None:
        self.host, self.record, self.guests = host, record, guests
        self.attempts: dict[int, Attempt] = {}
        # Guests that no longer hold up the others, because their time is over.
        self.overdue: set[int] = set()
        self.peer_deadlines: dict[int, float] = {}
        self.order_ends: float | None = None

    def run(self) -> None:
        while self.update_pending():
            for vmid in self.attempts.keys() & set(self.record.pending):
                self.check_attempt(self.guests[vmid])
            for vmid in self.list_next():
                if vmid not in self.attempts and len(self.attempts.keys() & set(self.record.pending)) < MAX_PARALLEL:
                    self.start_attempt(self.guests[vmid], is_direct=False)
            self.host.pause()
        # The tasks unmount and deactivate the guests' volumes after the guests have stopped.
        self.host.wait(lambda: all(each.process.poll() is not None for each in self.attempts.values()), 15)

    def update_pending(self) -> list[int]:
        running = set(list_running(self.host, self.guests)) - self.overdue
        pending = [vmid for vmid in self.record.pending if vmid in running]
        if pending != self.record.pending:
            for vmid in set(self.record.pending) - set(pending) - self.overdue:
                self.host.log(f"{self.guests[vmid].name} has stopped")
            self.record.pending = pending
            save_record(self.host, self.record)
        return pending

    def list_next(self) -> list[int]:
        host, own = self.host, self.record.pending
        if self.order_ends is None and ha.is_watchdog_open(host) and not has_quorum(host):
            self.order_ends = host.now() + ORDER_SECONDS_WITHOUT_QUORUM
        if self.order_ends is not None and host.now() >= self.order_ends:
            return own
        peers = read_online_records(host, self.record.nodes)
        for name, peer in peers.items():
            if not host.is_on_battery and not (peer and peer.has_reached("joined")) and not self.is_busy():
                raise Failure(f"the shutdown has stopped on {name}")
        others = {vmid for peer in peers.values() if peer for vmid in peer.pending} & self.guests.keys() - self.overdue
        rank = max(self.guests[vmid].rank for vmid in [*own, *others])
        stage = [self.guests[vmid] for vmid in others if self.guests[vmid].rank == rank]
        for guest in stage:
            seconds = (guest.timeout + MARGIN) * (1 + len(stage) // MAX_PARALLEL) + 10
            if host.now() > self.peer_deadlines.setdefault(guest.vmid, host.now() + seconds):
                self.give_up(guest)
        return [vmid for vmid in own if self.guests[vmid].rank == rank]

    def is_busy(self) -> bool:
        return bool(self.attempts.keys() & set(self.record.pending))

    def start_attempt(self, guest: Guest, is_direct: bool) -> None:
        host, vmid, timeout = self.host, str(guest.vmid), str(guest.timeout)
        method = "ha" if guest.resource in ha.list_managed_resources(host) else "api"
        if is_direct or (method == "ha" and (ha.read_disarm(host) or not has_quorum(host))):
            method = "direct"
        if method == "ha" and ha.read_resource_states(host)[guest.resource] == "started":
            self.record.resources = sorted({*self.record.resources, guest.resource})
            save_record(host, self.record)
        host.log(f"shutting down {guest.name}, which has {timeout} s")
        if method != "direct" and guest.is_container:
            process = host.spawn("pct", "shutdown", vmid, "--timeout", timeout, "--forceStop", "1")
        elif method != "direct":
            process = host.spawn("qm", "shutdown", vmid, "--timeout", timeout, "--forceStop", "1")
        elif guest.is_container:
            process = host.spawn("lxc-stop", "--name", vmid, "--timeout", timeout)
        else:
            process = host.spawn(sys.executable, "-B", f"{CONFIG}/main.py", "stop-vm", vmid, timeout)
        self.attempts[guest.vmid] = Attempt(process, host.now() + guest.timeout + MARGIN, method)

    def check_attempt(self, guest: Guest) -> None:
        """On battery, neither a lock on the guest nor a silent HA manager keeps it running."""
        attempt = self.attempts[guest.vmid]
        is_unheard = attempt.method == "ha" and not has_quorum(self.host)
        if not attempt.process.poll() and not is_unheard and self.host.now() < attempt.deadline:
            return
        if guest.vmid not in list_running(self.host, self.guests):
            return
        if self.host.is_on_battery and attempt.method != "direct":
            self.start_attempt(guest, is_direct=True)
        else:
            self.give_up(guest)

    def give_up(self, guest: Guest) -> None:
        reason = f"{guest.name} ({guest.vmid}) could not be shut down on {guest.node}"
        if not self.host.is_on_battery:
            raise Failure(reason)
        self.host.log(reason)
        self.overdue.add(guest.vmid)


def stop_vm_directly(host: Host, vmid: int, timeout: int) -> None:
    """Presses the VM's power button through QMP, and ends QEMU after the timeout."""
    host.is_on_battery = True
    with contextlib.suppress(OSError), socket.socket(socket.AF_UNIX) as monitor:
        monitor.settimeout(5)
        monitor.connect(host.path(f"/run/qemu-server/{vmid}.qmp"))
        for command in "qmp_capabilities", "system_powerdown":
            monitor.recv(65536)
            monitor.sendall((json.dumps({"execute": command}) + os.linesep).encode())
        monitor.recv(65536)
    host.wait(lambda: find_vm_pid(host, vmid) is None, timeout)
    pid = find_vm_pid(host, vmid)
    if pid is not None:
        host.terminate(pid)
