# Written by quorate: edit the lab, not this file.
"""Answers HTTP challenges during an order, on a host where HAProxy does not."""
import contextlib
import errno
import http.server
import os
import re
import socket
import socketserver
import threading


class ChallengeHandler(http.server.BaseHTTPRequestHandler):
    timeout = 10

    def do_GET(self):
        token = re.fullmatch(r"/\.well-known/acme-challenge/([A-Za-z0-9_-]+)", self.path)
        path = token and os.path.join(self.server.folder, token[1])
        if not path or not os.path.isfile(path):
            self.send_error(404)
            return
        with open(path, "rb") as file:
            answer = file.read()
        self.send_response(200)
        self.send_header("Content-Length", str(len(answer)))
        self.end_headers()
        self.wfile.write(answer)

    def log_message(self, *_):
        pass


class ChallengeServer(socketserver.ThreadingTCPServer):
    allow_reuse_address = True
    daemon_threads = True

    def __init__(self, address, folder):
        self.address_family = socket.AF_INET6 if ":" in address else socket.AF_INET
        self.folder = folder
        super().__init__((address, 80), ChallengeHandler)

    def handle_error(self, *_):
        """A visitor's broken connection is not a problem of the order."""


@contextlib.contextmanager
def answer_challenges(addresses, folder):
    """Serves the files in the folder on port 80. Skips an address that the host lacks, or where the port is in use."""
    with contextlib.ExitStack() as servers:
        for address in addresses:
            try:
                server = servers.enter_context(ChallengeServer(address, folder))
            except OSError as error:
                if error.errno in (errno.EADDRINUSE, errno.EADDRNOTAVAIL, errno.EAFNOSUPPORT):
                    continue
                raise
            threading.Thread(target=server.serve_forever, daemon=True).start()
            servers.callback(server.shutdown)
        yield
