"""Reports what the start of the lab has left undone, such as a node that did not come back."""
import json
import os

from node import Findings, Node, run

PROGRAM = "/etc/quorate/power/main.py"
STATE_FILES = (
    "/var/lib/quorate-power/problems.json",
    "/var/lib/quorate-power/record.json",
    "/etc/pve/quorate/power/disarmed",
)


def check_startup(node: Node, findings: Findings) -> None:
    """The nodes use the same key for the same problem, so it gives one alert."""
    scope, problems = f"startup {node.name}", {}
    if os.path.exists(node.path(PROGRAM)) and any(os.path.exists(node.path(path)) for path in STATE_FILES):
        try:
            problems = json.loads(run("python3", "-B", node.path(PROGRAM), "problems", seconds=30)[1])
        except ValueError:
            return
    findings.mark_checked(scope)
    for key, text in problems.items():
        findings.add("startup", key, scope, text, needs=node.name)
