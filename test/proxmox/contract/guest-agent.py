"""Answers in place of the guest agent of the running VM argv[1], so that no operating system has to boot. Commands run on the node."""
import base64
import json
import os
import socket
import subprocess
import sys

BASE = f"/var/run/qemu-server/{sys.argv[1]}"
results = []


def power_off():
    with socket.socket(socket.AF_UNIX) as monitor:
        monitor.connect(f"{BASE}.qmp")
        monitor.sendall(b'{"execute":"qmp_capabilities"}{"execute":"quit"}')
        monitor.makefile("rb").read()
    sys.exit()


def answer(command, arguments):
    if command == "guest-sync-delimited":
        return arguments["id"]
    if command == "guest-exec":
        results.append(subprocess.run([arguments["path"], *arguments.get("arg", [])], capture_output=True, check=False))
        return {"pid": len(results)}
    if command == "guest-exec-status":
        result = results[arguments["pid"] - 1]
        output = {"out-data": base64.b64encode(result.stdout).decode()} if result.stdout else {}
        return {"exited": True, "exitcode": result.returncode, **output}
    if command == "guest-shutdown":
        power_off()
    return {}


def serve(client):
    text = ""
    while data := client.recv(65536):
        text += data.decode(errors="ignore")
        while text := text.lstrip():
            request, end = json.JSONDecoder().raw_decode(text)
            text = text[end:]
            reply = {"return": answer(request["execute"], request.get("arguments", {}))}
            start = b"\xff" if request["execute"] == "guest-sync-delimited" else b""
            client.sendall(start + json.dumps(reply).encode() + b"\n")


os.unlink(f"{BASE}.qga")
server = socket.socket(socket.AF_UNIX)
server.bind(f"{BASE}.qga")
server.listen()
while True:
    with server.accept()[0] as connection:
        serve(connection)
