# Written by quorate: edit the lab, not this file.
"""The settings of one certificate, and what this host keeps about it in /var/lib/quorate/acme."""
import hashlib
import json
import os
import ssl
import subprocess
import time
from dataclasses import dataclass
from pathlib import Path

CONFIG = Path(__file__).resolve().parent
STATE = Path(os.environ.get("QUORATE_ROOT", "") + "/var/lib/quorate/acme")
# The names of certificates start with a letter, so these two cannot collide with their folders.
ISSUED = STATE / "_issued"
FAILURES = STATE / "_failures.json"
HOUR = 3600
DAY = 24 * HOUR


@dataclass(frozen=True)
class Issued:
    """A certificate with its chain, followed by its key. Times are seconds since 1970."""

    pem: str
    start: float
    end: float


class Certificate:
    def __init__(self, name: str) -> None:
        self.name = name
        self.config_file = CONFIG / "certificates" / f"{name}.json"
        self.config = json.loads(self.config_file.read_text())
        self.folder = STATE / name
        # Filed by authority and names, so that going back to earlier settings finds the earlier certificate.
        self.issued_file = ISSUED / f"{digest([self.config['directory'], self.config['names']])}.pem"

    def read(self, file: str) -> str:
        try:
            return (self.folder / file).read_text()
        except FileNotFoundError:
            return ""

    def issued(self) -> Issued | None:
        """Returns None if there is no certificate for the current settings, or if it is damaged or has expired."""
        command = ["openssl", "x509", "-in", str(self.issued_file), "-noout", "-startdate", "-enddate"]
        dates = subprocess.run(command, capture_output=True, text=True)
        if dates.returncode != 0:
            return None
        start, end = (ssl.cert_time_to_seconds(line.split("=")[1]) for line in dates.stdout.splitlines())
        if end <= time.time():
            return None
        return Issued(self.issued_file.read_text(), start, end)

    def is_due(self, issued: Issued) -> bool:
        return issued.end - time.time() < (issued.end - issued.start) * self.config["renewAtPercent"] / 100

    def seconds_since_issuance(self) -> float:
        return time.time() - self.issued_file.stat().st_mtime if self.issued_file.exists() else float("inf")

    def install_marker(self, issued: Issued) -> str:
        return digest([issued.pem, self.config["install"]])

    def is_installed(self, issued: Issued) -> bool:
        return self.read("server.pem") == issued.pem and self.read("installed") == self.install_marker(issued)

    def failed_validations(self) -> list[float]:
        """The times of the recent failures that the authority counts against any of the names, oldest first."""
        return [failure["time"] for failure in read_failures() if self.shares_name(failure)]

    def shares_name(self, failure: dict) -> bool:
        return failure["directory"] == self.config["directory"] and bool(set(failure["names"]) & self.validated_names())

    def validated_names(self) -> set[str]:
        return {name.removeprefix("*.") for name in self.config["names"]}

    def new_failure(self) -> dict:
        return {"time": time.time(), "directory": self.config["directory"], "names": sorted(self.validated_names())}


def read_failures() -> list[dict]:
    try:
        failures = json.loads(FAILURES.read_text())
    except (FileNotFoundError, ValueError):
        return []
    return [failure for failure in failures if abs(time.time() - failure["time"]) < 7 * DAY]


def write_failures(failures: list[dict]) -> None:
    write_atomically(FAILURES, json.dumps(failures))


def digest(value: object) -> str:
    return hashlib.sha256(json.dumps(value).encode()).hexdigest()[:32]


def write_atomically(path: Path, text: str) -> None:
    path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
    temporary = path.with_name(f".{path.name}.new")
    with open(temporary, "w") as file:
        file.write(text)
        file.flush()
        os.fsync(file.fileno())
    temporary.replace(path)
