"""This node's settings and files, and the form in which checks report problems."""
import contextlib
import json
import os
import subprocess

CONFIG = "/etc/quorate/notify"
RUNTIME = "/run/quorate-notify"
STATE = "/var/lib/quorate-notify"
MINUTE, HOUR, DAY = 60, 3600, 86400
# How long a host or certificate may be unreadable, for example during a reboot or a restore.
UNREADABLE_GRACE = 30 * MINUTE


class Node:
    def __init__(self, root):
        self.root = root
        self.settings = json.loads(self.read(CONFIG + "/settings.json"))
        self.name = self.settings["node"]

    def path(self, path):
        return self.root + path

    def read(self, path):
        """Returns an empty text if the file is missing."""
        try:
            with open(self.path(path), encoding="utf-8", errors="replace") as file:
                return file.read()
        except OSError:
            return ""

    def write(self, path, text):
        with self.open_private(path + ".new") as file:
            file.write(text)
            file.flush()
            os.fsync(file.fileno())
        os.replace(self.path(path + ".new"), self.path(path))

    def open_private(self, path):
        os.makedirs(os.path.dirname(self.path(path)), mode=0o700, exist_ok=True)
        return open(self.path(path), "w", encoding="utf-8")

    def load(self, name, folder=RUNTIME):
        try:
            return json.loads(self.read(f"{folder}/{name}.json"))
        except ValueError:
            return {}

    def save(self, name, value, folder=RUNTIME):
        self.write(f"{folder}/{name}.json", json.dumps(value, sort_keys=True))

    def save_across_reboots(self, name, value):
        """The copy in memory keeps a node with a full or failed disk from repeating its messages."""
        self.save(name, value)
        if self.load(name, STATE) != value:
            with contextlib.suppress(OSError):
                self.save(name, value, STATE)


class Findings:
    """The result of checks: problems by key, and the scopes that could be checked, each with the time of the check."""

    def __init__(self, time):
        self.time = time
        self.problems = {}
        self.checked = {}

    def mark_checked(self, scope):
        self.checked[scope] = self.time

    def add(self, kind, subject, scope, text, **details):
        """
        A problem is over once its scope is checked without finding it. `text` has the form "what: next step".

        grace: the seconds for which the problem must last before it is sent.
        event: problems with the same kind and event share one alert, such as one certificate on three hosts.
        needs: the host or listener whose removal from the lab ends the problem.
        unlessChecked: the problem does not count if another node could check its scope.
        """
        problem = {"kind": kind, "scope": scope, "text": one_line(text), "time": self.time}
        self.problems[f"{kind} {subject}"] = {**problem, "grace": 0, "event": "", "needs": "", **details}


def one_line(text, limit=600):
    line = " ".join("".join(char if char.isprintable() else " " for char in text).split())
    # Half a name could turn "zfs destroy -r DATASET" into a command for its parent.
    return line if len(line) <= limit else line[: limit + 1].rpartition(" ")[0] or line[:limit]


def run(*command, seconds=10, stdin=""):
    """Returns the exit status and the output. The status is None if the program is missing or too slow."""
    try:
        result = subprocess.run(command, input=stdin, capture_output=True, encoding="utf-8", errors="replace", timeout=seconds, check=False)
    except (OSError, subprocess.TimeoutExpired):
        return None, ""
    return result.returncode, result.stdout
