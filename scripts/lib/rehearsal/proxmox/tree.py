"""The contents of /etc/pve, following pmxcfs (memdb.c, pve-cluster 9.1.6): one tree, and changes that every member applies identically."""
import errno
import hashlib
import json
import os
import re
import sqlite3
import threading
import zlib
from base64 import b64decode, b64encode

LARGEST = 1024 * 1024
LOCK_SECONDS = 120
GUEST = re.compile(r'nodes/([A-Za-z0-9][A-Za-z0-9-]*)/(qemu-server|openvz|lxc)/([1-9]\d*)\.conf')
KINDS = {'qemu-server': 'qemu', 'openvz': 'openvz', 'lxc': 'lxc'}


class Entry:
    def __init__(self, data, mtime, version):
        # `data` is None for a directory.
        self.data, self.mtime, self.version = data, mtime, version


def is_lock(path):
    return path.startswith('priv/lock/') and path.count('/') == 2


class Tree:
    """Paths have no leading slash, and '' is the root. Changes are written to `database` immediately."""

    def __init__(self, database):
        self.guard = threading.RLock()
        self.entries = {'': Entry(None, 0, 0)}
        self.version = 0
        self.locks = {}
        self.database = sqlite3.connect(database, check_same_thread=False, isolation_level=None)
        self.database.execute('PRAGMA synchronous = OFF')
        self.database.execute('CREATE TABLE IF NOT EXISTS tree (path TEXT PRIMARY KEY, data BLOB, mtime INTEGER, version INTEGER)')
        for path, data, mtime, version in self.database.execute('SELECT * FROM tree'):
            self.entries[path] = Entry(data, mtime, version)
            self.version = max(self.version, version)

    def get(self, path):
        with self.guard:
            return self.entries.get(path)

    def children(self, path):
        with self.guard:
            start = path + '/' if path else ''
            return [name[len(start):] for name in self.entries if name and name.startswith(start) and '/' not in name[len(start):]]

    def guests(self):
        """Maps each VMID to its node, guest type and version."""
        with self.guard:
            found = [(GUEST.fullmatch(path), entry) for path, entry in self.entries.items()]
            return {match[3]: (match[1], KINDS[match[2]], entry.version) for match, entry in found if match}

    def apply(self, change):
        """Applies a change: `what` (write, create, mkdir, delete, rename, mtime), a path and further arguments. Returns 0 or an errno."""
        with self.guard:
            return getattr(self, 'do_' + change['what'])(**{name: value for name, value in change.items() if name != 'what'})

    def keep(self, path, data, mtime):
        self.version += 1
        self.entries[path] = Entry(data, mtime, self.version)
        self.database.execute('REPLACE INTO tree VALUES (?, ?, ?, ?)', (path, data, mtime, self.version))

    def drop(self, path):
        self.version += 1
        del self.entries[path]
        self.locks.pop(path, None)
        self.database.execute('DELETE FROM tree WHERE path = ?', (path,))

    def refusal(self, path):
        """Returns the errno that prevents creating this path, if any."""
        parent = self.entries.get(os.path.dirname(path))
        if parent is None:
            return errno.ENOENT
        return errno.ENOTDIR if parent.data is not None else 0

    def is_second(self, path):
        """Whether this VMID is already in use on another node or by another guest type."""
        match = GUEST.fullmatch(path)
        known = self.guests().get(match[3]) if match else None
        return known is not None and known[:2] != (match[1], KINDS[match[2]])

    def do_create(self, path, now):
        if self.is_second(path) or path in self.entries:
            return errno.EEXIST
        why = self.refusal(path)
        if not why:
            self.keep(path, b'', now)
        return why

    def do_write(self, path, data, offset, now, cut=False):
        data = b64decode(data)
        end = offset + len(data)
        if end > LARGEST:
            return errno.EFBIG
        entry = self.entries.get(path)
        if entry is None:
            return errno.ENOENT
        if entry.data is None:
            return errno.EISDIR
        old = entry.data[:end] if cut else entry.data
        self.keep(path, old[:offset].ljust(offset, b'\0') + data + old[end:], now)
        return 0

    def do_mkdir(self, path, now):
        if path in self.entries:
            return errno.EEXIST
        why = self.refusal(path)
        if not why:
            self.keep(path, None, now)
            if is_lock(path):
                self.locks[path] = now
        return why

    def do_delete(self, path):
        if path not in self.entries:
            return errno.ENOENT
        if self.children(path):
            return errno.ENOTEMPTY
        self.drop(path)
        return 0

    def do_rename(self, path, to, now):
        entry = self.entries.get(path)
        if entry is None:
            return errno.ENOENT
        own, new = GUEST.fullmatch(path), GUEST.fullmatch(to)
        if self.is_second(to) and not (own and own[3] == new[3]):
            return errno.EEXIST
        if is_lock(path):
            return errno.EACCES
        if self.children(path) or self.children(to):
            return errno.ENOTEMPTY
        why = self.refusal(to)
        if why or path == to:
            return why
        self.drop(path)
        self.keep(to, entry.data, now)
        return 0

    def do_mtime(self, path, mtime):
        entry = self.entries.get(path)
        if entry is None:
            return errno.ENOENT
        # Setting a lock's mtime back is only an unlock request.
        if is_lock(path) and mtime < entry.mtime:
            return errno.EACCES
        self.keep(path, entry.data, mtime)
        return 0

    def lock_expired(self, path, now):
        """Whether a lock has expired. Its age counts from when it was first seen."""
        with self.guard:
            return now - self.locks.setdefault(path, now) > LOCK_SECONDS

    def state(self):
        """Returns the version and digest. Members with equal values have identical trees."""
        with self.guard:
            return self.version, hashlib.sha256(self.packed()).hexdigest()

    def packed(self):
        with self.guard:
            rows = [
                (path, None if one.data is None else b64encode(one.data).decode(), one.mtime, one.version)
                for path, one in sorted(self.entries.items())
                if path
            ]
            return zlib.compress(json.dumps(rows).encode(), 1)

    def unpack(self, packed):
        """Replaces the whole tree with another member's tree."""
        rows = [(path, None if data is None else b64decode(data), *rest) for path, data, *rest in json.loads(zlib.decompress(packed))]
        with self.guard:
            self.entries = {'': Entry(None, 0, 0), **{path: Entry(*rest) for path, *rest in rows}}
            self.version = max([version for *_, version in rows], default=0)
            self.database.execute('BEGIN')
            self.database.execute('DELETE FROM tree')
            self.database.executemany('INSERT INTO tree VALUES (?, ?, ?, ?)', rows)
            self.database.execute('COMMIT')
