"""The files that pvecm creates besides corosync.conf: keys, known hosts, directories and certificates (PVE::Cluster::Setup, pve-cluster 9.1.6)."""
import os
import re
import socket
import subprocess
import uuid

PVE = '/etc/pve'
SSH = '/root/.ssh'
KEYS = f'{PVE}/priv/authorized_keys'
KNOWN = f'{PVE}/priv/known_hosts'
SYSTEM_KNOWN = '/etc/ssh/ssh_known_hosts'
SSHD = '/etc/ssh/sshd_config'
NODE = socket.gethostname().split('.')[0]


def read(path):
    try:
        with open(path, encoding='utf-8', errors='replace') as file:
            return file.read()
    except FileNotFoundError:
        return ''


def put(path, text, mode=None):
    """Replaces the file atomically."""
    new = f'{path}.tmp.{os.getpid()}'
    with open(new, 'w', encoding='utf-8') as file:
        file.write(text)
    if mode is not None:
        os.chmod(new, mode)
    os.rename(new, path)


def run(*argv, **more):
    subprocess.run(argv, check=True, **more)


def is_quorate():
    """Checks quorum as Proxmox VE does, by testing whether the symlink is writable."""
    try:
        return os.lstat(f'{PVE}/local').st_mode & 0o200 != 0
    except FileNotFoundError:
        return False


def setup_sshd():
    conf = read(SSHD)
    if re.search(r'^PermitRootLogin\s+yes\s*$', conf, re.M):
        return
    new, found = re.subn(r'^#?PermitRootLogin.*$', 'PermitRootLogin yes', conf, count=1, flags=re.M)
    put(SSHD, new if found else conf.rstrip('\n') + '\nPermitRootLogin yes\n', 0o644)
    run('systemctl', 'reload-or-restart', 'ssh')


def setup_root_keys():
    os.makedirs(SSH, mode=0o700, exist_ok=True)
    if not os.path.exists(f'{SSH}/id_rsa.pub'):
        # Proxmox VE uses 4096 bits, but such a key takes seconds to generate.
        run('ssh-keygen', '-q', '-t', 'rsa', '-N', '', '-b', '2048', '-f', f'{SSH}/id_rsa')
    if not os.path.exists(f'{SSH}/config'):
        put(f'{SSH}/config', 'Ciphers aes128-ctr,aes192-ctr,aes256-ctr,aes128-gcm@openssh.com,aes256-gcm@openssh.com,chacha20-poly1305@openssh.com\n', 0o640)


def link_authorized_keys():
    """Turns root's authorized_keys into a symlink into /etc/pve. Existing keys are carried over if /etc/pve has none yet, and set aside otherwise."""
    os.makedirs(f'{PVE}/priv', exist_ok=True)
    own, aside = f'{SSH}/authorized_keys', f'{SSH}/authorized_keys.org'
    is_first = not os.path.exists(KEYS)
    if is_first:
        put(KEYS, read(own))
    if os.path.isfile(own) and not os.path.islink(own):
        os.rename(own, aside)
    if not os.path.islink(own):
        os.symlink(KEYS, own)
    if is_first and os.path.exists(aside):
        os.unlink(aside)


def merge_keys():
    """Merges the shared keys, the keys set aside and the node's own key, keeping each RSA key once."""
    aside = f'{SSH}/authorized_keys.org'
    seen, lines = set(), []
    for line in '\n'.join(text.strip('\n') for text in (read(KEYS), read(aside), read(f'{SSH}/id_rsa.pub')) if text).split('\n'):
        key = re.search(r'(^|\s)ssh-(rsa|dsa)\s+(\S+)\s+\S+$', line)
        if key and not line.startswith('#'):
            if key[3] in seen:
                continue
            seen.add(key[3])
        lines.append(line)
    put(KEYS, '\n'.join(lines) + '\n')
    if os.path.exists(aside):
        os.unlink(aside)


def host_key():
    """Proxmox VE hosts have an RSA host key, but rehearsal hosts have only an Ed25519 key."""
    text = read('/etc/ssh/ssh_host_rsa_key.pub') or read('/etc/ssh/ssh_host_ed25519_key.pub')
    return ' '.join(text.split()[:2])


def share_known_hosts(address):
    """Replaces the system's known hosts with those in /etc/pve. Of the existing entries, only RSA keys are kept."""
    old = [] if os.path.islink(SYSTEM_KNOWN) else [line for line in read(SYSTEM_KNOWN).splitlines() if ' ssh-rsa ' in line]
    known = {}
    for line in [*read(KNOWN).splitlines(), *old, f'{NODE} {host_key()}', f'{address} {host_key()}']:
        known.setdefault(line.split(' ')[0], line)
    put(KNOWN, '\n'.join(known.values()) + '\n')
    if os.path.lexists(SYSTEM_KNOWN):
        os.unlink(SYSTEM_KNOWN)
    os.symlink(KNOWN, SYSTEM_KNOWN)


def unshare_known_hosts():
    if os.path.islink(SYSTEM_KNOWN):
        put(SYSTEM_KNOWN, read(KNOWN), 0o644)


def node_folders(name):
    for folder in ('priv', f'nodes/{name}/lxc', f'nodes/{name}/qemu-server', f'nodes/{name}/openvz', f'nodes/{name}/priv'):
        os.makedirs(f'{PVE}/{folder}', exist_ok=True)


def node_files(renews):
    """Creates placeholder keys and certificates under the real file names. With `renews`, the node gets a new certificate."""
    node_folders(NODE)
    own = f'nodes/{NODE}/pve-ssl.pem'
    for name in ('authkey.pub', 'priv/authkey.key', 'pve-www.key', 'priv/pve-root-ca.key', 'pve-root-ca.pem', f'nodes/{NODE}/pve-ssl.key', own):
        if not os.path.exists(f'{PVE}/{name}') or (renews and name == own):
            put(f'{PVE}/{name}', f'a stand-in, {uuid.uuid4()}\n')


def update_files(renews):
    """Proxmox VE runs this on every start of the web interface and at the end of a join."""
    link_authorized_keys()
    print('(re)generate node files' + ('\ngenerate new node certificate' if renews else ''))
    node_files(renews)
    print('merge authorized SSH keys')
    merge_keys()
    put(f'{PVE}/nodes/{NODE}/ssh_known_hosts', f'{NODE} {host_key()}')
