#!/usr/bin/python3
"""A test double for pmxcfs, based on its source (pve-cluster 9.1.6). Provides /etc/pve on rehearsal nodes, which cannot install Proxmox VE.

A node without a corosync.conf in its database runs in local mode. Otherwise it shares its tree with the other nodes through the running corosync.
Arguments: the database, the host's local corosync.conf, and the mount point.
"""
import errno
import os
import re
import socket
import subprocess
import sys
import threading
import time
from base64 import b64encode

from fusepy import FUSE, FuseOSError, Operations

import corosync_conf
from members import Members
from tree import Tree, is_lock

CONF = 'corosync.conf'
WWW_DATA = 33
PLAYED = ('.version', '.members', '.vmlist')


def read(path):
    try:
        with open(path, 'rb') as file:
            return file.read()
    except FileNotFoundError:
        return None


class Node(Operations):
    def __init__(self, database, host_conf):
        self.name = socket.gethostname().split('.')[0]
        self.host_conf = host_conf
        self.started = int(time.time())
        self.links = {'local': f'nodes/{self.name}'}
        self.links.update({kind: f'nodes/{self.name}/{kind}' for kind in ('qemu-server', 'openvz', 'lxc')})
        is_new = not os.path.exists(database)
        self.tree = Tree(database)
        conf = read(host_conf)
        if is_new and conf is not None:
            self.tree.apply({'what': 'create', 'path': CONF, 'now': self.started})
            self.tree.apply({'what': 'write', 'path': CONF, 'data': b64encode(conf).decode(), 'offset': 0, 'now': self.started})
        self.members = None
        if self.tree.get(CONF):
            self.members = Members(self.tree, self.name, self.address(), self.changed)
            self.follow(True)

    def address(self):
        found = {info[4][0] for info in socket.getaddrinfo(self.name, None)}
        return next((ip for ip in sorted(found) if not ip.startswith('127.') and ip != '::1'), '')

    def changed(self, path, by_us):
        if path in (None, CONF):
            self.follow(by_us)

    def follow(self, tells):
        """Copies the shared corosync.conf to the local one, unless the local one is newer. With `tells`, this node also reloads corosync."""
        new, old = self.tree.get(CONF).data, read(self.host_conf)
        version = corosync_conf.version(new.decode(errors='replace'))
        if new == old or not version:
            return
        if old is not None and version < corosync_conf.version(old.decode(errors='replace')):
            print('local corosync.conf is newer', flush=True)
            return
        os.makedirs(os.path.dirname(self.host_conf), exist_ok=True)
        with open(self.host_conf + '.new', 'wb') as file:
            file.write(new)
        os.chmod(self.host_conf + '.new', 0o644)
        os.rename(self.host_conf + '.new', self.host_conf)
        if tells and old:
            threading.Thread(target=self.tell, daemon=True).start()

    @staticmethod
    def tell():
        time.sleep(1)
        subprocess.run(['corosync-cfgtool', '-R'], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def is_quorate(self):
        return self.members is None or self.members.is_quorate()

    def change(self, what, path, **more):
        change = {'what': what, 'path': path.strip('/'), **more}
        if change['path'] in self.links or change['path'] in PLAYED:
            raise FuseOSError(errno.EACCES)
        error = self.tree.apply(change) if self.members is None else self.members.change(change)
        if error:
            raise FuseOSError(error)

    def played(self, name):
        """Returns the content of a pmxcfs status file (status.c)."""
        if name == '.version':
            return f'{{\n"starttime": {self.started},\n"clinfo": 1,\n"vmlist": {self.tree.version}\n}}\n'
        if name == '.vmlist':
            guests = [f'"{vmid}": {{ "node": "{node}", "type": "{kind}", "version": {version} }}' for vmid, (node, kind, version) in self.tree.guests().items()]
            ids = ',\n"ids": {\n' + ',\n'.join(guests) + '}\n' if guests else '\n'
            return f'{{\n"version": {self.tree.version}{ids}\n}}\n'
        head = f'{{\n"nodename": "{self.name}",\n"version": {self.tree.version}'
        conf = read(self.host_conf)
        if self.members is None or conf is None or not self.members.group.was_in:
            return head + '\n}\n'
        parsed = corosync_conf.parse(conf.decode(errors='replace'))
        nodes = []
        for node, values in parsed['nodelist']['node'].items():
            ip = self.members.addresses.get(node)
            online = int(int(values['nodeid']) in self.members.online())
            nodes.append(f'  "{node}": {{ "id": {values["nodeid"]}, "online": {online}' + (f', "ip": "{ip}"' if ip else '') + '}')
        totem = parsed['totem']
        cluster = f'"name": "{totem["cluster_name"]}", "version": {totem["config_version"]}, "nodes": {len(nodes)}, "quorate": {int(self.is_quorate())}'
        return head + f',\n"cluster": {{ {cluster} }},\n"nodelist": {{\n' + ',\n'.join(nodes) + '\n  }\n}\n'

    def getattr(self, path, fh=None):
        name = path.strip('/')
        writable = self.is_quorate()
        own = {'st_uid': 0, 'st_gid': WWW_DATA, 'st_nlink': 1}
        if name in self.links:
            return {**own, 'st_mode': 0o120755 if writable else 0o120555, 'st_size': len(self.links[name])}
        if name in PLAYED:
            return {**own, 'st_mode': 0o100440, 'st_size': 0}
        entry = self.tree.get(name)
        if entry is None:
            raise FuseOSError(errno.ENOENT)
        is_private = re.match(r'priv(/|$)|nodes/[^/]+/priv(/|$)', name) is not None
        if entry.data is None:
            mode = 0o040000 | (0o777 if writable else 0o555) & (0o700 if is_private else 0o755)
        else:
            mode = 0o100000 | (0o666 if writable else 0o444) & (0o700 if is_private else 0o750)
        times = {time_: entry.mtime for time_ in ('st_mtime', 'st_ctime', 'st_atime')}
        return {**own, **times, 'st_mode': mode, 'st_size': len(entry.data or b'')}

    def readlink(self, path):
        return self.links[path.strip('/')]

    def readdir(self, path, fh):
        top = [*self.links, *PLAYED] if path == '/' else []
        return ['.', '..', *top, *self.tree.children(path.strip('/'))]

    def chmod(self, path, mode):
        is_private = re.match(r'/priv(/|$)|/nodes/[^/]+/priv(/|$)', path) is not None
        if mode & 0o7777 != (0o600 if is_private else 0o640):
            raise FuseOSError(errno.EPERM)

    def chown(self, path, uid, gid):
        if uid not in (-1, 0, 0xFFFFFFFF) or gid not in (-1, WWW_DATA, 0xFFFFFFFF):
            raise FuseOSError(errno.EPERM)

    def symlink(self, target, source):
        raise FuseOSError(errno.EPERM)

    def link(self, target, source):
        raise FuseOSError(errno.EPERM)

    def utimens(self, path, times=None):
        mtime = int(time.time() if times is None else times[1])
        name = path.strip('/')
        if mtime == 0 and is_lock(name) and self.tree.lock_expired(name, int(time.time())):
            self.change('delete', path)
        else:
            self.change('mtime', path, mtime=mtime)

    def mkdir(self, path, mode):
        self.change('mkdir', path, now=int(time.time()))

    def rmdir(self, path):
        self.change('delete', path)

    def unlink(self, path):
        self.change('delete', path)

    def rename(self, old, new):
        self.change('rename', old, to=new.strip('/'), now=int(time.time()))

    def create(self, path, mode, fi=None):
        self.change('create', path, now=int(time.time()))
        return 0

    def open(self, path, flags):
        return 0

    def read(self, path, length, offset, fh):
        name = path.strip('/')
        if name in PLAYED:
            return self.played(name).encode()[offset : offset + length]
        entry = self.tree.get(name)
        if entry is None:
            raise FuseOSError(errno.ENOENT)
        return entry.data[offset : offset + length]

    def write(self, path, data, offset, fh):
        self.change('write', path, data=b64encode(data).decode(), offset=offset, now=int(time.time()))
        return len(data)

    def truncate(self, path, length, fh=None):
        self.change('write', path, data='', offset=length, now=int(time.time()), cut=True)

    def statfs(self, path):
        used = sum(len(entry.data or b'') for entry in list(self.tree.entries.values())) // 4096
        return {'f_bsize': 4096, 'f_frsize': 4096, 'f_blocks': 32768, 'f_bfree': 32768 - used, 'f_bavail': 32768 - used, 'f_namemax': 256}


if __name__ == '__main__':
    _, own_database, own_conf, mount = sys.argv
    FUSE(Node(own_database, own_conf), mount, foreground=True, allow_other=True, default_permissions=True, direct_io=True, nonempty=True)
