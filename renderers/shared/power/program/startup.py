"""Undoes a shutdown, at the next boot or without one. pve-guests waits until this has ended."""
from collections.abc import Callable
from functools import partial

import ceph
import ha
import ups
from cluster import has_quorum, list_offline_nodes
from guests import Guest, Rank, list_running, read_guests
from host import MINUTE, RUNTIME, Host
from problems import save_problems
from record import (
    Record,
    publish_record,
    read_boot_id,
    read_online_records,
    read_peer_record,
    remove_record,
    save_record,
)

# Lists the nodes that "quorate startup" was told not to wait for.
MANUAL_FLAG = f"{RUNTIME}/manual"
STORAGE_SECONDS = 5 * MINUTE
# HA may first have to elect a master.
START_SECONDS = ha.MASTER_SECONDS + MINUTE
# The end of the unit's time is kept for rearming HA.
RESERVE = 10 * MINUTE


def wait_for_mains(host: Host, seconds_without_contact: float) -> None:
    """upsmon shuts the node down if it stays on battery. A node that cannot reach its UPS does have power."""
    started = host.now()
    while ups.is_fed(host):
        host.extend_unit_timeout(host.settings["startupSeconds"])
        status, settings = ups.read_status(host), host.settings["ups"]
        # The node with the cable may still be in its shutdown, at the end of which it can cut the power.
        may_be_cut = "FSD" in status and settings["host"] is not None
        seconds = settings["shutdownSeconds"] + 10 * MINUTE if may_be_cut else 0 if status else seconds_without_contact
        if not ups.is_on_battery(status) and (host.now() >= started + seconds or host.exists(MANUAL_FLAG)):
            return
        host.pause(2)


