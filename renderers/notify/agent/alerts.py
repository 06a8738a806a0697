"""Opens and resolves alerts, from the reports of all nodes that can be reached."""
import uuid

import ledger
from node import MINUTE

# Problems of these kinds usually have one cause if they appear together, such as a backup job that has stopped.
GATHERED_KINDS = ("backup-missing", "copy-old", "tied-to-node")
MAX_GATHER_SECONDS = 6 * MINUTE
MAX_LINES = 20


def update_alerts(node, book, reports, now):
    problems = {}
    for report in reports:
        for key, problem in report["problems"].items():
            if problem.get("unlessChecked") and any(problem["scope"] in other["checked"] for other in reports):
                continue
            if key not in problems or problem["due"]:
                problems[key] = problem
    join_open_alerts(book, problems)
    open_alerts(node, book, select_new_problems(book, problems, reports), reports, now)
    for alert in ledger.list_open_alerts(book):
        resolve_alert(node, alert, problems, reports, now)


def select_new_problems(book, problems, reports):
    """Leaves out problems that have an alert, were seen before their alert ended, or are another view of a lost vote."""
    known = ledger.list_open_problems(book)
    for alert in book["alerts"].values():
        known |= {key for key, entry in alert["problems"].items() if key in problems and entry.get("ended", 0) >= problems[key]["time"]}
    if any(report["quorum"] for report in reports):
        covered = "quorum-lost"
    else:
        covered = "node-lost" if any(problem["kind"] == "quorum-lost" for problem in problems.values()) else None
    return {key: problem for key, problem in problems.items() if key not in known and problem["kind"] != covered}


def join_open_alerts(book, problems):
    """Another host that has the same problem keeps the alert open, without a new message."""
    for alert in ledger.list_open_alerts(book):
        for key, problem in problems.items():
            if alert["event"] and (problem["kind"], problem["event"]) == (alert["kind"], alert["event"]):
                alert["problems"].setdefault(key, create_entry(problem))


def open_alerts(node, book, problems, reports, now):
    joinable = {(alert["kind"], alert["event"]) for alert in ledger.list_open_alerts(book) if alert["event"]}
    groups = {}
    for key, problem in sorted(problems.items(), key=lambda item: (not item[1]["due"], item[0])):
        kind, event = problem["kind"], problem["event"]
        if (kind, event) not in joinable and (problem["due"] or event or problem.get("followsOthers")):
            groups.setdefault((kind, event, "" if event or kind in GATHERED_KINDS else key), {})[key] = problem
    for (kind, event, _), group in groups.items():
        due = [problem for problem in group.values() if problem["due"]]
        if not due or (kind in GATHERED_KINDS and is_waiting_for_checks(due, reports, now)):
            continue
        lines = list(dict.fromkeys(problem["text"] for problem in group.values()))
        more = f" (and {len(group) - 1} more)" if len(group) > 1 and not event else ""
        book["alerts"][uuid.uuid4().hex] = {
            "kind": kind,
            "event": event,
            "summary": lines[0].split(": ")[0][:150] + more,
            "problems": {key: create_entry(problem) for key, problem in group.items()},
            "firing": create_message(node, "\n".join(lines[:MAX_LINES]), now),
        }


def is_waiting_for_checks(due, reports, now):
    """Whether another node with guests has yet to look for the same problem."""
    due_at = min(problem["since"] + problem["grace"] for problem in due)
    with_guests = [report for report in reports if sum(scope.startswith("guests ") for scope in report["checked"]) > 1]
    return now - due_at < MAX_GATHER_SECONDS and any(report["checksTime"] < due_at for report in with_guests)


def resolve_alert(node, alert, problems, reports, now):
    """A problem ends only if a later check has run without finding it, or if its host has left the lab."""
    settings = node.settings
    in_lab = {"", node.name, *settings["nodes"], *settings["guests"], *settings["sockets"]}
    for key, entry in alert["problems"].items():
        is_checked = any(report["checked"].get(entry["scope"], 0) > entry["time"] for report in reports)
        if key not in problems and (is_checked or entry["needs"] not in in_lab):
            entry.setdefault("ended", now)
    entries = alert["problems"]
    if all("ended" in entry for entry in entries.values()) and not entries.keys() & problems.keys():
        is_removed = all(entry["needs"] not in in_lab for entry in entries.values())
        outcome = "No longer part of the lab" if is_removed else "Resolved"
        alert["resolved"] = create_message(node, f"{outcome}: {alert['summary']}", now)


def create_entry(problem):
    return {key: problem[key] for key in ("scope", "needs", "time")}


def create_message(node, text, now):
    targets = {name: target for name, target in node.settings["targets"].items() if target["kind"] != "heartbeat"}
    destinations = [f"{name} {recipient}" for name, target in targets.items() for recipient in target.get("to", [""])]
    return {"time": now, "node": node.name, "text": text, "to": destinations, "delivered": {}}
