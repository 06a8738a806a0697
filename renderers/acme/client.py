# Written by quorate: edit the lab, not this file.
"""Orders, renews and installs this host's certificates.

  client.py status NAME   says what is wrong with the certificate, if anything
  client.py order NAME    orders the certificate unless the host has it, and installs it
  client.py retry NAME    does the same without waiting after failed validations
  client.py renew NAME    orders a new certificate and key now, which counts against the authority's limits
  client.py renew-due     renews the certificates that are due; the timer runs this
"""
import fcntl
import os
import subprocess
import sys
import time

# Set before the other files are imported, so that Python leaves no cache in /etc.
sys.dont_write_bytecode = True

from order import OrderError, order_certificate
from store import CONFIG, DAY, HOUR, STATE, Certificate, Issued, read_failures, write_atomically, write_failures

# The exit codes of a task, which a deployment evaluates.
DONE, FAILED, FAILS_EVERYWHERE, POSTPONED = 0, 1, 3, 75


def show_status(certificate: Certificate) -> int:
    issued, error = certificate.issued(), certificate.read("error").strip()
    subject = f'the certificate "{certificate.name}"'
    if issued is None:
        print(f"{subject} is missing or has expired: {error or 'it has not been ordered yet'}")
        return FAILED
    if not certificate.is_installed(issued):
        print(f"{subject} is issued, but not in use: {error or 'it has not been installed yet'}")
        return FAILED
    if error == "":
        return DONE
    print(f"{subject} is valid until {format_time(issued.end)}, but the last order failed: {error}")
    # If no renewal is due, the error is outdated, and "order" removes it.
    return DONE if certificate.is_due(issued) else FAILED


def order_if_missing(certificate: Certificate) -> int:
    issued = certificate.issued()
    if issued is not None:
        return install(certificate, issued)
    recent = [failed for failed in certificate.failed_validations() if failed > time.time() - HOUR]
    allowed = certificate.config["failuresPerHour"]
    if len(recent) < allowed:
        return order_and_install(certificate)
    print(
        f"not ordered again before {format_time(recent[-allowed] + HOUR)}, because the authority limits failed validations"
        f" (to override: python3 {CONFIG}/client.py retry {certificate.name}); {certificate.read('error').strip()}"
    )
    return POSTPONED


def retry(certificate: Certificate) -> int:
    issued = certificate.issued()
    return order_and_install(certificate) if issued is None else install(certificate, issued)


def renew_if_due(certificate: Certificate) -> int:
    issued = certificate.issued()
    if (issued is None or certificate.is_due(issued)) and may_order_unattended(certificate, issued):
        return order_and_install(certificate)
    return DONE if issued is None else install(certificate, issued)


def may_order_unattended(certificate: Certificate, issued: Issued | None) -> bool:
    # A deployment makes the first order itself, once all hosts answer the challenge.
    if issued is None and time.time() - certificate.config_file.stat().st_ctime < HOUR:
        return False
    # With a wrong clock, a new certificate can look due or expired at once.
    if certificate.seconds_since_issuance() < (DAY if issued is None else min(DAY, (issued.end - issued.start) / 3)):
        return False
    failures = certificate.failed_validations()
    return not failures or time.time() - failures[-1] > min(DAY, HOUR * 2 ** (len(failures) - 1))


def order_and_install(certificate: Certificate) -> int:
    earlier = read_failures()
    # Counted in advance, in case the host is reset during the order.
    write_failures([*earlier, certificate.new_failure()])
    try:
        pem = order_certificate(certificate.config)
    except OrderError as error:
        if error.kind != "validation":
            write_failures(earlier)
        report_error(certificate, str(error))
        return FAILS_EVERYWHERE if error.kind in ("validation", "rateLimited") else FAILED
    write_atomically(certificate.issued_file, pem)
    write_failures([failure for failure in earlier if not certificate.shares_name(failure)])
    issued = certificate.issued()
    if issued is None:
        report_error(certificate, "the new certificate has already expired; check this host's clock")
        return FAILED
    print(f"issued for {', '.join(certificate.config['names'])}, valid until {format_time(issued.end)}")
    return install(certificate, issued)


def install(certificate: Certificate, issued: Issued) -> int:
    """Does nothing if the services already use this certificate."""
    was_installed = certificate.is_installed(issued)
    if not was_installed:
        write_service_files(certificate, issued)
        errors = [error for command in certificate.config["install"] if (error := run_install_command(command))]
        if errors:
            report_error(certificate, "; ".join(errors))
            return FAILED
        write_atomically(certificate.folder / "installed", certificate.install_marker(issued))
    # The error of a failed renewal stays until a renewal succeeds.
    if not was_installed or not certificate.is_due(issued):
        (certificate.folder / "error").unlink(missing_ok=True)
    return DONE


def write_service_files(certificate: Certificate, issued: Issued) -> None:
    key_start = issued.pem.rindex("-----BEGIN ")
    write_atomically(certificate.folder / "privkey.pem", issued.pem[key_start:])
    write_atomically(certificate.folder / "fullchain.pem", issued.pem[:key_start])
    write_atomically(certificate.folder / "server.pem", issued.pem)


def run_install_command(command: list[str]) -> str | None:
    """Returns why the command failed, or None."""
    try:
        result = subprocess.run(command, capture_output=True, text=True, errors="replace", timeout=300)
    except (OSError, subprocess.TimeoutExpired) as error:
        return str(error)
    return None if result.returncode == 0 else f"{' '.join(command)} failed: {result.stderr[-400:]}"


def report_error(certificate: Certificate, message: str) -> None:
    printable = "".join(character if character.isprintable() else " " for character in message)
    line = " ".join(printable.split())[:800]
    write_atomically(certificate.folder / "error", f"{line}\n")
    print(line)


def format_time(seconds: float) -> str:
    return time.strftime("%Y-%m-%d %H:%M UTC", time.gmtime(seconds))


def main(verb: str = "", name: str = "", *_others: str) -> int:
    names = sorted(file.stem for file in (CONFIG / "certificates").glob("*.json"))
    verbs = {"status": show_status, "order": order_if_missing, "retry": retry, "renew": order_and_install}
    if verb != "renew-due" and (verb not in verbs or name not in names):
        print(f"{__doc__}\nNAME is one of: {', '.join(names)}", file=sys.stderr)
        return 2
    if verb == "status":
        return show_status(Certificate(name))
    os.umask(0o077)
    STATE.mkdir(parents=True, exist_ok=True)
    with open(STATE / "_lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if verb == "renew-due":
            return max([DONE, *(renew_if_due(Certificate(each)) for each in names)])
        return verbs[verb](Certificate(name))


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
