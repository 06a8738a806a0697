#!/usr/bin/python3 -IS
"""A test double for proxmox-backup-client, with the commands that Proxmox VE runs for containers.

It talks only to server.ts. A .pxar archive is a compressed tar file, and nothing is encrypted, but key files and their
fingerprints are real. Paths in comments are in proxmox-backup 3.2.4.
"""

import argparse
import base64
import calendar
import hashlib
import http.client
import json
import os
import re
import ssl
import subprocess
import sys
import time
import urllib.parse
from pathlib import Path
from typing import Any

TIME_FORMAT = "%Y-%m-%dT%H:%M:%SZ"
KEEP_OPTIONS = [f"keep-{period}" for period in ("last", "hourly", "daily", "weekly", "monthly", "yearly")]
TAR = ["tar", "--use-compress-program=zstd -1", "--numeric-owner", "--acls", "--xattrs", "--xattrs-include=user.*"]

Options = dict[str, Any]


class Failure(Exception):
    pass


def format_fingerprint(data: bytes) -> str:
    return hashlib.sha256(data).digest().hex(":")


def compute_key_fingerprint(key: bytes) -> str:
    """pbs-tools/src/crypt_config.rs, CryptConfig::new and fingerprint."""
    label = hashlib.sha256(b"Proxmox Backup Encryption Key Fingerprint").digest()
    return format_fingerprint(label + hashlib.pbkdf2_hmac("sha256", key, b"_id_key", 10))


def read_key_fingerprint(options: Options) -> str | None:
    """A key file may lack its fingerprint, but must not have a wrong one (pbs-key-config/src/lib.rs, decrypt)."""
    source = options["keyfile"] if options["keyfd"] is None else int(options["keyfd"])
    if source is None:
        return None
    with open(source) as file:
        key = json.load(file)
    for field in ("created", "modified", "data"):
        if field not in key:
            raise Failure(f"missing field `{field}`")
    if key.get("kdf") is not None:
        # pbs-client/src/tools/key_source.rs, get_encryption_key_password
        raise Failure("no password input mechanism available")
    data = base64.b64decode(key["data"], validate=True)
    if len(data) != 32:
        raise Failure(f"the key has {len(data)} bytes instead of 32")
    actual, stored = compute_key_fingerprint(data), key.get("fingerprint")
    if stored is not None and bytes.fromhex(stored.replace(":", "")).hex(":") != actual:
        raise Failure(
            f"KeyConfig contains wrong fingerprint {stored[:23]}, contained key has fingerprint {actual[:23]}"
        )
    return actual


def create_key(path: str) -> None:
    """Never replaces a file (pbs-key-config/src/lib.rs, without_password and store)."""
    data, now = os.urandom(32), time.strftime(TIME_FORMAT, time.gmtime())
    key = {"kdf": None, "created": now, "modified": now, "data": base64.b64encode(data).decode()}
    with open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "w") as file:
        json.dump({**key, "fingerprint": compute_key_fingerprint(data)}, file, separators=(",", ":"))


def describe_key(path: str) -> dict[str, str]:
    """Shows the stored fingerprint, and computes none (proxmox-backup-client/src/key.rs, show_key)."""
    key = json.loads(Path(path).read_text())
    kdf = next(iter(key.get("kdf") or ["none"])).lower()
    return {"path": f'"{path}"', "kdf": kdf, **{name: key[name] for name in ("fingerprint", "hint") if key.get(name)}}


