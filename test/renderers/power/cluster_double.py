"""
A test double for a Proxmox VE cluster, on which the real shutdown program runs, one thread per node. Time is simulated,
and only one thread runs at a time. test/proxmox/downtime.test.ts is the story for the real programs.
test/simulator/contract/memory.test.ts compares its commands with them.
"""
import json
import pathlib
import shutil
import threading
from dataclasses import dataclass

import main
from host import Host

NODES = ["pve1", "pve2", "pve3"]


class Killed(BaseException):
    pass


@dataclass
class Guest:
    node: str
    config: str = ""
    is_running: bool = True
    is_locked: bool = False
    seconds_to_stop: int = 5
    stops_at: float | None = None
    is_vm: bool = False


class Process:
    def __init__(self, poll):
        self.poll = poll

    def terminate(self):
        pass


class Unit(Host):
    def __init__(self, cluster, node, verb):
        super().__init__(str(cluster.folder / node))
        self.cluster, self.verb = cluster, verb
        self.wakes_at, self.is_killed, self.has_ended = cluster.time, False, False
        self.turn = threading.Semaphore(0)
        threading.Thread(target=self.work, daemon=True).start()

    def work(self):
        self.turn.acquire()
        try:
            main.main(self, self.verb, [])
        except Killed:
            pass
        except BaseException as error:
            self.cluster.errors.append(error)
        self.has_ended = True
        self.cluster.turn.release()

    def now(self):
        return self.cluster.time

    def log(self, text):
        self.cluster.journal.append(f"{self.cluster.time} {self.name}: {text}")

    def sleep(self, seconds):
        self.wakes_at = self.cluster.time + seconds
        self.cluster.turn.release()
        self.turn.acquire()
        if self.is_killed:
            raise Killed

    def spawn(self, *command, output=None):
        self.cluster.calls_until_kill -= 1
        if self.cluster.calls_until_kill == 0:
            self.cluster.killed = self.name
            raise Killed
        result = self.cluster.execute(self.name, *command)
        if callable(result):
            return Process(result)
        if result and output:
            output.write(result.encode())
        return Process(lambda: 1 if result is None else 0)

    def terminate(self, pid):
        self.cluster.record(f"cancel {pid}")
        shutil.rmtree(self.path(f"/proc/{pid}"))