class Startup:
    def __init__(self, host: Host, record: Record) -> None:
        self.host, self.record = host, record
        self.deadline = 0.0

    def run(self) -> None:
        host, record = self.host, self.record
        if record.boot == read_boot_id(host):
            for unit in reversed(record.stopped_units):
                host.run("systemctl", "start", unit)
        record.phase, record.error, record.stopped_units, record.pending = "starting", "", [], record.guests
        record.is_waiting_for_ceph = ceph.has_daemons(host)
        save_record(host, record)
        wait_for_mains(host, host.settings["waitSeconds"])
        self.wait_for_quorum()
        self.deadline = host.now() + host.settings["startupSeconds"] - RESERVE
        missing = self.wait_for_nodes()
        self.wait_for_ceph()
        guests = read_guests(host)
        self.start_guests(guests, STORAGE_SECONDS if not missing else MINUTE)
        record.phase = "guests-started"
        save_record(host, record)
        self.wait(lambda: not any(peer.phase == "starting" for peer in self.read_peers()), 30 * MINUTE)
        self.restore_ha(self.list_missing_nodes())
        # HA may now recover the server of a storage from a missing node.
        record.pending = self.list_stopped(read_guests(host)) if missing else []
        if record.pending:
            self.start_guests(read_guests(host), STORAGE_SECONDS)
        is_noout_left = record.has_set_noout and not ceph.unset_noout(host)
        save_problems(host, self.list_missing_nodes(), self.list_stopped(read_guests(host)), is_noout_left)
        remove_record(host)
        host.log("the startup has finished")

    def wait(self, is_done: Callable[[], object], seconds: float, interval: float = 1) -> bool:
        def check() -> object:
            publish_record(self.host, self.record)
            return is_done()

        return self.host.wait(check, min(seconds, self.deadline - self.host.now()), interval)

    def read_peers(self) -> list[Record]:
        return [peer for peer in read_online_records(self.host, self.record.nodes).values() if peer]

    def wait_for_quorum(self) -> None:
        """This time does not count, because Proxmox VE starts no guest without quorum either."""
        while not has_quorum(self.host):
            self.host.extend_unit_timeout(self.host.settings["startupSeconds"])
            self.host.pause()

    def list_missing_nodes(self) -> list[str]:
        return [name for name in list_offline_nodes(self.host) if name in self.record.nodes]

    def wait_for_nodes(self) -> list[str]:
        """Returns those that have not come. A node without a record has finished, or could not publish it."""
        host = self.host

        def are_all_here() -> bool:
            absent = set(self.list_missing_nodes()) - set(host.read(MANUAL_FLAG).split())
            return not absent and all(peer.has_reached("starting") for peer in self.read_peers())

        host.log(f"waiting up to {host.settings['waitSeconds']} s for {', '.join(self.record.nodes)}")
        self.wait(are_all_here, host.settings["waitSeconds"])
        if not self.record.had_quorum:
            self.wait(lambda: all(read_online_records(host, self.record.nodes).values()), MINUTE)
        self.wait_for_quorum()
        return self.list_missing_nodes()

    def wait_for_ceph(self) -> None:
        host = self.host
        blocking = {"PG_AVAILABILITY"} if list_offline_nodes(host) else {"PG_AVAILABILITY", "OSD_DOWN", "MON_DOWN"}

        def is_ready() -> bool:
            checks = ceph.read_health_checks(host)
            return checks is not None and not checks & blocking

        seconds = host.settings["waitSeconds"]
        if not ceph.has_daemons(host):
            self.wait(lambda: not any(peer.is_waiting_for_ceph for peer in self.read_peers()), seconds + MINUTE)
        elif self.wait(is_ready, seconds, 5):
            self.record.has_set_noout = self.record.has_set_noout and not ceph.unset_noout(host)
        self.record.is_waiting_for_ceph = False
        save_record(host, self.record)

    def list_stopped(self, guests: dict[int, Guest]) -> list[int]:
        """A guest that HA has recovered elsewhere is no longer this node's."""
        own = [vmid for vmid in self.record.guests if vmid in guests and guests[vmid].node == self.host.name]
        return sorted(set(own) - set(list_running(self.host, guests)))

    def start_guests(self, guests: dict[int, Guest], storage_seconds: float) -> None:
        host, record = self.host, self.record
        record.pending = [vmid for vmid in self.list_stopped(guests) if vmid in record.pending]
        without_storage: set[str] = set()
        for rank in sorted({guests[vmid].rank for vmid in record.pending}):
            self.wait(partial(self.have_peers_started, guests, rank), 30 * MINUTE)
            wait_for_mains(host, 0)
            stage = [guests[vmid] for vmid in record.pending if guests[vmid].rank == rank]
            started: list[int] = []
            self.wait(partial(self.start_those_with_storage, stage, started), storage_seconds, 5)
            without_storage |= {guest.resource for guest in stage if guest.vmid not in started}
            # For an HA guest, the command has only sent a request.
            managed = ha.list_managed_resources(host)
            requested = [vmid for vmid in started if guests[vmid].resource in managed]
            self.wait(partial(self.are_running, requested), START_SECONDS)
            record.pending = [vmid for vmid in record.pending if guests[vmid].rank != rank]
            save_record(host, record)
        self.set_ha_states(guests, without_storage)

    def set_ha_states(self, guests: dict[int, Guest], without_storage: set[str]) -> None:
        """HA would try to start a guest without storage, and then leave it in its error state."""
        host, resources = self.host, set(self.record.resources)
        if host.exists(ha.DISARMED_MARKER):
            ha.change_states(host, without_storage, "started", "stopped")
            # An earlier startup may have set them to "stopped".
            resources |= {guests[vmid].resource for vmid in list_running(host, guests) if vmid in self.record.guests}
        ha.change_states(host, resources - without_storage, "stopped", "started")

    def have_peers_started(self, guests: dict[int, Guest], rank: Rank) -> bool:
        pending = [vmid for peer in self.read_peers() if peer.phase == "starting" for vmid in peer.pending]
        return not any(guests[vmid].rank < rank for vmid in pending if vmid in guests)

    def are_running(self, vmids: list[int]) -> bool:
        return not set(vmids) & set(self.list_stopped(read_guests(self.host)))

    def start_those_with_storage(self, stage: list[Guest], started: list[int]) -> bool:
        """Returns whether all have been started. startall removes a leftover backup lock, and waits for "up"."""
        host = self.host
        # It takes up to ten seconds for each share that is offline.
        query = ("pvesh", "get", f"/nodes/{host.name}/storage", "--output-format", "json")
        storages = host.run_json(*query, seconds=STORAGE_SECONDS)
        if storages is None:
            return False
        inactive = {storage["storage"] for storage in storages if not storage.get("active")}
        ready = [guest for guest in stage if guest.vmid not in started and not guest.storages & inactive]
        if ready:
            host.log(f"starting {', '.join(guest.name for guest in ready)}")
            vmids, seconds = ",".join(str(guest.vmid) for guest in ready), max(self.deadline - host.now(), MINUTE)
            host.run("pvesh", "create", f"/nodes/{host.name}/startall", "--force", "1", "--vms", vmids, seconds=seconds)
            started += [guest.vmid for guest in ready]
        return len(started) == len(stage)

    def restore_ha(self, missing: list[str]) -> None:
        """Arming HA fences the missing nodes, and recovers their guests from the replicas."""
        host = self.host
        may_recover = not missing or host.settings["rearmHa"] or set(missing) <= set(host.read(MANUAL_FLAG).split())
        if may_recover:
            absent = [record for name in missing if (record := read_peer_record(host, name))]
            ha.change_states(host, {each for record in absent for each in record.resources}, "stopped", "started")
            ha.rearm(host)
