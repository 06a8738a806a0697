"""Runs with renderers/shared/power/program in the module path; see program.test.ts."""
import json
import tempfile
import unittest

from cluster_double import NODES, Cluster, Guest, Unit
from host import Host
from problems import list_problems

ROUTER, NAS, WIKI, DB, APP, SPARE = 100, 101, 110, 120, 130, 140
RUNNING = [ROUTER, NAS, WIKI, DB, APP]
ORDER = [
    {"vmid": ROUTER, "tier": 0, "needs": []},
    {"vmid": NAS, "tier": 2, "needs": [], "serves": ["share"]},
    {"vmid": APP, "tier": 3, "needs": [DB]},
]
UPS = {"feeds": NODES, "host": "pve1", "shutdownSeconds": 400}


class Case(unittest.TestCase):
    def create(self, **settings):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        guests = {
            ROUTER: Guest("pve3"),
            NAS: Guest("pve2"),
            WIKI: Guest("pve1", "rootfs: share:110/disk.raw\n\n[snapshot]\nstartup: order=1\n"),
            DB: Guest("pve2"),
            APP: Guest("pve3", "startup: order=2,down=30\n"),
            SPARE: Guest("pve1", is_running=False),
        }
        self.cluster = Cluster(folder.name, guests, {WIKI: "started"}, {"guests": ORDER, **settings})
        return self.cluster

    def assert_order(self, *events):
        found = [event for event in dict.fromkeys(self.cluster.events) if event in events]
        self.assertEqual(found, list(events), "\n".join(self.cluster.journal))

    def assert_off(self, action="poweroff", nodes=NODES):
        ends = [event for event in self.cluster.events if event.startswith(("poweroff", "reboot", "watchdog", "kill"))]
        self.assertEqual(sorted(ends), [f"{action} {node}" for node in nodes], "\n".join(self.cluster.journal))

    def assert_running(self, vmids=RUNNING):
        running = [vmid for vmid, guest in self.cluster.guests.items() if guest.is_running]
        self.assertEqual(running, vmids, "\n".join(self.cluster.journal))

    def assert_as_before(self):
        self.assert_running()
        cluster = self.cluster
        self.assertEqual([cluster.disarm, cluster.resources], [None, {WIKI: "started"}])
        records = [*cluster.folder.glob("*/var/lib/quorate-power/*"), *cluster.folder.glob("pve/quorate/*/*")]
        self.assertEqual([*cluster.stopped_services, *records], [])

    def assert_stopped_in_order(self):
        steps = [f"{event} {vmid}" for vmid in (WIKI, APP, DB, NAS, ROUTER) for event in ("stopping", "stopped")]
        self.assert_order(*steps)

    def shut_down(self, verb="shutdown", seconds=3000):
        self.cluster.start(verb)
        self.cluster.run(seconds)

    def switch_on(self, nodes=NODES, seconds=3000):
        for node in nodes:
            self.cluster.boot(node)
        self.cluster.run(seconds)

    def start_by_hand(self, without=""):
        for node in self.cluster.on:
            self.cluster.write(f"{node}/run/quorate-power/manual", without)
        self.cluster.start("startup")
        self.cluster.run()

    def list_problems(self, node="pve1"):
        return sorted(list_problems(Host(str(self.cluster.folder / node))))

    def run_backup(self):
        task = "UPID:pve2:000004D2:00000063:6A000000:vzdump:120:root@pam: 0\n"
        self.cluster.write("pve2/var/log/pve/tasks/active", task)
        self.cluster.write("pve2/proc/1234/stat", "1234 (task) S" + " 0" * 18 + " 99 0")


