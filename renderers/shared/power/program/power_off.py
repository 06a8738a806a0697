"""The end of a shutdown: waiting for the nodes that must go first, and the choice between off and a reboot."""
import ha
import tasks
import ups
from cluster import answers_ping, has_quorum
from guests import list_running, read_guests
from host import HOUR, MINUTE, Failure, Host
from record import Record, read_peer_record, save_record
from stop_guests import GuestStopper

# A node is off after this many seconds of silence. It stops answering before its disks are synced, and pings get lost.
GRACE = 20


def wait_for_proxmox_nodes(host: Host, record: Record, started: float) -> None:
    """A node without Proxmox VE goes last, because it may be the others' router, storage or quorum device."""
    save_record(host, record)
    names = [name for name in record.nodes if host.settings["nodes"][name]["runsProxmox"]]
    if host.is_on_battery:
        # The node with the cable waits for this one. The others go off only after its guests have stopped too.
        others = [name for name in names if name != host.settings["ups"]["host"]]
        deadline = started + host.settings["ups"]["shutdownSeconds"]
        if others:
            wait_until_off(host, others, set(), deadline)
        elif names:
            host.wait(lambda: False, deadline - MINUTE - host.now())
    elif not names:
        # It may be the deployer's route to the other nodes.
        host.wait(lambda: False, MINUTE)
    elif not wait_until_off(host, names, set(), started + 3 * HOUR):
        raise Failure("the Proxmox VE nodes did not power off")


def wait_until_off(host: Host, names: list[str], seen: set[str], deadline: float) -> bool:
    """A node that was never seen may be running behind a broken switch, so it gets all the time."""
    answered_at = host.now()

    def are_off() -> bool:
        nonlocal answered_at
        answering = {name for name in names if answers_ping(host, name)}
        seen.update(answering)
        answered_at = host.now() if answering else answered_at
        return seen >= set(names) and host.now() >= answered_at + GRACE

    def may_wait_longer() -> bool:
        """The estimate behind the deadline lacks the guests that the lab does not describe."""
        status = ups.read_status(host)
        return host.now() < answered_at + GRACE and ups.is_on_battery(status) and "LB" not in status

    if not names or host.wait(are_off, deadline - host.now(), 2):
        return True
    if host.is_on_battery and seen:
        host.wait(lambda: are_off() or not may_wait_longer(), 30 * MINUTE, 2)
    return False


def power_off(host: Host, record: Record, started: float, is_ha_left_running: bool = False) -> None:
    # Without quorum, HA's services would keep the node on until the watchdog resets it.
    is_urgent = ha.is_watchdog_open(host) and not (is_ha_left_running and has_quorum(host))
    action = choose_action_on_battery(host, record, started, is_urgent) if host.is_on_battery else "poweroff"
    record.phase = "off"
    save_record(host, record)
    host.log(f"running systemctl {action}")
    if not host.is_on_battery:
        # The deployer sees the last phase.
        host.sleep(5)
    if not is_urgent:
        host.run("systemctl", action, "--check-inhibitors=no")
        # The unit runs until the very end of the node's shutdown.
        host.sleep(3 * MINUTE if host.is_on_battery else 15 * MINUTE)
    if is_ha_left_running and not is_urgent:
        stop_remaining_guests(host, record)
    host.run("systemctl", action, "--force")


def stop_remaining_guests(host: Host, record: Record) -> None:
    """With the shutdown policy "migrate", HA stops no guest, however long the migrations take."""
    for pid in tasks.list_long_tasks(host):
        host.terminate(pid)
    guests = read_guests(host)
    record.pending = list_running(host, guests)
    GuestStopper(host, record, guests, is_direct=True).run()


def choose_action_on_battery(host: Host, record: Record, started: float, is_urgent: bool) -> str:
    """A node that powers off on mains stays off, unless the UPS then cycles its outlets."""
    settings = host.settings["ups"]
    others = [name for name in settings["feeds"] if name != host.name]
    peers = {name: read_peer_record(host, name) for name in others if name in record.nodes and record.had_quorum}
    ready = {name: peer for name, peer in peers.items() if peer and peer.has_reached("ready")}
    is_back_everywhere = record.has_mains and all(peer.has_mains for peer in ready.values())
    if settings["host"] in ready:
        action = "reboot" if is_back_everywhere else "poweroff"
    else:
        if settings["host"] == host.name and (is_urgent or is_back_everywhere):
            host.remove(ups.POWER_DOWN_FLAG)
        elif settings["host"] == host.name:
            host.log("waiting for the other nodes, before the UPS cuts the power")
            host.run("sync")
            # A node without Proxmox VE begins its own shutdown last.
            is_mixed = len({host.settings["nodes"][name]["runsProxmox"] for name in settings["feeds"]}) > 1
            deadline = started + settings["shutdownSeconds"] + (2 * MINUTE if is_mixed else 0)
            wait_until_off(host, others, set(ready), max(deadline, host.now() + MINUTE))
            # They have rebooted, so they need no power cycle.
            if others and "OL" in ups.read_status(host) and all(answers_ping(host, name) for name in others):
                host.remove(ups.POWER_DOWN_FLAG)
        action = "reboot" if "OL" in ups.read_status(host) else "poweroff"
    if action == "poweroff":
        # If mains returns and nothing cycles the outlets, the node's own clock switches it on.
        host.run("rtcwake", "--mode", "no", "--seconds", str(settings["shutdownSeconds"] + 10 * MINUTE), seconds=3)
    return action