class Cluster:
    def __init__(self, folder, guests, resources, settings):
        self.folder, self.guests, self.resources = pathlib.Path(folder), guests, resources
        self.time, self.turn, self.units = 0, threading.Semaphore(0), []
        self.events, self.journal, self.errors, self.written = [], [], [], {}
        self.on, self.isolated, self.ends_at = set(), set(), {}
        self.stopped_services, self.watchdog_updates = set(), {}
        self.disarm, self.ha_requests, self.is_master_silent = None, [], False
        self.ups, self.noout, self.inactive_storages = "OL", set(), set()
        self.ha_stops, self.ceph_checks, self.seconds_to_power_off = {}, {}, 3
        self.calls_until_kill, self.killed, self.device_votes, self.are_pings_lost = -1, None, 0, False
        self.fails_to_kill, self.replicated = None, 110
        nodes = {name: {"address": name, "runsProxmox": True} for name in NODES}
        defaults = {"nodes": nodes, "guests": [], "waitSeconds": 120, "startupSeconds": 3840, "rearmHa": True}
        for node in NODES:
            values = {**defaults, "ups": None, **settings, "node": node}
            self.write(f"{node}/etc/quorate/power/settings.json", json.dumps(values))
            self.write(f"{node}/etc/corosync/corosync.conf", "".join(f"node {{ name: {each} }}\n" for each in NODES))
            self.write(f"{node}/usr/share/perl5/PVE/CLI/ha_manager.pm", "disarm-ha")
            self.write(f"{node}/etc/nut/upsmon.conf", "MONITOR ups@pve1 1 a b primary")
            self.write(f"{node}/etc/pve/replication.cfg", "local: 110-0")
            for name in "nodes", "ha", "quorate":
                (self.folder / "pve" / name).mkdir(parents=True, exist_ok=True)
                (self.folder / node / "etc/pve" / name).symlink_to(self.folder / "pve" / name)
            self.boot(node)
        for vmid, guest in guests.items():
            self.add_guest(vmid, guest)
        self.run(1)

    def add_guest(self, vmid, guest):
        self.guests[vmid] = guest
        self.write(f"pve/nodes/{guest.node}/{'qemu-server' if guest.is_vm else 'lxc'}/{vmid}.conf", guest.config)

    def write(self, path, text):
        if self.written.get(path) != text or not (self.folder / path).exists():
            (self.folder / path).parent.mkdir(parents=True, exist_ok=True)
            (self.folder / path).write_text(text)
            self.written[path] = text

    def record(self, event):
        self.events.append(event)
        self.journal.append(f"{self.time} {event}")

    def boot(self, node):
        shutil.rmtree(self.folder / node / "run", ignore_errors=True)
        (self.folder / node / "run").mkdir()
        self.write(f"{node}/proc/sys/kernel/random/boot_id", str(self.time))
        self.stopped_services = {each for each in self.stopped_services if each[0] != node}
        self.on.add(node)
        self.units.append(Unit(self, node, "startup")) if self.time else None

    def power_off(self, node, action="poweroff"):
        self.record(f"{action} {node}")
        self.on.discard(node)
        self.ends_at.pop(node, None)
        self.watchdog_updates.pop(node, None)
        for unit in self.units:
            unit.is_killed = unit.is_killed or unit.name == node
        for vmid, guest in self.guests.items():
            if guest.node == node and guest.is_running:
                guest.is_running = False
                self.record(f"killed {vmid}")

    def start(self, verb, nodes=None):
        for node in nodes or sorted(self.on):
            self.write(f"{node}/run/quorate-power/nodes", " ".join(sorted(self.on)))
            if verb == "battery":
                self.write(f"{node}/etc/killpower", "")
            self.units.append(Unit(self, node, verb))

    def run(self, seconds=3000):
        """Ends early when no unit is left."""
        end = self.time + seconds
        while True:
            self.update()
            for unit in [each for each in self.units if each.is_killed or each.wakes_at <= self.time]:
                unit.turn.release()
                self.turn.acquire()
                self.update_files()
            self.units = [unit for unit in self.units if not unit.has_ended]
            if self.errors:
                raise self.errors[0]
            self.time += 1
            if self.time >= end or not (self.units or self.ends_at):
                return

    def list_peers(self, node):
        return {node} if node in self.isolated else self.on - self.isolated

    def update(self):
        for node, (time, action) in list(self.ends_at.items()):
            if self.time >= time:
                self.power_off(node, action)
        for vmid, guest in self.guests.items():
            if guest.stops_at is not None and self.time >= guest.stops_at:
                self.record(f"stopped {vmid}") if guest.is_running else None
                guest.is_running, guest.stops_at = False, None
        has_master = len(self.on - self.isolated) >= 2 and not self.is_master_silent
        while has_master and self.time % 10 == 0 and self.ha_requests:
            self.ha_requests.pop(0)()
        self.ha_stops = {vmid: timeout for vmid, timeout in self.ha_stops.items() if self.guests[vmid].is_running}
        for node in self.on:
            # The resource manager has four workers.
            for vmid in [vmid for vmid in self.ha_stops if self.guests[vmid].node == node][:4]:
                self.guests[vmid].stops_at or self.stop_guest(vmid, self.ha_stops[vmid])
        for node in sorted(self.on):
            if len(self.list_peers(node)) >= 2:
                is_active = not self.disarm and (node, "pve-ha-lrm.service") not in self.stopped_services
                self.watchdog_updates[node] = self.time if is_active else None
            elif self.watchdog_updates.get(node) is not None and self.time > self.watchdog_updates[node] + 60:
                self.power_off(node, "watchdog")
        self.update_files()

    def update_files(self):
        self.write("pve/ha/manager_status", json.dumps({"disarm": self.disarm}))
        kinds = {vmid: "vm" if self.guests[vmid].is_vm else "ct" for vmid in self.resources}
        sections = [f"{kinds[vmid]}: {vmid}\n\tstate {state}\n\n" for vmid, state in self.resources.items()]
        self.write("pve/ha/resources.cfg", "".join(sections))
        for node in self.on:
            peers = self.list_peers(node)
            nodelist = {name: {"online": int(name in peers)} for name in NODES}
            members = {"cluster": {"quorate": int(len(peers) >= 2)}, "nodelist": nodelist}
            if not (self.folder / node / "etc/corosync/corosync.conf").exists():
                members = {"nodename": node}
            self.write(f"{node}/etc/pve/.members", json.dumps(members))
            running = [vmid for vmid, guest in self.guests.items() if guest.is_running and guest.node == node]
            sockets = [f"0 @/var/lib/lxc/{vmid}/command\n" for vmid in running if not self.guests[vmid].is_vm]
            self.write(f"{node}/proc/net/unix", "".join(sockets))
            for vmid in [vmid for vmid, guest in self.guests.items() if guest.is_vm and guest.node == node]:
                # The file of a stopped VM names a PID that another process has.
                pid_file = f"/run/qemu-server/{vmid}.pid"
                self.write(f"{node}{pid_file}", f"9{vmid}\n")
                command = f"kvm\0-pidfile\0/var{pid_file}" if vmid in running else "sh"
                self.write(f"{node}/proc/9{vmid}/cmdline", command)
            if self.watchdog_updates.get(node) is None:
                (self.folder / node / "run/watchdog-mux.active").unlink(missing_ok=True)
            else:
                self.write(f"{node}/run/watchdog-mux.active", "")

    def is_managed(self, vmid):
        return vmid in self.resources and (self.disarm or {}).get("mode") != "ignore"

    def stop_guest(self, vmid, timeout):
        guest = self.guests[vmid]
        self.record(f"stopping {vmid}")
        guest.stops_at = guest.stops_at or self.time + min(guest.seconds_to_stop, timeout)
        return lambda: None if guest.is_running else 0

    def start_guest(self, vmid):
        if self.is_managed(vmid):
            self.resources[vmid] = "started"
        if not self.guests[vmid].is_running and self.guests[vmid].node in self.on:
            self.guests[vmid].is_running = True
            self.record(f"started {vmid}")

    def set_disarm(self, mode):
        self.disarm = mode and (self.disarm or {"mode": mode, "state": "disarmed"})
        if f"disarm {mode}" not in self.events[-1:]:
            self.record(f"disarm {mode}")

    def execute(self, node, *command):
        """Returns the output, None for a failure, or a function that gives the exit code once there is one."""
        match command:
            case "pct" | "qm" as tool, "shutdown", vmid, "--timeout", timeout, "--forceStop", "1":
                if self.guests[int(vmid)].is_locked or self.guests[int(vmid)].is_vm != (tool == "qm"):
                    return None
                if tool == "pct" and not self.guests[int(vmid)].is_running:
                    return None
                if not self.is_managed(int(vmid)):
                    return self.stop_guest(int(vmid), int(timeout))
                self.ha_requests.append(lambda: self.resources.update({int(vmid): "stopped"}))
                self.ha_requests.append(lambda: self.ha_stops.update({int(vmid): int(timeout)}))
            case ("lxc-stop", "--name", vmid, "--timeout", timeout) | (_, "-B", _, "stop-vm", vmid, timeout):
                return self.stop_guest(int(vmid), int(timeout))
            case "ha-manager", "crm-command", "disarm-ha", "ignore":
                self.ha_requests.append(lambda: self.set_disarm("ignore"))
            case "ha-manager", "crm-command", "arm-ha":
                self.ha_requests.append(lambda: self.set_disarm(None))
            case "ha-manager", "set", resource, "--state", state:
                self.resources[int(resource[3:])] = state
                self.update_files()
            case "pvesh", "create", path, "--force", "1", "--vms", vmids if path == f"/nodes/{node}/startall":
                for vmid in map(int, vmids.split(",")):
                    start = lambda vmid=vmid: self.start_guest(vmid)  # noqa: E731
                    self.ha_requests.append(start) if self.is_managed(vmid) else start()
                self.update_files()
            case "pvesh", "get", path, *_ if path == f"/nodes/{node}/storage":
                local = {"storage": "local", "type": "dir", "content": "rootdir", "shared": 0, "avail": 1, "total": 2}
                inactive = [{"storage": name, "active": 0} for name in self.inactive_storages]
                return json.dumps([{**local, "active": 1}, *inactive])
            case "pvesh", "get", path, *_ if path == f"/nodes/{node}/replication":
                job = {"id": f"{self.replicated}-0", "guest": self.replicated, "target": "pve2"}
                return json.dumps([{**job, "fail_count": 0, "last_sync": 1}] * (node == "pve1"))
            case "pvesr", "run", "--id", job:
                self.record(f"replicate {job}")
            case "systemctl", "stop", *_, unit:
                self.stopped_services.add((node, unit))
                self.record(f"stop {unit} {node}")
                if unit == "pve-ha-lrm.service":
                    self.watchdog_updates[node] = None
                    self.update_files()
            case "systemctl", "kill", "--signal=KILL", unit:
                if node == self.fails_to_kill:
                    return None
                self.stopped_services.add((node, unit))
            case "systemctl", "is-active", unit:
                return None if (node, unit) in self.stopped_services else "active"
            case "systemctl", "start", unit:
                self.stopped_services.discard((node, unit))
            case "systemctl", action, option:
                # A disarmed resource manager hangs in a reboot, and HA's services hang without quorum.
                has_manager = (node, "pve-ha-lrm.service") not in self.stopped_services
                if self.disarm and has_manager and (action, option) == ("reboot", "--check-inhibitors=no"):
                    self.record(f"watchdog opened on {node}")
                if option == "--force" or self.watchdog_updates.get(node) is None or len(self.list_peers(node)) > 1:
                    self.ends_at[node] = (self.time + (3 if option == "--force" else self.seconds_to_power_off), action)
            case "ceph", "osd", "dump", *_:
                return json.dumps({"crush_node_flags": {name: ["noout"] for name in self.noout}})
            case "ceph", "osd", action, "noout", name:
                (self.noout.add if action == "set-group" else self.noout.discard)(name)
            case "ceph", "mon", "dump", *_:
                return json.dumps({"mons": [{"name": "pve1"}, {"name": "pve2"}]})
            case "ceph", "health", *_:
                return json.dumps({"checks": self.ceph_checks})
            case "corosync-quorumtool", "-s":
                return f"Total votes:      {len(self.list_peers(node)) + self.device_votes}\nQuorum:           2  \n"
            case "upsc", *_:
                return self.ups if "pve1" in self.list_peers(node) else None
            case "ping", *_, address:
                return "" if address in self.list_peers(node) and not self.are_pings_lost else None
            case "rtcwake" | "sync", *_:
                pass
            case _:
                raise NotImplementedError(f"{command} is not implemented by this test double")
        return ""
