"""
Shuts the lab down and starts it again, together with the same program on the other nodes. The arguments are one of:
  progress                  print how far this node has got, as JSON
  plan NODE…                the same, with what a shutdown or a startup would do
  problems                  print what the last startup has left undone, as JSON
  status                    the same as lines, for "quorate status"
  request-shutdown NODE…    start quorate-shutdown.service, for these nodes
  request-startup NODE…     start quorate-startup.service, without waiting for these nodes
  shutdown | battery | startup    the work of the units
  stopped                   record that a unit has ended early
  stop-vm VMID SECONDS      shut down a VM without Proxmox VE's help
"""
import contextlib
import fcntl
import json
import os
import sys
import traceback
from collections.abc import Iterator

import qemu
from host import BATTERY_FLAG, MINUTE, RUNTIME, Failure, Host, Preempted
from power_off import power_off, wait_for_proxmox_nodes
from problems import list_problems, record_unfinished_work
from record import LOCAL, Record, read_boot_id, read_record, remove_record, save_record
from report import describe_state, report_plan, report_progress
from shutdown import Shutdown
from startup import MANUAL_FLAG, Startup, wait_for_mains

REQUEST = f"{RUNTIME}/nodes"
# Exists from the start of a shutdown until a reboot or a startup. Deployments refuse meanwhile.
SHUTDOWN_FLAG = f"{RUNTIME}/shutdown"


@contextlib.contextmanager
def lock(host: Host, seconds: float) -> Iterator[bool]:
    """Yields whether no other shutdown or startup is running."""
    os.makedirs(host.path(RUNTIME), exist_ok=True)
    with open(host.path(f"{RUNTIME}/lock"), "w", encoding="utf-8") as file:

        def try_lock() -> bool:
            try:
                fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                return False
            return True

        yield host.wait(try_lock, seconds, 0.2)


def is_running(host: Host) -> bool:
    with lock(host, 0) as is_free:
        return not is_free


def begin_record(host: Host, nodes: list[str]) -> Record:
    """Keeps what an earlier shutdown has changed, if no startup has undone it."""
    record = read_record(host) or Record()
    if record.boot != read_boot_id(host):
        record.stopped_units = []
    record.phase, record.error, record.pending, record.has_mains = "joined", "", [], False
    record.boot, record.nodes = read_boot_id(host), nodes
    host.write(SHUTDOWN_FLAG)
    host.remove(MANUAL_FLAG)
    return record


def shut_down(host: Host) -> None:
    started = host.now()
    with lock(host, 10) as is_free:
        if not is_free:
            return
        record = begin_record(host, host.read(REQUEST).split())
        try:
            if host.runs_proxmox:
                Shutdown(host, record).prepare_power_off()
            else:
                wait_for_proxmox_nodes(host, record, started)
        except Failure as failure:
            record_failure(host, record, str(failure))
            return
        power_off(host, record, started)


def shut_down_on_battery(host: Host) -> None:
    started = host.now()
    host.is_on_battery = True
    host.write(BATTERY_FLAG)
    with lock(host, 10):
        record = begin_record(host, host.settings["ups"]["feeds"])
        shutdown = Shutdown(host, record)
        try:
            if host.runs_proxmox:
                shutdown.prepare_power_off()
            else:
                wait_for_proxmox_nodes(host, record, started)
        except Exception:
            # The node's own shutdown still stops its guests.
            traceback.print_exc()
        power_off(host, record, started, shutdown.is_ha_left_running)


def record_failure(host: Host, record: Record, reason: str) -> None:
    host.log(f"stopped, because {reason}")
    if record.phase == "joined" and not (record.guests or record.stopped_units or record.has_set_noout):
        remove_record(host)
        host.remove(SHUTDOWN_FLAG)
        return
    record.phase, record.error, record.pending, record.boot = "failed", reason, [], read_boot_id(host)
    save_record(host, record)


def record_early_end(host: Host) -> None:
    with lock(host, 2) as is_free:
        record = read_record(host)
        if is_free and record and record.phase not in ("failed", "off") and not host.exists(BATTERY_FLAG):
            record_failure(host, record, f"its unit has ended ({os.environ.get('SERVICE_RESULT', 'unknown')})")


def start_up(host: Host) -> None:
    with lock(host, 10) as is_free:
        record = read_record(host)
        if not is_free:
            return
        if not host.exists(LOCAL) and host.exists(MANUAL_FLAG):
            record = record_unfinished_work(host)
        if record and host.runs_proxmox:
            Startup(host, record).run()
        elif record:
            remove_record(host)
        elif host.exists(LOCAL):
            sys.exit(f"{LOCAL} is damaged or from a newer version, so only the guests with onboot are started")
        elif host.runs_proxmox:
            wait_for_mains(host, 15)
        host.remove(SHUTDOWN_FLAG)
        host.remove(MANUAL_FLAG)


def request(host: Host, unit: str, flag: str, nodes: list[str]) -> None:
    """Returns once the unit has begun, so that the deployer never reads the state of an earlier attempt."""
    host.write(flag, " ".join(nodes))
    if host.run("systemctl", "start", "--no-block", unit) is None:
        sys.exit(f"systemd did not start {unit}")

    def has_begun() -> bool:
        record = read_record(host)
        if flag == MANUAL_FLAG:
            return not host.exists(flag) or bool(record and record.has_reached("starting"))
        return bool(record and record.has_reached("joined"))

    if not host.wait(has_begun, MINUTE):
        sys.exit(f"{unit} has not begun; see journalctl -u {unit}")


def main(host: Host, verb: str, words: list[str]) -> None:
    if verb in ("progress", "plan", "problems"):
        # A shutdown on battery must not end the report.
        host.is_on_battery = True
        progress = list_problems(host) if verb == "problems" else report_progress(host, is_running(host))
        print(json.dumps({**progress, **(report_plan(host, words) if verb == "plan" else {})}))
    elif verb == "status":
        host.is_on_battery = True
        print(*describe_state(host), sep="\n")
    elif verb == "request-shutdown":
        request(host, "quorate-shutdown.service", REQUEST, words)
    elif verb == "request-startup":
        host.run("systemctl", "stop", "quorate-shutdown.service")
        request(host, "quorate-startup.service", MANUAL_FLAG, words)
    elif verb == "stop-vm":
        host.is_on_battery = True
        qemu.stop_directly(host, int(words[0]), int(words[1]))
    else:
        units = {"shutdown": shut_down, "battery": shut_down_on_battery, "startup": start_up}
        try:
            {**units, "stopped": record_early_end}[verb](host)
        except Preempted:
            host.log("a shutdown on battery has taken over")
            # Ending would let pve-guests start guests.
            while verb == "startup":
                host.extend_unit_timeout(2 * MINUTE)
                host.sleep(MINUTE)


if __name__ == "__main__":
    main(Host(os.environ.get("QUORATE_ROOT", "")), sys.argv[1], sys.argv[2:])
