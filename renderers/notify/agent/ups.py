"""Asks NUT for the status of the UPS that upsmon monitors."""

from __future__ import annotations

import re

from node import MINUTE, Findings, Node, run

# Outlasts a reboot of the NUT server.
CONTACT_GRACE = 10 * MINUTE


def check_ups(node: Node, findings: Findings) -> None:
    """All nodes see the same UPS, so their problems share one alert."""

    def add(kind: str, scope: str, text: str, grace: int = 0) -> None:
        findings.add(kind, node.name, f"{scope} {node.name}", text, grace=grace, event="ups", needs=node.name)

    monitor = re.search(r"^MONITOR (\S+)", node.read("/etc/nut/upsmon.conf"), re.MULTILINE)
    ups = monitor[1] if monitor else None
    exit_code, output = run("upsc", ups, "ups.status", seconds=5) if ups else (None, "")
    status = output.split()
    findings.mark_checked(f"ups contact {node.name}")
    if exit_code != 0 or not {"OL", "OB"} & set(status):
        step = f"upsc {ups}" if ups else "quorate deploy"
        text = f"{node.name} has lost contact with the UPS, and would not shut down on battery: {step}"
        add("ups-contact-lost", "ups contact", text, CONTACT_GRACE)
        return
    findings.mark_checked(f"ups {node.name}")
    if "OB" in status and "CAL" not in status:
        add("ups-on-battery", "ups", "the UPS is on battery: restore mains power, or its nodes will shut down")
    if "RB" in status:
        add("ups-replace-battery", "ups", "the battery of the UPS is worn out: replace it")
