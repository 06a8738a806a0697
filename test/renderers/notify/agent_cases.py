"""Runs in the folder of a node's rendered files; see agent.test.ts."""
import json
import os
import unittest
from unittest import mock

import alerts
import heartbeat
import main
import node
import targets
from agent_harness import MAIL, AgentCase

PASSED, FAILED = ({"smart_status": {"passed": passed}} for passed in (True, False))


def smart_message(text):
    return {"smartctl": {"messages": [{"string": text}]}}


class Delivery(AgentCase):
    def test_what_a_startup_has_left_is_sent_until_it_ends(self):
        for path in "/etc/quorate/power/main.py", "/var/lib/quorate-power/problems.json":
            self.node.write(path, "{}")
        self.outputs["main.py problems"] = {"node pve3": "the lab has started without pve3: check it"}
        self.expect("the lab has started without pve3")
        self.outputs["main.py problems"] = "Traceback"
        self.expect()
        self.outputs["main.py problems"] = {}
        self.expect("Resolved")

    def test_rejected_message_delays_nothing_and_is_kept(self):
        self.answer = lambda request: 413 if "md0" in request else 200
        self.degrade("md0")
        self.expect()
        self.degrade("md0", "md1")
        self.expect("on pve1, the RAID md1", seconds=1)
        self.assertNotIn("md0", str(self.requests))
        self.assertRegex(self.status(), '"hook" rejected .*md0.*413')
        self.answer = lambda _request: 200
        self.expect("on pve1, the RAID md0", seconds=3600)
        self.assertEqual(self.status(), "")

    def test_long_text_never_ends_in_half_a_name(self):
        self.assertEqual(node.one_line("zfs destroy -r tank/vms/copy", 23), "zfs destroy -r")

    def test_rejection_does_not_end_the_run(self):
        self.answer = lambda _request: 400
        self.degrade("md0", "md1")
        self.expect()
        self.assertEqual([each[1] for each in self.requests].count("hook"), 2)

    def test_rejected_alert_never_follows_its_recovery(self):
        self.answer = lambda _request: 400
        self.degrade("md0")
        self.expect()
        self.answer = lambda _request: 200
        self.degrade()
        self.expect("Resolved")
        self.expect(seconds=3600)

    def test_spam_filter_and_unknown_recipient_delay_nothing(self):
        server = {"host": "127.0.0.1", "port": MAIL.server_address[1], "tls": "none", "ca": None, "user": None}
        mail = {"kind": "email", "from": "lab@a.test", "to": ["gone@a.test", "me@a.test"], "secrets": []}
        self.node.settings["targets"] = {"mail": {**server, **mail}}
        for count in 2, 3:
            self.degrade(*(f"md{number}" for number in range(count)))
            self.expect(seconds=1)
            self.assertEqual(len(self.mail_codes), count)
        self.assertEqual(sorted(self.mail_codes), [250, 250, 550])

    def test_chats_mention_nobody(self):
        text = "``` @everyone <@&1> <!channel> <@U1> & " + "😀" * 3000
        for chat in "discord", "slack":
            targets.send(self.node, chat, {"title": "@here", "text": text}, [""])
        [discord], [slack] = self.accepted("discord"), self.accepted("slack")
        self.assertEqual(discord["allowed_mentions"], {"parse": []})
        self.assertEqual(discord["content"].count("`"), 6)
        self.assertLessEqual(len(discord["content"].encode()), 2000)
        self.assertNotRegex(discord["content"] + slack["text"], r"@[\w&]")
        self.assertIn("&lt;!channel&gt;", slack["text"])

    def test_heartbeat_gets_no_alerts_and_stays_secret(self):
        self.degrade("md0")
        self.expect("on pve1", checks=4, seconds=31)
        self.assertEqual([each for each in self.requests if each[1] == "alive"], [("GET", "alive", 200, None)] * 2)
        self.answer = lambda _request: 404
        self.expect()
        self.assertIn('"alive" cannot be sent: 404 Not Found /***/***;', self.status())

    def test_heartbeat_is_left_to_a_node_that_reaches_it(self):
        for error, count in ("", 0), ("timed out", 1):
            heartbeat.send_heartbeats(self.node, [{"heartbeats": {"alive": {"time": self.now, "error": error}}}])
            self.assertEqual(len(self.requests), count)


