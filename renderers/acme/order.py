#!/usr/bin/python3
# Written by quorate: edit the lab, not this file.
"""Orders one certificate with dehydrated. Run as a program, this file is dehydrated's hook."""
import json
import os
import re
import shlex
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

CONFIG = Path(__file__).resolve().parent
ORDER_SECONDS = 900
# Long enough to wait out a DNS provider's rate limit.
REMOVAL_SECONDS = 420
# An authority may reject any request's nonce. RFC 8555 tells clients to retry, which dehydrated does not do.
NONCE_ATTEMPTS = 8


class OrderError(Exception):
    """`kind` is "validation", the last word of an ACME error type such as "rateLimited", or "other"."""

    def __init__(self, kind: str, message: str) -> None:
        super().__init__(message)
        self.kind = kind


def order_certificate(config: dict) -> str:
    """Returns the certificate, its chain and a new key in PEM. Raises OrderError."""
    # Imported here, because dehydrated's hook, which is this file, would otherwise leave a compiled module in /etc.
    from http_responder import answer_challenges

    with tempfile.TemporaryDirectory(prefix="quorate-acme-") as name:
        work = Path(name)
        write_client_config(work, config)
        create_signing_request(work, config["names"])
        # For a key that already has an account, this only looks the account up.
        run_dehydrated(work, "--register", "--accept-terms")
        update_contact(work)
        try:
            with answer_challenges(config.get("httpAddresses", []), work / "challenges"):
                output = run_dehydrated(work, "--signcsr", str(work / "request.pem"))
        finally:
            remove_dns_records(work, config["dnsHook"])
        chain = re.findall(r"-----BEGIN CERTIFICATE-----\n.+?-----END CERTIFICATE-----\n", output, re.DOTALL)
        if not chain:
            raise OrderError("other", "the authority returned no certificate")
        return "".join(chain) + (work / "key.pem").read_text()


def write_client_config(work: Path, config: dict) -> None:
    roots = f" --cacert {CONFIG / 'roots.pem'}" if config["hasPrivateRoots"] else ""
    values = {
        "CA": config["directory"],
        "CONTACT_EMAIL": config["email"],
        "CHALLENGETYPE": "http-01" if config["dnsHook"] is None else "dns-01",
        "HOOK": str(CONFIG / "order.py"),
        "CURL_OPTS": f"--show-error --globoff --connect-timeout 20 --max-time 120{roots}",
        # HAProxy does not need this folder, because it computes the answer to an HTTP challenge itself.
        "WELLKNOWN": str(work / "challenges"),
    }
    (work / "challenges").mkdir()
    (work / "config").write_text("".join(f"{key}={shlex.quote(value)}\n" for key, value in values.items()))
    (work / "dns-hook.json").write_text(json.dumps(config["dnsHook"]))
    # dehydrated writes the account's details next to its key.
    (work / "account.pem").symlink_to(CONFIG / "account.pem")


def create_signing_request(work: Path, names: list[str]) -> None:
    """The subject is empty, because a common name is limited to 64 characters and clients ignore it."""
    key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", str(work / "key.pem")]
    alternative_names = "subjectAltName=" + ",".join(f"DNS:{name}" for name in names)
    request = ["-subj", "/", "-addext", alternative_names, "-out", str(work / "request.pem")]
    result = subprocess.run(["openssl", "req", "-new", *key, *request], capture_output=True, text=True)
    if result.returncode != 0:
        raise OrderError("other", f"openssl cannot create the signing request: {result.stderr}")


def update_contact(work: Path) -> None:
    """Applies a changed e-mail address. A failure must not prevent a renewal."""
    try:
        run_dehydrated(work, "--account")
    except OrderError as error:
        print(f"cannot update the account's e-mail address: {error}", file=sys.stderr)


