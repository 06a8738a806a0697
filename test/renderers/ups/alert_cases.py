"""Runs in the folder of a node's rendered files, with a test double for upsc; see alerts.test.ts."""

import unittest

from agent_harness import AgentCase


class UpsAlerts(AgentCase):
    def setUp(self):
        super().setUp()
        self.node.write("/etc/nut/upsmon.conf", 'MONITOR ups@127.0.0.1:3493 1 primary "hidden" primary\n')

    def set_status(self, status):
        self.outputs["upsc ups@127.0.0.1:3493 ups.status"] = status

    def test_on_battery_is_sent_at_once_and_ends_only_on_mains(self):
        self.set_status("OB CAL")
        self.expect()
        self.set_status("OB DISCHRG")
        self.expect("the UPS is on battery", seconds=30)
        self.set_status("")
        self.expect(seconds=30)
        self.set_status("OL CHRG")
        self.expect("Resolved: the UPS is on battery", seconds=30)

    def test_lost_contact_is_sent_after_ten_minutes(self):
        self.set_status("")
        self.expect(checks=2)
        self.expect("pve1 has lost contact with the UPS")
        self.set_status("OL")
        self.expect("Resolved")

    def test_worn_battery_ends_when_the_service_is_removed(self):
        self.set_status("OL RB")
        self.expect("the battery of the UPS is worn out")
        del self.node.settings["ups"]
        self.expect("Resolved")


unittest.main()