class Disks(AgentCase):
    def scan(self, *disks):
        self.outputs["--scan"] = {"devices": [{"name": name, "type": kind} for name, kind in disks]}

    def test_disks_behind_a_controller(self):
        self.scan(("/dev/sda", "scsi"), ("/dev/bus/0", "megaraid,0"), ("/dev/bus/0", "megaraid,1"))
        self.outputs["sda"] = smart_message("DELL or MegaRaid controller, please try adding '-d megaraid,N'")
        self.outputs.update({"-d megaraid,0": PASSED, "-d megaraid,1": FAILED, "-d scsi": FAILED})
        self.expect("on pve1, /dev/bus/0 -d megaraid,1 says")
        self.outputs["-d megaraid,1"] = smart_message("Device is in STANDBY mode, exit(2)")
        self.expect(checks=4)
        self.outputs["-d megaraid,1"] = PASSED
        self.expect("Resolved")

    def test_unreadable_disks_are_unknown_until_configured(self):
        self.scan(*((f"/dev/sd{letter}", "scsi") for letter in "abcd"))
        self.outputs.update({"sda": "garbage", "sdc": FAILED, "sdd": {"smart_support": {"available": False}}})
        self.expect("on pve1, /dev/sdc", "on pve1, SMART /dev/sda", "on pve1, the health of /dev/sdb", checks=4)
        self.node.write("/dev/sdb", "")
        self.node.write("/etc/smartd.conf", "/dev/sda -d ignore\n/dev/sdb -a \\\n -d cciss,0\n#/dev/sdc -d ignore\n")
        self.outputs["-d cciss,0"] = FAILED
        self.expect("Resolved", "Resolved", "on pve1, /dev/sdb -d cciss,0 says")

    def test_stopped_pool_and_raid_have_not_recovered(self):
        self.outputs["lvs"] = "pve/data:90:1"
        self.degrade("md0")
        self.expect("on pve1, the RAID", "on pve1, the pool")
        self.outputs["lvs"] = "pve/data::"
        self.node.write("/proc/mdstat", "md0 : inactive\n 9 blocks\nmd9 : inactive\n 9 blocks super external:imsm\n")
        self.expect()


