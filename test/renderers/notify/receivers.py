"""
Real receivers for alerts: receivers.py ADDRESS FOLDER. Each message becomes a line of JSON in FOLDER/received.
Mail has TLS on port 465, STARTTLS and a login on 587, and neither on 25. The webhook is on 8080.
"""
import email
import email.policy
import http.server
import json
import ssl
import sys

from aiosmtpd.controller import Controller
from aiosmtpd.smtp import SMTP, AuthResult

ADDRESS, FOLDER = sys.argv[1:]
# The prompts of Postfix and Exim, which Alertmanager requires.
SMTP.AuthLoginUsernameChallenge, SMTP.AuthLoginPasswordChallenge = "Username:", "Password:"


def record(port, title, text, login):
    with open(FOLDER + "/received", "a", encoding="utf-8") as file:
        file.write(json.dumps({"port": port, "title": title, "text": text.strip(), "login": login}) + "\n")


class Mailbox:
    async def handle_DATA(self, server, session, envelope):
        mail = email.message_from_bytes(envelope.content, policy=email.policy.default)
        text = mail.get_body().get_content().replace("\r\n", "\n")
        record(server.transport.get_extra_info("sockname")[1], mail["Subject"], text, session.auth_data)
        return "250 OK"


def authenticate(_server, _session, _envelope, _mechanism, data):
    """Repeats a wrong password, as careless servers do."""
    password = data.password.decode()
    if password.startswith("wrong"):
        return AuthResult(success=False, handled=False, message=f"535 {password} is not valid")
    return AuthResult(success=True, auth_data=f"{data.login.decode()} {password}")


class Webhook(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        message, login = json.loads(self.rfile.read(int(self.headers["Content-Length"]))), self.headers["Authorization"]
        is_refused = "wrong" in f"{self.path} {login}"
        if not is_refused:
            record(8080, message.get("title", message["status"]), message.get("text", self.path), login)
        self.send_response_only(403 if is_refused else 200)
        self.end_headers()
        self.wfile.write(f"{self.path} {login}".encode())


context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain(FOLDER + "/cert.pem", FOLDER + "/key.pem")
OPTIONS = {
    25: {"auth_require_tls": False},
    465: {"ssl_context": context, "auth_require_tls": False},
    587: {"tls_context": context, "require_starttls": True, "auth_required": True},
}
for port, options in OPTIONS.items():
    Controller(Mailbox(), ADDRESS, port, server_hostname="mail", ready_timeout=60, authenticator=authenticate, **options).start()
webhook = http.server.ThreadingHTTPServer((ADDRESS, 8080), Webhook)
open(FOLDER + "/received", "w", encoding="utf-8").close()
webhook.serve_forever()
