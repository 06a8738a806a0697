"""This node's settings, files, programs and clock. Every wait and every command has a time limit."""
import contextlib
import json
import os
import signal
import socket
import subprocess
import tempfile
import time
from collections.abc import Callable
from typing import Any

CONFIG = "/etc/quorate/power"
STATE = "/var/lib/quorate-power"
RUNTIME = "/run/quorate-power"
# Exists from the start of a shutdown on battery until the node is off.
BATTERY_FLAG = f"{RUNTIME}/battery"
MINUTE, HOUR = 60, 3600


class Failure(Exception):
    """Ends a planned shutdown. The message says why."""


class Preempted(Exception):
    """A shutdown on battery has taken over."""


class Host:
    def __init__(self, root: str = "") -> None:
        self.root = root
        self.settings: dict[str, Any] = json.loads(self.read(f"{CONFIG}/settings.json"))
        self.name: str = self.settings["node"]
        self.runs_proxmox: bool = self.settings["nodes"][self.name]["runsProxmox"]
        self.is_on_battery = False

    def path(self, path: str) -> str:
        return self.root + path

    def exists(self, path: str) -> bool:
        return os.path.exists(self.path(path))

    def read(self, path: str) -> str:
        """Returns an empty text if the file is missing."""
        try:
            with open(self.path(path), encoding="utf-8", errors="replace") as file:
                return file.read()
        except OSError:
            return ""

    def read_json(self, path: str) -> dict[str, Any]:
        try:
            value = json.loads(self.read(path))
        except ValueError:
            return {}
        return value if isinstance(value, dict) else {}

    def write(self, path: str, text: str = "") -> None:
        target = self.path(path)
        temporary = f"{target}.{self.name}.tmp"
        os.makedirs(os.path.dirname(target), exist_ok=True)
        with open(temporary, "w", encoding="utf-8") as file:
            file.write(text)
            file.flush()
            os.fsync(file.fileno())
        os.replace(temporary, target)

    def remove(self, path: str) -> None:
        with contextlib.suppress(FileNotFoundError):
            os.remove(self.path(path))

    def log(self, text: str) -> None:
        print(text, flush=True)

    def now(self) -> float:
        return time.monotonic()

    def sleep(self, seconds: float) -> None:
        time.sleep(seconds)

    def pause(self, seconds: float = 1) -> None:
        if not self.is_on_battery and self.exists(BATTERY_FLAG):
            raise Preempted
        self.sleep(seconds)

    def wait(self, is_done: Callable[[], object], seconds: float, interval: float = 1) -> bool:
        """Returns whether the condition became true in time."""
        deadline = self.now() + seconds
        while not is_done():
            if self.now() >= deadline:
                return False
            self.pause(interval)
        return True

    def spawn(self, *command: str, output: Any = None) -> "subprocess.Popen[bytes]":
        """Without `output`, the program writes to the journal."""
        return subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output)

    def run(self, *command: str, seconds: float = MINUTE) -> str | None:
        """Returns the output, or None if the program is missing, fails or is too slow."""
        with tempfile.TemporaryFile(dir=self.path("/run")) as output:
            try:
                process = self.spawn(*command, output=output)
            except OSError:
                return None
            try:
                self.wait(lambda: process.poll() is not None, seconds, 0.1)
            finally:
                if process.poll() is None:
                    process.terminate()
            output.seek(0)
            return output.read().decode(errors="replace") if process.poll() == 0 else None

    def run_json(self, *command: str, seconds: float = MINUTE) -> Any:
        try:
            return json.loads(self.run(*command, seconds=seconds) or "null")
        except ValueError:
            return None

    def terminate(self, pid: int) -> None:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGTERM)

    def extend_unit_timeout(self, seconds: float) -> None:
        """See sd_notify(3)."""
        address = os.environ.get("NOTIFY_SOCKET")
        if address:
            with contextlib.suppress(OSError), socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as connection:
                connection.sendto(b"EXTEND_TIMEOUT_USEC=%d" % (seconds * 1e6), address.replace("@", "\0", 1))
