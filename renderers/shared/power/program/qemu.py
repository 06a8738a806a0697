"""Talks to a VM's QEMU and guest agent without Proxmox VE, which needs an unlocked VM and, for HA guests, quorum."""
import contextlib
import json
import socket
from typing import Any

from guests import find_vm_pid
from host import Host

WAKE_COMMANDS = {"paused": "cont", "suspended": "system_wakeup"}


def send_to_monitor(host: Host, vmid: int, command: str) -> Any:
    """Returns the result, or None if QEMU does not answer."""
    with contextlib.suppress(OSError, ValueError), socket.socket(socket.AF_UNIX) as monitor:
        monitor.settimeout(5)
        monitor.connect(host.path(f"/run/qemu-server/{vmid}.qmp"))
        with monitor.makefile(encoding="utf-8") as lines:
            lines.readline()
            for name in "qmp_capabilities", command:
                monitor.sendall(json.dumps({"execute": name}).encode())
                result = next((reply.get("return") for reply in map(json.loads, lines) if "event" not in reply), None)
            return result
    return None


def wake(host: Host, vmid: int) -> None:
    """A paused or sleeping VM does not notice the power button, and Proxmox VE would stop it at once."""
    status = (send_to_monitor(host, vmid, "query-status") or {}).get("status")
    if status in WAKE_COMMANDS:
        send_to_monitor(host, vmid, WAKE_COMMANDS[status])


def stop_directly(host: Host, vmid: int, timeout: int) -> None:
    """Presses the power button, asks the guest agent if there is one, and ends QEMU after the timeout."""
    send_to_monitor(host, vmid, "system_powerdown")
    with socket.socket(socket.AF_UNIX) as agent:
        with contextlib.suppress(OSError):
            agent.settimeout(5)
            agent.connect(host.path(f"/run/qemu-server/{vmid}.qga"))
            agent.sendall(b'{"execute": "guest-shutdown"}\n')
        host.wait(lambda: find_vm_pid(host, vmid) is None, timeout)
    pid = find_vm_pid(host, vmid)
    if pid is not None:
        host.terminate(pid)
