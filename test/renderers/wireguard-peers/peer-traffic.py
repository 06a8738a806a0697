"""Test traffic for WireGuard peers.

serve FILE      accepts TCP connections on PORTS and answers with the client's address; appends UDP datagrams to FILE
try TARGET...   prints the targets (ADDRESS/PORT) that accept a connection
source TARGET   prints the address and the kind of port that the server sees
send TARGET     sends one datagram
hold TARGET     prints "open", waits for a line on standard input, and prints whether the connection still works
"""
import select
import socket
import sys
from concurrent.futures import ThreadPoolExecutor

PORTS = [22, 80, 443, 2049, 2379]


def split(target):
    address, port = target.split("/")
    return address, int(port)


def serve(path):
    listeners = [socket.create_server(("", port), family=socket.AF_INET6, dualstack_ipv6=True) for port in PORTS]
    datagrams = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
    datagrams.bind(("", 7000))
    open(path, "a").close()
    clients = []
    while True:
        for ready in select.select([datagrams, *listeners, *clients], [], [])[0]:
            if ready is datagrams:
                with open(path, "ab") as log:
                    log.write(ready.recv(100))
            elif ready in listeners:
                clients.append(ready.accept()[0])
            elif not answer(ready):
                clients.remove(ready)
                ready.close()


def answer(client):
    try:
        address, port = client.getpeername()[:2]
        kind = "privileged" if port < 1024 else "unprivileged"
        return client.recv(100) and client.send(f"{address.removeprefix('::ffff:')} {kind}".encode())
    except OSError:
        return False


def ask(connection):
    connection.send(b"?")
    return connection.recv(100).decode()


def works(action):
    try:
        return bool(action())
    except OSError:
        return False


def connect(target, **options):
    return socket.create_connection(split(target), timeout=3, **options)


verb, *words = sys.argv[1:]
if verb == "serve":
    serve(words[0])
elif verb == "try":
    results = ThreadPoolExecutor(len(words)).map(lambda target: works(lambda: ask(connect(target))), words)
    print(*[target for target, is_open in zip(words, results) if is_open])
elif verb == "source":
    print(ask(connect(words[0], source_address=("", 700))))
elif verb == "send":
    family = socket.AF_INET6 if ":" in words[0] else socket.AF_INET
    socket.socket(family, socket.SOCK_DGRAM).sendto(f"{words[0]}\n".encode(), split(words[0]))
elif verb == "hold":
    held = connect(words[0])
    ask(held)
    print("open", flush=True)
    sys.stdin.readline()
    print("works" if works(lambda: ask(held)) else "cut off")
