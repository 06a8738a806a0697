"""Sends one message by e-mail, to ntfy, a chat or a webhook, or requests a heartbeat URL."""
import base64
import contextlib
import email.header
import email.mime.text
import email.utils
import http.client
import json
import smtplib
import ssl
import time
import urllib.parse

from chats import format_discord, format_slack
from node import CONFIG, one_line

TIMEOUT = 15
# ntfy turns a longer message into an attachment.
MAX_NTFY_BYTES = 4000
# These statuses are about the message. Any other failure would hit the next message too.
REJECTING_STATUSES = (400, 406, 413, 415, 422, 431, 451)


class Refusal(Exception):
    pass


class Rejection(Refusal):
    """The server works, but does not accept this message."""


def send(node, name, message, recipients):
    """Returns the recipients that have the message, the server's words, and whether it was a Rejection. The recipient of a URL is the empty text."""
    target = node.settings["targets"][name]
    secrets = {key: node.read(f"{CONFIG}/secrets/{name}.{key}").rstrip("\n") for key in target["secrets"]}
    is_rejected = False
    try:
        accepted, words = (send_mail if target["kind"] == "email" else send_request)(target, secrets, message, recipients)
    except smtplib.SMTPResponseException as error:
        accepted, words = [], format_reply(error.smtp_code, error.smtp_error)
    except (OSError, Refusal) as error:
        accepted, words = [], str(error) or type(error).__name__
        is_rejected = isinstance(error, Rejection)
    except (ValueError, http.client.HTTPException) as error:
        # The text of these errors may quote a part of a secret.
        accepted, words = [], f"the URL, a secret or the server's reply is not valid ({type(error).__name__})"
    return accepted, one_line(redact(words, target, secrets), 300), is_rejected


def redact(words, target, secrets):
    """Servers may repeat what they were sent."""
    values = list(secrets.values())
    if "url" in secrets:
        parts = secrets["url"].replace("?", "/").replace("&", "/").replace("=", "/").split("/")[3:]
        values += [part for part in parts if len(part) > 3]
    if "password" in secrets:
        values += [encode_base64(secrets["password"]), encode_base64(f"\0{target['user']}\0{secrets['password']}")]
    values += [form for value in values for form in (json.dumps(value)[1:-1], urllib.parse.quote(value, safe=""))]
    for value in sorted(filter(None, values), key=len, reverse=True):
        words = words.replace(value, "***")
    return words


def create_tls_context(target):
    context = ssl.create_default_context(cadata=target["ca"])
    if target["ca"]:
        # From Python 3.13 on, this would reject private authorities without a key usage, such as that of Proxmox VE.
        context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    return context


def send_mail(target, secrets, message, recipients):
    context = create_tls_context(target)
    options = {"host": target["host"], "port": target["port"], "timeout": TIMEOUT}
    server = smtplib.SMTP_SSL(**options, context=context) if target["tls"] == "implicit" else smtplib.SMTP(**options)
    with contextlib.closing(server):
        server.ehlo_or_helo_if_needed()
        if target["tls"] == "starttls" or (target["tls"] == "if-offered" and server.has_extn("starttls")):
            server.starttls(context=context)
            server.ehlo_or_helo_if_needed()
        if target["user"]:
            log_in(server, target["user"], secrets["password"])
        require_reply(server.mail(target["from"]), 250)
        replies = {recipient: server.rcpt(recipient) for recipient in recipients}
        accepted = [recipient for recipient, (code, _) in replies.items() if code in (250, 251)]
        words = [f"{recipient}: {format_reply(*reply)}" for recipient, reply in replies.items() if recipient not in accepted]
        if accepted:
            reply = server.data(format_mail(target, message))
            if reply[0] >= 500:
                raise Rejection(format_reply(*reply))
            words.append(require_reply(reply, 250))
        with contextlib.suppress(OSError):
            server.quit()
    return accepted, "; ".join(words)


