"""
A test double for watchdog-mux, which exits without a watchdog device; HA then starts no guests. It follows
watchdog-mux.c of pve-ha-manager 5.2.0, but opens no device. Instead of resetting the node, it appends a line to
/var/lib/watchdog-double/expired. The optional arguments are a root folder and the timeout in seconds.
"""
import contextlib
import os
import select
import socket
import sys
import time
from dataclasses import dataclass

ROOT = sys.argv[1] if len(sys.argv) > 1 else ""
TIMEOUT = float(sys.argv[2]) if len(sys.argv) > 2 else 60
# After a client has left without a clean close, the device itself expires.
DEVICE_TIMEOUT = TIMEOUT / 6
SOCKET, ACTIVE = f"{ROOT}/run/watchdog-mux.sock", f"{ROOT}/run/watchdog-mux.active"


@dataclass
class Client:
    deadline: float
    has_sent_magic_close: bool = False
    is_connected: bool = True


def record_expiry(client: Client) -> None:
    os.makedirs(f"{ROOT}/var/lib/watchdog-double", exist_ok=True)
    with open(f"{ROOT}/var/lib/watchdog-double/expired", "a", encoding="utf-8") as file:
        file.write(f"{time.strftime('%T')} {'no update' if client.is_connected else 'no clean close'}\n")


def receive(connection: socket.socket, clients: dict[socket.socket, Client]) -> None:
    data = b""
    with contextlib.suppress(ConnectionResetError):
        data = connection.recv(4096)
    if data:
        clients[connection] = Client(time.monotonic() + TIMEOUT, data.endswith(b"V"))
        return
    connection.close()
    if clients[connection].has_sent_magic_close:
        del clients[connection]
    else:
        clients[connection] = Client(time.monotonic() + DEVICE_TIMEOUT, is_connected=False)
    if not clients:
        os.rmdir(ACTIVE)


def serve() -> None:
    with contextlib.suppress(FileNotFoundError):
        os.unlink(SOCKET)
    listener = socket.socket(socket.AF_UNIX)
    listener.bind(SOCKET)
    listener.listen()
    clients: dict[socket.socket, Client] = {}
    while True:
        connected = [connection for connection, client in clients.items() if client.is_connected]
        for connection in select.select([listener, *connected], [], [], TIMEOUT / 60)[0]:
            if connection is listener:
                clients[listener.accept()[0]] = Client(time.monotonic() + TIMEOUT)
                os.makedirs(ACTIVE, exist_ok=True)
            else:
                receive(connection, clients)
        for client in clients.values():
            if time.monotonic() > client.deadline:
                record_expiry(client)
                client.deadline = float("inf")


serve()
