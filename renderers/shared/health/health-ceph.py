def ceph_json(*words):
    return json.loads(run("ceph", "--connect-timeout", "10", *words, "--format", "json"))


def ceph():
    """Adds no troubles, because `quorate status` asks Ceph itself. Returns the checks to alert about, or None without an answer."""
    try:
        checks = ceph_json("health")["checks"]
        quorum = ceph_json("quorum_status")
        osds = ceph_json("osd", "dump")["osds"]
        failing = {name: check["severity"] for name, check in checks.items() if not check.get("muted")}
        counts = {
            "monitors": len(quorum["monmap"]["mons"]),
            "monitors_in_quorum": len(quorum["quorum_names"]),
            "osds": len(osds),
            "osds_up": sum(osd["up"] for osd in osds),
        }
    except ERRORS:
        sample("ceph_answers", 0)
        return None
    sample("ceph_answers", 1)
    for name, count in counts.items():
        sample("ceph_" + name, count)
    for name, severity in failing.items():
        if name not in PROMISED["ceph"]["acceptedChecks"]:
            sample("ceph_check", 1, check=name, level=severity)
    return {name: checks[name] for name in failing if name not in PROMISED["ceph"]["acceptedChecks"]}


if os.path.lexists(ROOT + "/etc/ceph/ceph.conf") or os.path.exists(ROOT + "/etc/pve/ceph.conf"):
    ceph_checks = ceph()
