"""
A node's part in the shutdown of the lab. Every node goes through the same phases, and waits for the others after each.
A planned shutdown stops at the first problem. On battery, a problem or a deadline only ends the current wait.
"""
import re

import ceph
import ha
import tasks
import ups
from cluster import answers_ping, has_quorum, keeps_quorum_without, list_online_peers
from guests import Guest, list_running, read_guests
from host import HOUR, MINUTE, Failure, Host
from problems import record_unfinished_work
from record import Record, publish_record, read_online_records, save_record
from stop_guests import GuestStopper


class Shutdown:
    def __init__(self, host: Host, record: Record) -> None:
        self.host, self.record = host, record
        self.started = host.now()
        self.is_ha_left_running = False
        self.ceph_monitors: set[str] = set()

    def prepare_power_off(self) -> None:
        self.join()
        self.finish_tasks()
        self.release_ha()
        self.stop_guests()
        self.replicate()
        self.stop_ha_services()
        self.unmount_shares()
        self.record.has_mains = self.host.is_on_battery and "OL" in ups.read_status(self.host)
        self.finish_phase("ready", self.limit(planned=10 * MINUTE, battery=MINUTE))
        self.wait_for_nodes_without_monitor()

    def limit(self, planned: float, battery: float) -> float:
        return battery if self.host.is_on_battery else planned

    def refuse(self, reason: str) -> None:
        if not self.host.is_on_battery:
            raise Failure(reason)
        self.host.log(f"continuing, although {reason}")

    def finish_phase(self, phase: str, seconds: float) -> None:
        """Waits for the other nodes, except for those that are offline."""
        host, record = self.host, self.record
        record.phase = phase
        save_record(host, record)
        host.log(f"reached the phase {phase}")

        def list_late_nodes() -> list[str]:
            publish_record(host, record)
            # Later, the nodes continue without quorum, because its loss may be due to a router that has stopped.
            needs_quorum = not host.is_on_battery and phase in ("joined", "idle", "ha-released")
            late = ["a majority of the nodes"] if needs_quorum and not has_quorum(host) else []
            for name, peer in read_online_records(host, record.nodes).items():
                if phase != "joined" and not (peer and peer.has_reached("joined")):
                    if not host.is_on_battery:
                        raise Failure(f"the shutdown has stopped on {name}")
                elif not (peer and peer.has_reached(phase)):
                    late.append(name)
            return late

        if not host.wait(lambda: not list_late_nodes(), seconds):
            self.refuse(f"{', '.join(list_late_nodes())} did not reach the phase {phase} in time")

    def join(self) -> None:
        host, record = self.host, self.record
        record.can_disarm = ha.can_disarm(host)
        self.finish_phase("joined", self.limit(planned=10 * MINUTE, battery=20))
        record.had_quorum = has_quorum(host)
        if not record.had_quorum:
            self.refuse("the node has no quorum")
        elif host.is_on_battery:
            # The startup does not wait for a node that was already off.
            record.nodes = [name for name in record.nodes if name in {host.name, *list_online_peers(host)}]
        online = {host.name, *list_online_peers(host)}
        leaving = online & set(record.nodes)
        self.is_ha_left_running = leaving != online and keeps_quorum_without(host, leaving)

    def finish_tasks(self) -> None:
        host = self.host
        seconds = self.limit(planned=HOUR, battery=20 if has_quorum(host) else 0)
        if host.is_on_battery:
            for pid, task in tasks.list_long_tasks(host).items():
                host.log(f"cancelling the task {task}")
                host.terminate(pid)
        if not host.wait(lambda: not tasks.list_long_tasks(host), seconds):
            self.refuse(f"these tasks are still running: {', '.join(tasks.list_long_tasks(host).values())}")
        self.stop_unit("pvescheduler.service", self.limit(planned=2 * MINUTE, battery=0))
        self.finish_phase("idle", seconds + self.limit(planned=3 * MINUTE, battery=0))

    def stop_unit(self, unit: str, seconds: float) -> None:
        """With no time, it only asks systemd."""
        self.record_stopped_unit(unit)
        self.host.run("systemctl", "stop", *([] if seconds else ["--no-block"]), unit, seconds=seconds or 5)

    def kill_unit(self, unit: str) -> None:
        """systemctl also fails if the unit has no process left."""
        host = self.host
        self.record_stopped_unit(unit)
        is_killed = host.run("systemctl", "kill", "--signal=KILL", unit, seconds=5) is not None
        if not is_killed and not host.wait(lambda: host.run("systemctl", "is-active", unit, seconds=5) is None, 3):
            self.refuse(f"{unit} could not be killed")

    def record_stopped_unit(self, unit: str) -> None:
        self.record.stopped_units = [*(each for each in self.record.stopped_units if each != unit), unit]
        save_record(self.host, self.record)

    def release_ha(self) -> None:
        host, record = self.host, self.record
        unfinished = record_unfinished_work(host)
        record.has_set_noout = record.has_set_noout or unfinished.has_set_noout
        if ceph.has_daemons(host, "osd") and has_quorum(host) and not ceph.set_noout(host, record):
            self.refuse("Ceph did not accept noout")
        seconds = self.limit(planned=10 * MINUTE, battery=ha.MASTER_SECONDS)
        if ha.read_disarm(host).get("mode") == "freeze":
            self.refuse("HA is disarmed with freeze, and would not stop its guests")
        elif self.should_disarm() and not ha.disarm(host, seconds):
            self.refuse("HA could not be disarmed")
        guests = read_guests(host)
        left_to_ha = self.list_guests_left_to_ha(guests)
        record.pending = [vmid for vmid in list_running(host, guests) if vmid not in left_to_ha]
        # The guests of a shutdown that was not followed by a startup are still to be started.
        record.guests = sorted({*record.guests, *unfinished.guests, *record.pending})
        self.finish_phase("ha-released", self.limit(planned=seconds + MINUTE, battery=45))

    def list_guests_left_to_ha(self, guests: dict[int, Guest]) -> set[int]:
        """HA recovers them on the other nodes. A guest that needs one that stays off must stop before it."""
        resources = ha.list_managed_resources(self.host) if self.is_ha_left_running else set()
        left = {vmid for vmid, guest in guests.items() if guest.resource in resources}
        staying_off = {vmid for vmid, guest in guests.items() if guest.node in self.record.nodes} - left
        return left - {vmid for vmid, guest in guests.items() if staying_off & guest.needs}

    def should_disarm(self) -> bool:
        """Otherwise HA stops its guests on request, and its services are stopped afterwards."""
        host = self.host
        peers = [peer for peer in read_online_records(host, self.record.nodes).values() if peer]
        can_all = all(each.can_disarm for each in [self.record, *peers])
        return can_all and has_quorum(host) and not self.is_ha_left_running and bool(ha.read_resource_states(host))

    def stop_guests(self) -> None:
        host, record = self.host, self.record
        guests = read_guests(host)
        GuestStopper(host, record, guests).run()
        peers = [peer for peer in read_online_records(host, record.nodes).values() if peer]
        timeouts = [guests[vmid].timeout + MINUTE for peer in peers for vmid in peer.pending if vmid in guests]
        self.finish_phase("guests-stopped", sum(timeouts) + MINUTE)

    def replicate(self) -> None:
        """On battery, it gets only the time that is not needed for powering off."""
        host, seconds = self.host, float(HOUR)
        if host.is_on_battery:
            spare = self.started + host.settings["ups"]["shutdownSeconds"] - MINUTE - host.now()
            seconds = 0 if not has_quorum(host) or "LB" in ups.read_status(host) else max(0, min(MINUTE, spare))
        if seconds:
            tasks.replicate(host, self.record.guests, seconds)
        self.finish_phase("replicated", seconds + 10)

    def stop_ha_services(self) -> None:
        """A resource manager needs the master in order to stop, so all of them go first."""
        host = self.host
        seconds = self.limit(planned=3 * MINUTE, battery=30)
        is_disarmed = ha.read_disarm(host).get("state") == "disarmed" and not ha.is_watchdog_open(host)
        is_needed = has_quorum(host) and not is_disarmed and not self.is_ha_left_running
        if is_needed:
            self.stop_unit("pve-ha-lrm.service", seconds)
        elif is_disarmed:
            # If it is asked to stop, it opens the watchdog again. At a reboot, or with the shutdown policy "freeze" or
            # "migrate", it then waits for ever for the disarmed master. It is idle now, so killing it is safe.
            self.kill_unit("pve-ha-lrm.service")
        self.finish_phase("lrm-stopped", seconds + 10)
        if is_needed:
            self.stop_unit("pve-ha-crm.service", seconds)
        if not self.is_ha_left_running and not host.wait(lambda: not ha.is_watchdog_open(host), 2):
            self.refuse("the watchdog is still open")

    def unmount_shares(self) -> None:
        """Their servers are off or about to be, so the node would hang in its own shutdown."""
        host, mounts = self.host, self.host.read("/proc/mounts")
        shares = re.findall(r"^\S+ (/mnt/pve/\S+) (?:nfs4?|cifs|ceph|fuse\.ceph-fuse) ", mounts, re.M)
        if shares and not self.is_ha_left_running:
            # It would mount them again.
            self.stop_unit("pvestatd.service", 10)
            host.run("umount", "--force", "--lazy", "--no-canonicalize", *shares, seconds=10)
        if ceph.has_daemons(host, "mon") and has_quorum(host):
            self.ceph_monitors = ceph.list_monitors(host)

    def wait_for_nodes_without_monitor(self) -> None:
        """Their OSDs tell the monitors that they are stopping."""
        host = self.host
        first = set(self.record.nodes) - {host.name, *self.ceph_monitors} if self.ceph_monitors else set()
        first = {name for name in first if host.settings["nodes"][name]["runsProxmox"]}
        host.wait(lambda: not any(answers_ping(host, name) for name in first), self.limit(3 * MINUTE, 45))