class Repository:
    def __init__(self, options: Options) -> None:
        match = re.fullmatch(r"(.+)@([^@:]+)(?::(\d+))?:([^:]+)", options["repository"] or "")
        if match is None:
            raise Failure("this test double needs --repository ACCOUNT@SERVER[:PORT]:DATASTORE")
        account, host, port, self.datastore = match.groups()
        self.namespace: str | None = options["ns"]
        self.host, self.port = host, int(port or 8007)
        self.headers: dict[str, str] = {}
        password = os.environ.get("PBS_PASSWORD")
        if password is None:
            raise Failure("no password input mechanism available")
        if "!" in account:
            self.headers["Authorization"] = f"PBSAPIToken={account}:{password}"
        else:
            reply = self.send("POST", "access/ticket", {"username": account, "password": password})
            self.headers["Cookie"] = f"PBSAuthCookie={json.loads(reply)['data']['ticket']}"

    def connect(self) -> http.client.HTTPSConnection:
        """A self-signed certificate needs its fingerprint (pbs-client/src/http_client.rs, verify_callback)."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        connection = http.client.HTTPSConnection(self.host, self.port, timeout=120, context=context)
        try:
            connection.connect()
        except OSError as error:
            raise Failure(f"error connecting to https://{self.host}:{self.port}/ - {error.strerror}") from error
        assert isinstance(connection.sock, ssl.SSLSocket)
        if format_fingerprint(connection.sock.getpeercert(True) or b"") != os.getenv("PBS_FINGERPRINT", "").lower():
            raise Failure("certificate validation failed - Certificate fingerprint was not confirmed.")
        return connection

    def send(self, method: str, path: str, params: Options, body: bytes = b"") -> bytes:
        query = urllib.parse.urlencode({name: value for name, value in params.items() if value is not None})
        connection = self.connect()
        connection.request(method, f"/api2/json/{path}?{query}", body, self.headers)
        response = connection.getresponse()
        if response.status != 200:
            raise Failure(response.read().decode())
        return response.read()

    def transfer(self, method: str, endpoint: str, params: Options, body: bytes = b"") -> bytes:
        return self.send(method, f"admin/datastore/{self.datastore}/{endpoint}", {"ns": self.namespace, **params}, body)

    def call(self, method: str, endpoint: str, params: Options) -> Any:
        return json.loads(self.transfer(method, endpoint, params))["data"]


def parse_backup_name(name: str) -> Options:
    """Takes a group, such as ct/110, or one of its snapshots."""
    kind, guest, *rest = name.split("/")
    seconds = calendar.timegm(time.strptime(rest[0], TIME_FORMAT)) if rest else None
    return {"backup-type": kind, "backup-id": guest, "backup-time": seconds}


def stored_name(archive: str) -> str:
    if archive.endswith((".didx", ".blob")):
        return archive
    return archive + (".didx" if archive.endswith(".pxar") else ".blob")


def pack_folder(folder: str, options: Options) -> bytes:
    mounts = sorted({os.path.relpath(path, folder) for path in options["include-dev"]} - {"."})
    excludes = ["/lost+found", *options["exclude"]]
    patterns = [f"--exclude=.{pattern}" if pattern.startswith("/") else f"--exclude={pattern}" for pattern in excludes]
    command = [*TAR, "--create", "--sparse", "--one-file-system", "--warning=no-file-ignored", *patterns, "-C", folder]
    result = subprocess.run([*command, ".", *(f"./{mount}" for mount in mounts)], stdout=subprocess.PIPE)
    # 1 means that a file changed while it was read.
    if result.returncode not in (0, 1):
        raise Failure(f"cannot read {folder}")
    return result.stdout


def back_up(sources: list[str], options: Options) -> None:
    repository, fingerprint = Repository(options), read_key_fingerprint(options)
    files = {
        stored_name(archive): pack_folder(path, options) if archive.endswith(".pxar") else Path(path).read_bytes()
        for archive, path in (source.split(":", 1) for source in sources)
    }
    params = {name: options[name] for name in ("backup-type", "backup-id", "backup-time")}
    sizes = json.dumps({name: len(data) for name, data in files.items()})
    body = b"".join(files.values())
    repository.transfer("POST", "backup", {**params, "fingerprint": fingerprint, "sizes": sizes}, body)


def restore(snapshot: str, archive: str, target: str, options: Options) -> None:
    if archive == "index.json" and target == "-":
        print(json.dumps({"files": Repository(options).call("GET", "files", parse_backup_name(snapshot))}))
        return
    params = {**parse_backup_name(snapshot), "file": stored_name(archive), "fingerprint": read_key_fingerprint(options)}
    data = Repository(options).transfer("GET", "download", params)
    if target == "-":
        sys.stdout.buffer.write(data)
    elif archive.endswith(".pxar"):
        subprocess.run([*TAR, "--extract", "--preserve-permissions", "-C", target], input=data, check=True)
    else:
        with open(target, "xb") as file:
            file.write(data)


def run_command(words: list[str], options: Options) -> object:
    """Returns what is printed as JSON, or None."""
    match words:
        case ["key", "create", path] if options["kdf"] == "none":
            create_key(path)
        case ["key", "show", path]:
            return describe_key(path)
        case ["backup", *sources]:
            back_up(sources, options)
        case ["restore", snapshot, archive, target]:
            restore(snapshot, archive, target, options)
        case ["status" | "snapshots" as endpoint]:
            return Repository(options).call("GET", endpoint, {})
        case ["files", snapshot]:
            return Repository(options).call("GET", "files", parse_backup_name(snapshot))
        case ["prune", group]:
            retention = {name: options[name] for name in (*KEEP_OPTIONS, "dry-run")}
            return Repository(options).call("POST", "prune", {**parse_backup_name(group), **retention})
        case ["forget", snapshot]:
            Repository(options).call("DELETE", "snapshots", parse_backup_name(snapshot))
        case ["upload-log", snapshot, _]:
            Repository(options).call("POST", "upload-backup-log", parse_backup_name(snapshot))
        case ["snapshot", "notes", "show", snapshot]:
            return {"notes": Repository(options).call("GET", "notes", parse_backup_name(snapshot))}
        case ["snapshot", "notes", "update", snapshot, notes]:
            Repository(options).call("PUT", "notes", {**parse_backup_name(snapshot), "notes": notes})
        case _:
            raise Failure(f"{' '.join(words)} is not implemented by this test double")
    return None


def main() -> None:
    parser = argparse.ArgumentParser(allow_abbrev=False)
    parser.add_argument("words", nargs="+")
    used = ["repository", "ns", "keyfd", "keyfile", "kdf", "backup-type", "backup-id", "backup-time", *KEEP_OPTIONS]
    ignored = ["crypt-mode", "output-format", "master-pubkey-fd", "change-detection-mode", "entries-max", "rate"]
    for name in (*used, *ignored):
        parser.add_argument(f"--{name}", dest=name)
    for name in ("include-dev", "exclude"):
        parser.add_argument(f"--{name}", dest=name, action="append", default=[])
    for name in ("dry-run", "skip-lost-and-found", "allow-existing-dirs", "ignore-extract-device-errors"):
        parser.add_argument(f"--{name}", dest=name, action="store_const", const=1)
    options = vars(parser.parse_intermixed_args())
    try:
        result = run_command(options["words"], options)
    except (Failure, OSError, ValueError, subprocess.CalledProcessError) as error:
        print(f"Error: {error}", file=sys.stderr)
        sys.exit(255)
    if result is not None:
        print(json.dumps(result))


if __name__ == "__main__":
    main()
