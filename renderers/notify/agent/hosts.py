"""Finds rollbacks and ACME problems on this node and in the guests that it runs."""
import json
from concurrent.futures import ThreadPoolExecutor

from certificates import check_expiry
from node import CONFIG, MINUTE, UNREADABLE_GRACE, run
from troubles import list_local_guests

# Limits what a guest can make its node store and send.
MAX_FACTS = 100


def check_hosts(node, findings):
    guests = node.settings["guests"]
    hosts = [node.name, *sorted(name for name in list_local_guests(node) if guests[name]["managed"])]
    with ThreadPoolExecutor(4) as pool:
        outputs = list(pool.map(lambda host: read_facts(node, host), hosts))
    for host, output in zip(hosts, outputs):
        lines = output.splitlines()
        findings.mark_checked(f"access {host}")
        if lines[-1:] != ["end"]:
            add_unreadable_host(node, findings, host)
            continue
        findings.mark_checked(f"host {host}")
        for line in lines[:MAX_FACTS]:
            add_fact(node, findings, host, *(line.split(" ", 2) + ["", ""])[:3])


def add_unreadable_host(node, findings, host):
    """The guest agent is optional, so a VM is reported only if it has certificates to watch."""
    guest = node.settings["guests"].get(host)
    advice = f"run sh {CONFIG}/host-facts.sh on it"
    if guest:
        is_container = guest["type"] == "lxc"
        if not is_container and host not in node.settings["orders"]:
            return
        if "stopped" in run("pct" if is_container else "qm", "status", str(guest["vmid"]))[1]:
            return
        advice = f"check that {'the container responds' if is_container else 'its QEMU guest agent is enabled and runs'}"
    text = f"the rollbacks and certificates of {host} cannot be read: {advice}"
    findings.add("unknown", f"host {host}", f"access {host}", text, needs=host, grace=UNREADABLE_GRACE, needsCluster=bool(guest))


def read_facts(node, host):
    """Returns nothing for a guest that is stopped, or a VM without the guest agent."""
    command = ["/bin/sh", "-c", node.read(CONFIG + "/host-facts.sh"), "sh", *node.settings["orders"].get(host, [])]
    guest = node.settings["guests"].get(host)
    if guest is None:
        return run(*command)[1]
    if guest["type"] == "lxc":
        return run("pct", "exec", str(guest["vmid"]), "--", *command)[1]
    try:
        return json.loads(run("qm", "guest", "exec", str(guest["vmid"]), "--", *command, seconds=20)[1])["out-data"]
    except (ValueError, LookupError):
        return ""


def add_fact(node, findings, host, fact, name, value):
    scope = f"host {host}"
    if fact == "rollback":
        name = name[:40]
        cause = "when it booted" if value.startswith("guard") else "because the step was not confirmed in time"
        state = "; the rollback has not finished" if value.endswith("unfinished") else ""
        text = f"{host} rolled back a deployment step by itself: it undid step {name} {cause}{state}. Run quorate status, fix the cause and deploy again"
        findings.add("rolled-back", f"{name} on {host}", scope, text, event=name.split("-")[0], needs=host)
    elif name not in node.settings["orders"].get(host, []):
        return
    elif fact == "order":
        text = f"the certificate {name} could not be obtained: {host} reports: {value}"
        findings.add("certificate-order-failed", f"{name} on {host}", scope, text, event=name, needs=host, grace=4 * MINUTE)
    elif fact == "certificate" and not check_expiry(findings, name, host, scope, value):
        findings.checked.pop(scope, None)
        text = f"the expiry of the certificate {name} is unknown: /var/lib/quorate/acme/{name}/fullchain.pem on {host} cannot be parsed"
        findings.add("unknown", f"certificate {name} on {host}", scope, text, needs=host, grace=UNREADABLE_GRACE)