def log_in(server, user, password):
    """smtplib can only send an ASCII password."""
    if password.isascii():
        server.login(user, password)
    else:
        require_reply(server.docmd("AUTH", "PLAIN " + encode_base64(f"\0{user}\0{password}")), 235)


def require_reply(reply, code):
    if reply[0] != code:
        raise Refusal(format_reply(*reply))
    return format_reply(*reply)


def format_reply(code, text):
    return f"{code} {text.decode(errors='replace') if isinstance(text, bytes) else text}"


def format_mail(target, message):
    mail = email.mime.text.MIMEText(message["text"] + "\n", "plain", None if is_short_ascii(message["text"]) else "utf-8")
    title, domain = message["title"], target["from"].split("@")[1]
    mail["Subject"] = title if is_plain_header(title) else email.header.Header(title, "utf-8")
    mail["From"] = target["from"]
    mail["To"] = ", ".join(target["to"])
    mail["Date"] = email.utils.formatdate(message["time"])
    mail["Message-ID"] = f"<{message['id']}.{message['status']}@{domain}>"
    if message["status"] == "resolved":
        mail["In-Reply-To"] = f"<{message['id']}.firing@{domain}>"
    mail["Auto-Submitted"] = "auto-generated"
    return mail.as_string(maxheaderlen=78)


def is_short_ascii(text):
    return text.isascii() and all(len(line) < 998 for line in text.splitlines())


def is_plain_header(text):
    """A receiver would decode "=?…?=" (RFC 2047), so such a text is encoded too."""
    return text.isascii() and "=?" not in text


def send_request(target, secrets, message, recipients):
    """Redirects are not followed, because they would take the token to another server."""
    url = urllib.parse.urlsplit(secrets.get("url", target["url"]).strip())
    if url.scheme not in ("http", "https") or not url.hostname:
        raise Refusal("the URL must start with http:// or https://")
    method, headers, body = format_request(target["kind"], message)
    if "token" in secrets:
        headers["Authorization"] = f"Bearer {secrets['token']}"
    elif url.username:
        headers["Authorization"] = "Basic " + encode_base64(urllib.parse.unquote(f"{url.username}:{url.password or ''}"))
    if url.scheme == "https":
        connection = http.client.HTTPSConnection(url.hostname, url.port or 443, timeout=TIMEOUT, context=create_tls_context(target))
    else:
        connection = http.client.HTTPConnection(url.hostname, url.port or 80, timeout=TIMEOUT)
    with contextlib.closing(connection):
        connection.request(method, urllib.parse.urlunsplit(("", "", url.path or "/", url.query, "")), body, {**headers, "User-Agent": "quorate"})
        response = connection.getresponse()
        words = f"{response.status} {response.reason}"
        if 200 <= response.status < 300:
            return recipients, words
        error = Rejection if response.status in REJECTING_STATUSES else Refusal
        raise error(f"{words} {response.read(8192).decode(errors='replace')}")


def format_request(kind, message):
    if kind == "heartbeat":
        return "GET", {}, None
    if kind == "ntfy":
        return "POST", *format_ntfy(message)
    document = {"discord": format_discord, "slack": format_slack, "webhook": format_webhook}[kind](message)
    return "POST", {"Content-Type": "application/json"}, json.dumps(document).encode()


def format_ntfy(message):
    title, is_firing = message["title"], message["status"] == "firing"
    headers = {
        "Content-Type": "text/plain; charset=utf-8",
        "Title": title if is_plain_header(title) else f"=?UTF-8?B?{encode_base64(title)}?=",
        "Priority": "high" if is_firing else "default",
        "Tags": "warning" if is_firing else "white_check_mark",
    }
    return headers, message["text"].encode()[:MAX_NTFY_BYTES].decode(errors="ignore").encode()


def format_webhook(message):
    return {"format": 1, **message, "time": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(message["time"]))}


def encode_base64(text):
    return base64.b64encode(text.encode()).decode()
