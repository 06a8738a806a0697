"""Finds certificates that are close to expiry."""
import base64
import re
import socket
import ssl
import textwrap
import time
from concurrent.futures import ThreadPoolExecutor

from node import DAY, UNREADABLE_GRACE, run

# ACME certificates are renewed when about a third of their lifetime is left.
MIN_SHARE_LEFT = 0.25
ENOUGH_TIME_LEFT = 30 * DAY


def check_listeners(node, findings):
    listeners = node.settings["listeners"]
    with ThreadPoolExecutor(8) as pool:
        served = list(pool.map(fetch_certificate, listeners))
    for listener, certificate in zip(listeners, served):
        place, scope = listener["socket"], f"listener {listener['socket']}"
        if certificate and check_expiry(findings, listener["certificate"], place, scope, certificate, listener["acme"]):
            findings.mark_checked(scope)
        # An ACME certificate is also read on the host that orders it.
        elif not listener["acme"]:
            text = f"the expiry of the certificate {listener['certificate']} is unknown: no node can read it at {place}. Check that HAProxy runs, and that a node may connect"
            findings.add("unknown", scope, scope, text, needs=place, grace=UNREADABLE_GRACE, unlessChecked=True)


def fetch_certificate(listener):
    """Returns the certificate in base64, or None. It is not verified, because an expired one must be read too."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    try:
        with socket.create_connection((listener["ip"], listener["port"]), 5) as plain, context.wrap_socket(plain) as secure:
            return base64.b64encode(secure.getpeercert(binary_form=True)).decode()
    except OSError:
        return None


def check_expiry(findings, name, place, scope, certificate, may_be_placeholder=False):
    """Returns whether the certificate could be judged."""
    pem = "\n".join(["-----BEGIN CERTIFICATE-----", *textwrap.wrap(certificate, 64), "-----END CERTIFICATE-----", ""])
    status, output = run("openssl", "x509", "-noout", "-dates", "-subject", "-issuer", stdin=pem)
    fields = dict(re.findall(r"^(\w+)=(.*)$", output, re.M))
    # HAProxy serves a self-signed certificate until the first order succeeds.
    if status != 0 or (may_be_placeholder and fields["subject"] == fields["issuer"]):
        return False
    try:
        start, end = (ssl.cert_time_to_seconds(fields[key]) for key in ("notBefore", "notAfter"))
    except ValueError:
        return False
    if end - findings.time < min((end - start) * MIN_SHARE_LEFT, ENOUGH_TIME_LEFT):
        verb = "expires" if end > findings.time else "expired"
        date = time.strftime("%Y-%m-%d %H:%M UTC", time.gmtime(end))
        text = f"the certificate {name} {verb} on {date}: found at {place}. Replace its secret, or see quorate status if it comes from ACME"
        findings.add("certificate-expiring", f"{name} at {place}", scope, text, event=name, needs=place)
    return True
