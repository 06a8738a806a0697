"""Lets simulator/contract/memory.test.ts call the cluster's test double. Each request and reply is a line of JSON."""
import json
import sys
import tempfile

from cluster_double import Cluster, Guest


def call(cluster, node, words):
    try:
        result = cluster.execute(node, *words)
    except NotImplementedError as error:
        return {"exit": 255, "stdout": "", "stderr": str(error)}
    while callable(result) and result() is None:
        cluster.run(1)
    if callable(result):
        return {"exit": result(), "stdout": "", "stderr": ""}
    return {"exit": int(result is None), "stdout": result or "", "stderr": ""}


def set_up(cluster, node, words):
    """What the rows use to prepare a call and to observe its effect. Returns None for other commands."""
    status = {vmid: "running" if guest.is_running else "stopped" for vmid, guest in cluster.guests.items()}
    match words:
        case "container" | "vm" as kind, vmid, *_:
            cluster.add_guest(int(vmid), Guest(node, is_running=False, is_vm=kind == "vm"))
        case "ha_guest", vmid:
            cluster.add_guest(int(vmid), Guest(node))
            cluster.resources[int(vmid)] = "started"
        case "replicate", vmid:
            cluster.replicated = int(vmid)
        case "pct", "start", vmid:
            cluster.start_guest(int(vmid))
        case "pct", "status", vmid:
            return f"status: {status[int(vmid)]}\n"
        case "pvesh", "get", "/cluster/resources", *_:
            return json.dumps([{"vmid": id, "status": status[id], "ha": cluster.resources.get(id)} for id in status])
        case "ha-manager", "status":
            for _ in range(10):
                cluster.run(1)
            services = "".join(f"service ct:{vmid} ({node}, {state})\n" for vmid, state in cluster.resources.items())
            return f"fencing {'disarmed' if cluster.disarm else 'armed'}\n{services}"
        case _:
            return None
    return ""


with tempfile.TemporaryDirectory() as folder:
    double = Cluster(folder, {}, {}, {})
    for line in sys.stdin:
        method, *arguments = json.loads(line)
        print(json.dumps({"call": call, "setUp": set_up}[method](double, *arguments)), flush=True)