class Pools(AgentCase):
    def setUp(self):
        super().setUp()
        self.programs = {"zpool", "zfs", "lvs", "pvesh", "smartctl"}
        self.enterContext(mock.patch("shutil.which", lambda program: program in self.programs))
        self.node.write("/etc/pve/storage.cfg", "zfspool: vms\n\tpool tank/vms\n")
        self.outputs.update({"zpool list": "tank\tONLINE", "zpool status": "", "used,": "tank\t1\t9", "snapshot": ""})

    def test_alerts_outlast_their_pool_until_the_storage_is_disabled(self):
        self.outputs.update({"used,": "tank\t9\t1", "snapshot": "tank/vms/quorate-rescued-1-vm-1-disk-0@a\t-\t0"})
        self.expect("on pve1, tank/vms/quorate-rescued", "on pve1, the pool tank (storage vms) has used 90 %")
        self.outputs["zpool list"] = ""
        self.expect("on pve1, the pool tank (storage vms) is missing", checks=2)
        self.node.write("/etc/pve/storage.cfg", "zfspool: vms\n\tpool tank/vms\n\tdisable\n")
        self.expect("Resolved", "Resolved", "Resolved")

    def test_full_thin_pool_may_stay_inactive_once_its_storage_is_gone(self):
        self.node.write("/etc/pve/storage.cfg", "lvmthin: thin\n\tvgname pve\n\tthinpool data\n")
        self.outputs["lvs"] = "pve/data:90:1::0"
        self.expect("on pve1, the pool pve/data")
        self.outputs["lvs"] = "pve/data::::0"
        self.expect("on pve1, the pool pve/data (storage thin) is not active")
        self.node.write("/etc/pve/storage.cfg", "")
        self.expect("Resolved", "Resolved")

    def test_nothing_is_resolved_while_a_program_fails_or_is_gone(self):
        self.outputs.update({"zpool list": "tank\tONLINE\nusb\tDEGRADED", "lvs": "pve/data:::failed:0"})
        self.expect("on pve1, the pool pve/data has failed", "on pve1, the pool usb is DEGRADED")
        self.outputs.update({"zpool list": "garbage", "lvs": "pve/data:a:b"})
        self.expect()
        self.node.write("/etc/pve/storage.cfg", "")
        self.programs -= {"zpool", "lvs"}
        self.expect()
        self.programs |= {"zpool", "lvs"}
        self.outputs.update({"zpool list": "tank\tONLINE", "lvs": ""})
        self.expect("Resolved", "Resolved")

    def test_missing_pool_is_not_resolved_while_the_storages_are_unknown(self):
        self.outputs["zpool list"] = ""
        self.expect("on pve1, the pool tank")
        os.remove(self.node.path("/etc/pve/storage.cfg"))
        self.outputs["pvesh"] = "ipcc_send_rec[1] failed"
        self.expect("on pve1, storages could not be looked at", checks=4)

    def test_shared_storage_may_reboot_and_stays_open_while_pvesh_fails(self):
        nas = {"storage": "nas", "type": "nfs", "content": "images", "shared": 1, "active": 0}
        self.outputs["pvesh"] = [nas]
        self.expect()
        self.expect("on pve1, the storage nas is not active")
        self.outputs["pvesh"] = "garbage"
        self.expect()
        self.outputs["pvesh"] = [{**nas, "active": 1}]
        self.expect("Resolved")

    def test_maintenance_holds_the_alert_about_a_storage_that_it_stops(self):
        record = {"node": "pve2", "down": [], "dependants": [{"storages": ["nas"]}], "alertsHeldUntil": 1e15}
        self.node.write("/var/lib/quorate/maintenance", json.dumps(record))
        self.outputs["pvesh"] = [{"storage": name, "type": "nfs", "shared": 1, "active": 0} for name in ("nas", "far")]
        self.expect("on pve1, the storage far", checks=3)

    def test_failing_disk_that_disappears_is_expected_until_its_pool_is_complete(self):
        self.outputs.update({"--scan": {"devices": [{"name": "/dev/sda"}]}, "sda": FAILED})
        self.expect("on pve1, /dev/sda")
        self.outputs.update({"--scan": {}, "zpool list": "tank\tDEGRADED"})
        self.expect("on pve1, the pool tank")
        self.outputs["zpool list"] = "tank\tONLINE"
        self.expect("Resolved", "Resolved")

    def test_alert_from_the_last_release_stays_open_and_ends(self):
        found = main.Findings(self.now)
        found.add("filling-up", "tank data on pve1", "ZFS space pve1", "on pve1, the pool is full")
        self.node.save("checks", vars(found))
        main.send(self.node)
        self.outputs.update({"zpool list": "tank\tDEGRADED", "used,": "tank\t9\t1"})
        self.expect("on pve1, the pool tank (storage vms) is DEGRADED")
        self.outputs["used,"] = "tank\t1\t9"
        self.expect("Resolved: on pve1, the pool is full")


