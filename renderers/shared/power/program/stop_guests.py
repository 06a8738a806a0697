"""Shuts down this node's guests, each after the guests on any node that have a higher rank."""
import subprocess
import sys
from dataclasses import dataclass

import ha
import qemu
from cluster import has_quorum
from guests import Guest, list_running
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
    def __init__(self, host: Host, record: Record, guests: dict[int, Guest], is_direct: bool = False) -> None:
        """With `is_direct`, it asks neither Proxmox VE nor HA."""
        self.host, self.record, self.guests, self.is_direct = host, record, guests, is_direct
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
                if vmid not in self.attempts and self.has_free_worker(self.guests[vmid]):
                    self.start_attempt(self.guests[vmid], self.is_direct)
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
        managed = ha.list_managed_resources(host)
        by_ha = [guest for guest in stage if guest.resource in managed]
        rounds = 1 + len(stage) // MAX_PARALLEL + len(by_ha) // ha.count_workers(host)
        for guest in stage:
            seconds = (max(each.timeout for each in stage) + MARGIN) * rounds + 10
            if host.now() > self.peer_deadlines.setdefault(guest.vmid, host.now() + seconds):
                self.give_up(guest)
        return [vmid for vmid in own if self.guests[vmid].rank == rank]

    def is_busy(self) -> bool:
        return bool(self.attempts.keys() & set(self.record.pending))

    def choose_method(self, guest: Guest, is_direct: bool) -> str:
        if guest.resource not in ha.list_managed_resources(self.host):
            return "direct" if is_direct else "api"
        return "direct" if is_direct or ha.read_disarm(self.host) or not has_quorum(self.host) else "ha"

    def has_free_worker(self, guest: Guest) -> bool:
        """A request that waits in HA's queue would use up the guest's time."""
        methods = [attempt.method for vmid, attempt in self.attempts.items() if vmid in self.record.pending]
        is_ha_busy = methods.count("ha") >= ha.count_workers(self.host)
        return len(methods) < MAX_PARALLEL and not (is_ha_busy and self.choose_method(guest, self.is_direct) == "ha")

    def start_attempt(self, guest: Guest, is_direct: bool) -> None:
        host, vmid, timeout = self.host, str(guest.vmid), str(guest.timeout)
        method = self.choose_method(guest, is_direct)
        if not guest.is_container:
            qemu.wake(host, guest.vmid)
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