class Planned(Case):
    def test_guests_stop_and_start_in_order_across_nodes(self):
        self.create()
        self.shut_down()
        self.assert_stopped_in_order()
        self.assert_order("disarm ignore", f"stopping {WIKI}", f"stopped {ROUTER}", "replicate 110-0", "poweroff pve1")
        self.assert_off()
        self.switch_on()
        self.assert_order(*(f"started {vmid}" for vmid in (ROUTER, NAS, DB, APP, WIKI)), "disarm None")
        self.assert_as_before()

    def test_ha_is_stopped_if_one_node_cannot_disarm_it(self):
        cluster = self.create()
        cluster.write("pve3/usr/share/perl5/PVE/CLI/ha_manager.pm", "")
        self.shut_down()
        self.assert_stopped_in_order()
        services = [event.split()[1] for event in cluster.events if "pve-ha" in event]
        self.assertEqual(services, ["pve-ha-lrm.service"] * 3 + ["pve-ha-crm.service"] * 3)
        self.assertEqual([cluster.disarm, cluster.resources], [None, {WIKI: "stopped"}])
        self.assert_off()
        self.switch_on()
        self.assert_as_before()

    def test_what_an_administrator_has_set_stays(self):
        cluster = self.create()
        for node in NODES:
            cluster.write(f"{node}/var/lib/ceph/osd/ceph-1/x", "")
        for node in "pve1", "pve2":
            cluster.write(f"{node}/var/lib/ceph/mon/ceph-1/x", "")
        cluster.noout = {"pve2"}
        cluster.set_disarm("ignore")
        self.shut_down()
        self.assertEqual(cluster.noout, set(NODES))
        self.assertEqual([event for event in cluster.events if "poweroff" in event][0], "poweroff pve3")
        self.switch_on()
        self.assert_running()
        self.assertEqual([cluster.noout, cluster.disarm["mode"]], [{"pve2"}, "ignore"])

    def test_ha_gets_no_more_requests_than_it_has_workers(self):
        cluster = self.create()
        cluster.write("pve3/usr/share/perl5/PVE/CLI/ha_manager.pm", "")
        for vmid in range(200, 209):
            cluster.add_guest(vmid, Guest("pve1", "startup: down=45\n", seconds_to_stop=44, is_vm=True))
            cluster.resources[vmid] = "started"
        self.shut_down()
        self.assert_off()

    def test_vms_stop_and_start_too(self):
        cluster = self.create()
        cluster.add_guest(200, Guest("pve1", is_vm=True))
        cluster.add_guest(201, Guest("pve1", is_vm=True, is_running=False))
        self.shut_down()
        self.assert_order("stopped 200", f"stopping {APP}")
        self.assert_off()
        self.switch_on()
        self.assert_running([*RUNNING, 200])

    def test_nothing_changes_until_all_nodes_have_joined(self):
        cluster = self.create()
        cluster.start("shutdown", ["pve1", "pve2"])
        cluster.run()
        self.assertEqual(cluster.events, [])
        self.assert_as_before()

    def test_a_backup_is_awaited(self):
        cluster = self.create()
        self.run_backup()
        self.shut_down(seconds=300)
        self.assert_running()
        cluster.write("pve2/proc/1234/stat", "")
        cluster.run()
        self.assert_off()

    def test_a_node_that_is_cut_off_before_ha_is_released_stays_on(self):
        cluster = self.create()
        cluster.set_disarm("ignore")
        self.run_backup()
        self.shut_down(seconds=30)
        cluster.isolated = {"pve3"}
        cluster.run(300)
        self.assert_running()

    def test_a_node_without_proxmox_goes_last_even_if_pings_get_lost(self):
        nodes = {name: {"address": name, "runsProxmox": name != "pve3"} for name in NODES}
        cluster = self.create(nodes=nodes)
        cluster.guests = {vmid: guest for vmid, guest in cluster.guests.items() if guest.node != "pve3"}
        cluster.guests[DB].seconds_to_stop = 150
        cluster.write("pve3/run/quorate-power/nodes", " ".join(NODES))
        for node in "pve1", "pve2":
            cluster.units.append(Unit(cluster, node, "shutdown"))
            cluster.write(f"{node}/run/quorate-power/nodes", "pve1 pve2")
        cluster.start("shutdown", ["pve3"])
        for are_pings_lost in False, True, False:
            cluster.are_pings_lost = are_pings_lost
            cluster.run(10)
        cluster.run()
        self.assert_order(f"stopped {NAS}", "poweroff pve2", "poweroff pve3")

    def test_a_guest_that_cannot_stop_keeps_all_nodes_on_and_startup_undoes_the_rest(self):
        for can_disarm in "disarm-ha", "":
            cluster = self.create()
            cluster.write("pve3/usr/share/perl5/PVE/CLI/ha_manager.pm", can_disarm)
            cluster.guests[DB].is_locked = True
            self.shut_down()
            self.assert_running([ROUTER, NAS, DB])
            self.assertEqual([cluster.on, self.list_problems("pve2")], [set(NODES), ["halfway pve2"]])
            self.start_by_hand()
            self.assert_as_before()

    def test_a_resource_manager_that_cannot_be_killed_keeps_all_nodes_on(self):
        cluster = self.create()
        cluster.fails_to_kill = "pve2"
        self.shut_down()
        self.assertEqual([cluster.on, self.list_problems("pve2")], [set(NODES), ["halfway pve2"]])
        self.start_by_hand()
        self.assert_as_before()


