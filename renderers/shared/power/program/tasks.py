"""Backups, migrations and replication."""
import re

from cluster import list_online_peers
from host import Host

LONG_TASKS = "vzdump qmigrate vzmigrate migrateall qmrestore vzrestore qmclone vzclone qmmove move_volume".split()


def list_long_tasks(host: Host) -> dict[int, str]:
    """Maps the PID of each running task to a description. See PVE::UPID and read_active_workers in PVE::INotify."""
    tasks = {}
    pattern = r"^UPID:[^:]+:([0-9A-F]+):([0-9A-F]+):[0-9A-F]+:(\w+):([^:]*):\S* [01]$"
    for pid, started, kind, subject in re.findall(pattern, host.read("/var/log/pve/tasks/active"), re.M):
        status = host.read(f"/proc/{int(pid, 16)}/stat").rpartition(") ")[2].split()
        if kind in LONG_TASKS and status[19:20] == [str(int(started, 16))] and status[0] != "Z":
            tasks[int(pid, 16)] = f"{kind} {subject}".strip()
    return tasks


def replicate(host: Host, vmids: list[int], seconds: float) -> None:
    """A job that fails leaves the replica as it was, which is no reason to keep the lab on."""
    deadline = host.now() + seconds
    if not vmids or not host.read("/etc/pve/replication.cfg").strip() or not list_online_peers(host):
        return
    jobs = host.run_json("pvesh", "get", f"/nodes/{host.name}/replication", "--output-format", "json", seconds=seconds)
    for job in jobs or []:
        is_active = not job.get("disable") and not job.get("remove_job")
        if is_active and int(job["guest"]) in vmids and job["target"] in list_online_peers(host):
            left = deadline - host.now()
            is_done = left > 0 and host.run("pvesr", "run", "--id", job["id"], seconds=left) is not None
            host.log(f"replication job {job['id']} {'finished' if is_done else 'did not finish'}")