class Cluster(AgentCase):
    def set_members(self, configured, present):
        self.node.write("/etc/corosync/corosync.conf", "")
        self.outputs["quorumtool"] = "Quorate: Yes\nMembership information\n" + "".join(f"{n} 1 x\n" for n in present)
        entry = "nodelist.node.{0}.name (str) = pve{0}\nnodelist.node.{0}.nodeid (u32) = {0}\n"
        self.outputs["cmapctl"] = "".join(map(entry.format, configured))

    def lose_and_remove_node(self):
        self.set_members("123", "13")
        self.expect("pve2 has left", checks=2)
        self.set_members("13", "13")
        # As after a reboot.
        self.node.save("report", {})
        self.expect(checks=2)

    def test_lost_node_is_resolved_when_it_is_back(self):
        self.lose_and_remove_node()
        self.set_members("123", "123")
        self.expect("Resolved: pve2")

    def test_lost_node_is_resolved_when_it_leaves_the_lab(self):
        self.lose_and_remove_node()
        self.node.settings.update(nodes=["pve1", "pve3"], voters=["pve1", "pve3"])
        self.expect("Resolved: pve2")
        self.assertIn("No longer part of the lab", self.accepted("hook")[0]["text"])

    def test_maintenance_holds_only_its_own_alerts_until_its_time(self):
        record = {"node": "pve2", "down": [], "cephDaemons": ["osd.2"], "alertsHeldUntil": (self.now + 1600) * 1000}
        self.node.write("/var/lib/quorate/maintenance", json.dumps(record))
        checks = {name: {"severity": "HEALTH_WARN"} for name in ("OSD_DOWN", "OSD_NEARFULL")}
        self.outputs["10 health"] = {"checks": checks}
        self.set_members("123", "1")
        self.expect("Ceph reports OSD_NEARFULL", "pve3 has left", checks=5)
        self.expect("Ceph reports OSD_DOWN", "pve2 has left")

    def test_ceph(self):
        warning, error = {"severity": "HEALTH_WARN"}, {"severity": "HEALTH_ERR"}
        checks = {"OSD_DOWN": warning, "OSD_FULL": error, "ACCEPTED": error, "MUTED": {**error, "muted": True}}
        self.outputs["10 health"] = {"checks": checks}
        self.node.write("/var/lib/quorate/upkeep/note", '"turn"')
        self.expect("Ceph reports OSD_FULL", checks=3)
        self.node.write("/var/lib/quorate/upkeep/note", "")
        self.expect("Ceph reports OSD_DOWN")
        self.outputs["10 health"] = "timed out"
        self.expect("Ceph does not answer", checks=3)
        del self.outputs["10 health"]
        self.expect("Resolved", "Resolved", "Resolved")

    def test_failing_replication_and_missing_guest(self):
        guest = {"name": "web", "vmid": 101, "copies": ["pve2"], "lossMinutes": 1440, "backupHours": None}
        self.node.write("/etc/quorate/promises.json", json.dumps({"node": "pve1", "guests": [guest]}))
        self.node.write("/etc/pve/nodes/pve1/lxc/101.conf", "")
        job = {"id": "101-0", "guest": 101, "target": "pve2", "last_sync": self.now, "fail_count": 2}
        self.outputs.update({"/resources": [{"vmid": 101, "node": "pve1", "type": "lxc"}], "/replication": [job]})
        self.expect(checks=3)
        for last_sync in self.now, 0:
            job.update(fail_count=3, last_sync=last_sync)
            self.expect("the replication of web to pve2 has failed 3 times", checks=2)
            job.update(fail_count=0, last_sync=self.now)
            self.expect("Resolved")
        self.outputs["/resources"] = []
        self.expect("on pve1, the cluster does not list web", checks=4)


class Unknown(AgentCase):
    def test_container_that_runs_but_does_not_answer(self):
        self.node.write("/etc/pve/nodes/pve1/lxc/101.conf", "")
        self.outputs.update({"pct exec": "", "pct status": "status: running"})
        self.expect("the rollbacks and certificates of web", checks=2, seconds=1801)
        self.outputs["pct status"] = "status: stopped"
        self.expect("Resolved")

    def test_listener_that_no_node_can_read(self):
        listener = {"certificate": "shop", "acme": False, "ip": "127.0.0.1", "port": 443, "socket": "127.0.0.1:443"}
        self.node.settings.update(listeners=[listener], sockets=[listener["socket"]])
        self.expect("the expiry of the certificate shop is unknown", checks=2, seconds=1801)
        book, report = {"alerts": {}}, self.node.load("report")
        other = {**report, "problems": {}, "checked": {"listener 127.0.0.1:443": self.now}}
        alerts.update_alerts(self.node, book, [report, other], self.now)
        self.assertEqual(book["alerts"], {})

    def test_check_that_crashes_hides_no_other(self):
        self.degrade("md0")
        with mock.patch.object(main, "check_hosts", side_effect=KeyError), mock.patch("traceback.print_exc"):
            self.expect("on pve1, the RAID", "the check of hosts on pve1 has failed", checks=4)
        self.expect("Resolved: the check of hosts")


unittest.main()