def run_dehydrated(work: Path, *arguments: str) -> str:
    for _ in range(NONCE_ATTEMPTS - 1):
        try:
            return run_dehydrated_once(work, arguments)
        except OrderError as error:
            if error.kind != "badNonce":
                raise
    return run_dehydrated_once(work, arguments)


def run_dehydrated_once(work: Path, arguments: tuple[str, ...]) -> str:
    problem = work / "problem.json"
    problem.unlink(missing_ok=True)
    command = ["dehydrated", "--config", str(work / "config"), "--privkey", str(work / "account.pem"), *arguments]
    environment = {**os.environ, "QUORATE_ACME_WORK": str(work), "TMPDIR": str(work)}
    pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "text": True, "errors": "replace"}
    with subprocess.Popen(command, env=environment, start_new_session=True, **pipes) as process:
        try:
            output, errors = process.communicate(timeout=ORDER_SECONDS)
        except subprocess.TimeoutExpired:
            os.killpg(process.pid, signal.SIGKILL)
            raise OrderError("validation", f"the order did not finish within {ORDER_SECONDS // 60} minutes") from None
    if process.returncode == 0:
        return output
    if problem.exists():
        raise OrderError(*json.loads(problem.read_text()))
    complaints = [line for line in errors.splitlines() if line.startswith(("curl:", "ERROR:"))]
    raise OrderError("other", "; ".join(complaints[:2]) or errors[-300:])


def remove_dns_records(work: Path, dns_hook: list[str] | None) -> None:
    """dehydrated's own clean-up is not used, because it is skipped after most errors."""
    records = work / "records"
    if dns_hook is None or not records.exists():
        return
    for record in dict.fromkeys(records.read_text().splitlines()):
        try:
            subprocess.run([*dns_hook, "remove", *record.split()], check=True, timeout=REMOVAL_SECONDS)
        except (OSError, subprocess.SubprocessError):
            print(f"cannot remove the TXT record {record.split()[0]}", file=sys.stderr)


def add_dns_record(work: Path, domain: str, value: str) -> None:
    dns_hook = json.loads((work / "dns-hook.json").read_text())
    if dns_hook is None:
        return
    name = f"_acme-challenge.{domain}"
    with open(work / "records", "a") as records:
        records.write(f"{name} {value}\n")
    result = subprocess.run([*dns_hook, "add", name, value], capture_output=True, text=True, errors="replace")
    if result.returncode != 0:
        reason = result.stderr[-400:] or f"exit {result.returncode}"
        record_problem(work, "other", f"cannot create the TXT record {name}: {reason}")
        sys.exit(1)


def record_failed_validation(work: Path, challenge: str) -> None:
    """dehydrated passes the challenge as lines of a JSON path, a tab and a JSON value."""
    detail = re.search(r'^\["error","detail"\]\s+(".*")$', challenge, re.MULTILINE)
    record_problem(work, "validation", f"the authority says: {json.loads(detail[1]) if detail else challenge}")


def record_failed_request(work: Path, status: str, body: str) -> None:
    try:
        problem = json.loads(body)
        kind, detail = problem["type"].split(":")[-1], problem["detail"]
    except (ValueError, KeyError, TypeError):
        kind, detail = "other", f"HTTP {status} {body}"
    record_problem(work, kind, f"the authority says: {detail}")


def record_problem(work: Path, kind: str, message: str) -> None:
    """Keeps the first problem, because dehydrated may continue after it and cause others."""
    problem = work / "problem.json"
    if not problem.exists():
        problem.write_text(json.dumps([kind, message]))


def handle_event(work: Path, event: str, *arguments: str) -> None:
    if event == "deploy_challenge":
        add_dns_record(work, domain=arguments[0], value=arguments[2])
    elif event == "invalid_challenge":
        record_failed_validation(work, challenge=arguments[1])
    elif event == "request_failure":
        record_failed_request(work, status=arguments[0], body=arguments[1])


if __name__ == "__main__":
    handle_event(Path(os.environ["QUORATE_ACME_WORK"]), *sys.argv[1:])