class Killed(Case):
    def test_a_program_that_is_killed_before_any_command_can_continue(self):
        for count in range(1, 100):
            cluster = self.create()
            cluster.calls_until_kill = count
            cluster.start("shutdown")
            while cluster.units and not cluster.killed:
                cluster.run(1)
            if cluster.killed is None or cluster.ends_at or "off" in str(cluster.journal[-3:]):
                break
            cluster.start("stopped", [cluster.killed])
            cluster.run()
            self.shut_down()
            self.assert_off()
            self.switch_on()
            self.assert_as_before()
        self.assertGreater(count, 10)


class Starting(Case):
    def test_one_node_never_starts_without_quorum(self):
        cluster = self.create()
        self.shut_down()
        self.switch_on(["pve1"], seconds=700)
        self.assert_running([])
        self.assertEqual(len(cluster.units), 1)
        self.switch_on(["pve2", "pve3"])
        self.assert_as_before()

    def test_two_nodes_continue_after_the_limit(self):
        cluster = self.create()
        self.shut_down()
        self.switch_on(["pve1", "pve2"], seconds=110)
        self.assert_running([])
        cluster.run()
        self.assert_running([NAS, WIKI, DB])
        self.assertEqual([cluster.disarm, self.list_problems()], [None, ["node pve3"]])
        self.switch_on(["pve3"])
        self.assertEqual([self.list_problems(node) for node in NODES], [[], [], []])
        self.assert_as_before()

    def test_a_lab_can_keep_ha_disarmed_until_the_node_returns_or_a_person_decides(self):
        for finish in lambda: self.switch_on(["pve3"]), lambda: self.start_by_hand("pve3"):
            cluster = self.create(rearmHa=False)
            self.shut_down()
            self.switch_on(["pve1", "pve2"])
            self.assertEqual([cluster.disarm["mode"], self.list_problems()], ["ignore", ["ha", "node pve3"]])
            finish()
            self.assertIsNone(cluster.disarm)

    def test_a_guest_waits_for_its_storage_and_is_reported_without_it(self):
        cluster = self.create()
        self.shut_down()
        cluster.inactive_storages = {"share"}
        self.switch_on()
        self.assert_running([ROUTER, NAS, DB, APP])
        self.assertEqual([cluster.disarm, self.list_problems()], [None, [f"guest {WIKI}"]])
        # HA would otherwise fail to start it, and then refuse to try again.
        self.assertEqual(cluster.resources, {WIKI: "stopped"})
        cluster.inactive_storages = set()
        self.start_by_hand()
        self.assert_as_before()

    def test_the_next_shutdown_keeps_what_a_startup_has_left_undone(self):
        cluster = self.create()
        cluster.write("pve1/var/lib/ceph/osd/ceph-1/x", "")
        self.shut_down()
        cluster.inactive_storages = {"share"}
        self.switch_on()
        cluster.noout = {"pve1"}
        cluster.write("pve1/var/lib/quorate-power/problems.json", json.dumps({"guests": [WIKI], "noout": True}))
        self.shut_down()
        cluster.inactive_storages = set()
        self.switch_on()
        self.assert_as_before()
        self.assertEqual(cluster.noout, set())

    def test_a_node_without_ceph_daemons_waits_for_ceph_too(self):
        cluster = self.create()
        cluster.write("pve1/var/lib/ceph/mon/ceph-1/x", "")
        self.shut_down()
        cluster.ceph_checks = {"PG_AVAILABILITY": {}}
        self.switch_on(seconds=100)
        self.assert_running([])
        cluster.ceph_checks = {}
        cluster.run()
        self.assert_as_before()

    def test_nodes_that_are_in_no_cluster_do_not_wait_for_each_other(self):
        cluster = self.create()
        cluster.resources = {}
        cluster.set_disarm("ignore")
        for node in NODES:
            (cluster.folder / node / "etc/corosync/corosync.conf").unlink()
        self.shut_down()
        self.assert_off()
        self.switch_on(seconds=30)
        self.assert_running()
        self.assertEqual(self.list_problems(), [])


