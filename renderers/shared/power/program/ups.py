"""The UPS that upsmon watches."""
import re

from host import Host

# While it exists, NUT tells the UPS to cut the power at the end of the node's shutdown.
POWER_DOWN_FLAG = "/etc/killpower"


def is_fed(host: Host) -> bool:
    return host.name in (host.settings["ups"] or {}).get("feeds", [])


def read_status(host: Host) -> set[str]:
    """Such as OL (on mains), OB (on battery), LB (low battery) and FSD (shutting down). Empty without contact."""
    match = re.search(r'^MONITOR\s+"?([^\s"]+)', host.read("/etc/nut/upsmon.conf"), re.M)
    return set((match and host.run("upsc", match[1], "ups.status", seconds=3) or "").split())


def is_on_battery(status: set[str]) -> bool:
    """A calibration (CAL) runs on battery although there is mains power."""
    return "OB" in status and "CAL" not in status