class OnBattery(Case):
    def create(self, **ups):
        cluster = super().create(ups={**UPS, **ups})
        cluster.ups = "OB"
        return cluster

    def has_power_down_flag(self):
        return (self.cluster.folder / "pve1/etc/killpower").exists()

    def test_neither_a_backup_nor_a_lock_delays_it_and_the_ups_host_goes_last(self):
        cluster = self.create()
        self.run_backup()
        cluster.guests[DB].is_locked = True
        self.shut_down("battery", 200)
        self.assert_stopped_in_order()
        self.assert_order("cancel 1234", "poweroff pve2", "poweroff pve1")
        self.assert_off()
        self.assertTrue(self.has_power_down_flag())

    def test_guests_start_only_on_mains_and_a_second_outage_forgets_none(self):
        cluster = self.create()
        self.shut_down("battery")
        self.switch_on(seconds=700)
        self.assert_running([])
        self.shut_down("battery")
        cluster.ups = "OL"
        self.switch_on()
        self.assert_as_before()

    def test_the_ups_host_gives_a_silent_node_all_its_time(self):
        cluster = self.create()
        cluster.power_off("pve3")
        cluster.events.clear()
        self.shut_down("battery", 390)
        self.assert_off(nodes=["pve2"])
        cluster.run()
        self.assert_off(nodes=["pve1", "pve2"])
        cluster.ups = "OL"
        self.switch_on(["pve1", "pve2"], seconds=60)
        self.assert_running([NAS, WIKI, DB])

    def test_nodes_without_network_are_off_before_their_watchdogs_expire(self):
        cluster = self.create()
        cluster.isolated = set(NODES)
        cluster.run(1)
        self.shut_down("battery")
        self.assert_off()
        self.assertFalse(self.has_power_down_flag())
        cluster.ups, cluster.isolated = "OL", set()
        self.switch_on()
        self.assert_as_before()

    def test_a_silent_ha_master_only_delays_it(self):
        self.create().is_master_silent = True
        self.shut_down("battery", 600)
        self.assert_off()

    def test_the_nodes_reboot_if_mains_returns(self):
        for host in "pve1", None:
            cluster = self.create(host=host)
            self.shut_down("battery", 20)
            cluster.ups = "FSD OL"
            cluster.run()
            self.assert_off("reboot")
            self.assertEqual(self.has_power_down_flag(), host is None)
            # An external server keeps FSD. Otherwise it means that the power may yet be cut.
            self.switch_on(seconds=300)
            self.assert_running(RUNNING if host is None else [])
            cluster.ups = "OL"
            cluster.run()
            self.assert_as_before()

    def test_it_takes_over_from_a_planned_shutdown(self):
        self.create()
        self.shut_down(seconds=20)
        self.shut_down("battery")
        self.assert_off()
        self.cluster.ups = "OL"
        self.switch_on()
        self.assert_as_before()

    def test_ha_stays_armed_if_the_other_nodes_keep_quorum(self):
        cluster = self.create(feeds=["pve3"], host=None)
        cluster.start("battery", ["pve3"])
        cluster.run()
        self.assert_off(nodes=["pve3"])
        self.assert_running([NAS, WIKI, DB])
        self.assertIsNone(cluster.disarm)

    def test_an_ha_guest_stops_before_a_guest_that_it_needs_and_that_stays_off(self):
        cluster = self.create(feeds=["pve2"], host=None)
        cluster.guests[APP].node, cluster.resources[APP] = "pve2", "started"
        (cluster.folder / f"pve/nodes/pve3/lxc/{APP}.conf").rename(cluster.folder / f"pve/nodes/pve2/lxc/{APP}.conf")
        cluster.start("battery", ["pve2"])
        cluster.run()
        self.assert_order(f"stopped {APP}", f"stopping {DB}")
        self.assert_off(nodes=["pve2"])

    def test_the_configurations_say_which_guests_stop_before_a_storage_server(self):
        cluster = self.create()
        pve = cluster.folder / "pve"
        (pve / f"nodes/pve3/lxc/{ROUTER}.conf").write_text("mp0: /mnt/pve/share/leases,mp=/srv\n")
        (pve / f"nodes/pve2/lxc/{NAS}.conf").write_text("rootfs: byhand:1/disk.raw\n")
        (pve / f"nodes/pve2/lxc/{DB}.conf").write_text("net0: name=eth0,ip=192.0.2.9/24\n")
        for node in NODES:
            cluster.write(f"{node}/etc/pve/storage.cfg", "dir: local\n\nnfs: byhand\n\texport /a\n\tserver 192.0.2.9\n")
        cluster.start("battery", NODES)
        cluster.run()
        self.assert_order(f"stopped {ROUTER}", f"stopping {NAS}", f"stopped {NAS}", f"stopping {DB}")

    def test_guests_that_ha_fails_to_migrate_are_not_killed(self):
        cluster = self.create(feeds=["pve1"], host=None)
        cluster.seconds_to_power_off = 1000
        cluster.start("battery", ["pve1"])
        cluster.run()
        self.assert_off(nodes=["pve1"])

    def test_the_ups_host_waits_beyond_the_estimate_until_the_battery_is_low(self):
        cluster = self.create(shutdownSeconds=10)
        cluster.start("battery")
        cluster.seconds_to_power_off = 1000
        cluster.run(200)
        self.assertEqual(sorted(cluster.ends_at), ["pve2", "pve3"])
        cluster.ups = "OB LB"
        cluster.run(5)
        self.assertIn("pve1", cluster.ends_at)

    def test_a_locked_vm_is_shut_down(self):
        self.create().add_guest(200, Guest("pve1", is_vm=True, is_locked=True))
        self.shut_down("battery", 200)
        self.assert_off()

    def test_the_nodes_that_stay_on_need_the_quorum_device_or_report_that_ha_is_disarmed(self):
        for device_votes, problems in (1, []), (0, ["ha"]):
            cluster = self.create(feeds=["pve2", "pve3"], host=None)
            cluster.device_votes = device_votes
            cluster.start("battery", ["pve2", "pve3"])
            cluster.run(45)
            self.assertEqual(self.list_problems("pve1"), problems)


unittest.main()
