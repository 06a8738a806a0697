#!/usr/bin/python3
"""A test double for pvecm on rehearsal nodes. It runs the same checks in the same order as the Proxmox source (pve-cluster 9.1.6).

It joins over SSH only (--use_ssh). Quorum devices are not simulated.
"""
import argparse
import contextlib
import fcntl
import glob
import os
import shutil
import socket
import subprocess
import sys
import time

sys.path.insert(0, '/usr/local/lib/quorate-twin')
sys.dont_write_bytecode = True

import cluster_setup as setup
import corosync_conf

CONF = f'{setup.PVE}/corosync.conf'
HOST_CONF = '/etc/corosync/corosync.conf'
AUTHKEY = '/etc/corosync/authkey'
STORE = '/var/lib/pve-cluster'
NODE = setup.NODE


class Refused(Exception):
    pass


def refuse_if(is_wrong, why):
    if is_wrong:
        raise Refused(why)


def own_address():
    found = sorted({info[4][0] for info in socket.getaddrinfo(NODE, None)})
    addresses = [ip for ip in found if not ip.startswith('127.') and ip != '::1']
    refuse_if(not addresses, f"hostname lookup '{NODE}' failed - got local IP address")
    return addresses[0]


def links_of(words):
    """Parses the --linkN ADDRESS[,priority=P] options into a map from link number to address and priority."""
    links = {}
    for link in corosync_conf.LINKS:
        text = getattr(words, f'link{link}', None)
        if text is not None:
            parts = dict(part.split('=', 1) if '=' in part else ('address', part) for part in text.split(','))
            refuse_if('address' not in parts, f'link{link}: invalid format - address: property is missing and it is not optional')
            links[link] = parts
    return links


def write_conf(conf):
    conf['totem']['config_version'] = int(conf['totem']['config_version']) + 1
    setup.put(f'{CONF}.new', corosync_conf.write(conf))
    os.rename(f'{CONF}.new', CONF)


@contextlib.contextmanager
def changing():
    """Takes a lock on this node, and also a cluster-wide lock if there are several nodes."""
    with open('/var/lock/pvecm.lock', 'a', encoding='utf-8') as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        conf = corosync_conf.parse(setup.read(CONF))
        lock = f'{setup.PVE}/priv/lock/file-corosync_conf'
        is_shared = len(conf['nodelist']['node']) > 1
        if is_shared:
            take(lock)
        try:
            yield conf if not is_shared else corosync_conf.parse(setup.read(CONF))
        finally:
            if is_shared:
                os.rmdir(lock)


def take(lock):
    os.makedirs(os.path.dirname(lock), exist_ok=True)
    for _ in range(10):
        try:
            return os.mkdir(lock)
        except FileExistsError:
            with contextlib.suppress(OSError):
                os.utime(lock, (0, 0))
            time.sleep(1)
    raise Refused("cfs-lock 'file-corosync_conf' error: got lock request timeout")


def worker(job, *words):
    """Runs a foreground task. A failure is only printed, and pvecm exits with 0 (PVE::RESTEnvironment, fork_worker)."""
    try:
        job(*words)
    except (Refused, OSError, subprocess.CalledProcessError) as error:
        sys.stdout.flush()
        print(str(error).replace('\n', ' '), file=sys.stderr)


def create(words):
    refuse_if(os.path.exists(CONF), f"cluster config '{CONF}' already exists")
    worker(form, words)


def form(words):
    setup.setup_sshd()
    setup.setup_root_keys()
    setup.link_authorized_keys()
    if not os.path.exists(AUTHKEY):
        setup.run('corosync-keygen', '-l', '-k', AUTHKEY, stdout=subprocess.DEVNULL)
    address = own_address()
    links = links_of(words) or {0: {'address': address}}
    interfaces = {str(link): {'linknumber': link} for link in links}
    for link, parts in links.items():
        if int(parts.get('priority', 0)):
            interfaces[str(link)]['knet_link_priority'] = parts['priority']
    own = {'name': NODE, 'nodeid': words.nodeid or 1, 'quorum_votes': words.votes or 1}
    own.update({f'ring{link}_addr': parts['address'] for link, parts in links.items()})
    totem = {'version': 2, 'secauth': 'on', 'cluster_name': words.name, 'config_version': 0, 'ip_version': 'ipv4-6', 'link_mode': 'passive'}
    totem.update({'interface': interfaces, 'token_coefficient': words.token_coefficient})
    print(f'Writing corosync config to {CONF}')
    write_conf({
        'totem': totem,
        'nodelist': {'node': {NODE: own}},
        'quorum': {'provider': 'corosync_votequorum'},
        'logging': {'to_syslog': 'yes', 'debug': 'off'},
    })
    setup.merge_keys()
    setup.node_files(False)
    setup.share_known_hosts(address)
    print('Restart corosync and cluster filesystem', flush=True)
    setup.run('systemctl', 'restart', 'corosync', 'pve-cluster')


def local_addresses():
    lines = subprocess.run(['ip', '-o', 'addr'], capture_output=True, text=True, check=True).stdout.splitlines()
    return {line.split()[3].split('/')[0] for line in lines}


def need_joinable(address, links, is_forced):
    """Reports all reasons that prevent a join at once."""
    here = local_addresses()
    guests = [found for kind in ('qemu-server', 'lxc') for found in glob.glob(f'{setup.PVE}/nodes/*/{kind}/*.conf')]
    is_running = subprocess.run(['corosync-quorumtool', '-l'], capture_output=True, check=False).returncode == 0
    checks = [
        (os.path.exists(AUTHKEY), f"authentication key '{AUTHKEY}' already exists"),
        (os.path.exists(CONF), f"cluster config '{CONF}' already exists"),
        (guests, 'this host already contains virtual guests'),
        (is_running, 'corosync is already running, is this node already in a cluster?!'),
        (address not in here, f"local node address: cannot use IP '{address}', not found on local node!\n"),
        *(
            (parts['address'] not in here, f"link{link}: cannot use IP '{parts['address']}', not found on local node!\n")
            for link, parts in links.items()
        ),
    ]
    faults = [f'* {why}\n' for is_wrong, why in checks if is_wrong]
    if faults:
        print('detected the following error(s):\n' + ''.join(faults))
        refuse_if(not is_forced, 'Check if node may join a cluster failed!')
        print('\nWARNING : detected error but forced to continue!\n')


def add(words):
    refuse_if((os.getcwd() + '/').startswith(setup.PVE + '/'), f"Navigate out of {setup.PVE} before running 'pvecm add', for example by running 'cd'.")
    refuse_if(not words.use_ssh, 'this stand-in knows no password: use --use_ssh')
    worker(join, words)


def join(words):
    address, links, peer = own_address(), links_of(words), words.name
    need_joinable(address, links, words.force)
    setup.setup_sshd()
    setup.setup_root_keys()
    setup.link_authorized_keys()
    setup.unshare_known_hosts()
    copied = subprocess.run(['ssh-copy-id', '-i', f'{setup.SSH}/id_rsa', f'root@{peer}'], capture_output=True, stdin=subprocess.DEVNULL, check=False)
    refuse_if(copied.returncode, f'unable to copy ssh ID: exit code {copied.returncode}')
    ssh = ['ssh', peer, '-o', 'BatchMode=yes']
    version = subprocess.run([*ssh, 'pvecm', 'apiver'], capture_output=True, text=True, check=False).stdout.strip()
    asks = [*ssh, 'pvecm', 'addnode', NODE, '--force', '1']
    asks += ['--nodeid', str(words.nodeid)] if words.nodeid else []
    asks += ['--votes', str(words.votes)] if words.votes is not None else []
    for link, parts in links.items():
        asks += [f'--link{link}', ','.join([parts['address'], *(f'{key}={value}' for key, value in parts.items() if key != 'address')])]
    if not links:
        asks += ['--new_node_ip' if int(version or 0) >= 1 else '--link0', address]
        print(f"No cluster network links passed explicitly, fallback to local node IP '{address}'")
    sys.stdout.flush()
    refuse_if(subprocess.run(asks, check=False).returncode, f'unable to add node: command failed ({" ".join(asks)})')
    print('copy corosync auth key')
    # Proxmox VE copies both files with rsync.
    taken = [subprocess.run([*ssh, 'cat', path], capture_output=True, check=False) for path in (AUTHKEY, CONF)]
    refuse_if(any(one.returncode for one in taken), f"can't rsync data from host '{peer}'")
    finish(*(one.stdout for one in taken))


def finish(authkey, conf):
    os.makedirs(os.path.dirname(AUTHKEY), exist_ok=True)
    for path, data, mode in ((AUTHKEY, authkey, 0o400), (HOST_CONF, conf, 0o644)):
        with open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, mode), 'wb') as file:
            file.write(data)
    print('stopping pve-cluster service', flush=True)
    setup.run('systemctl', 'stop', 'pve-cluster')
    os.makedirs(f'{STORE}/backup', mode=0o700, exist_ok=True)
    backup = f'{STORE}/backup/config-{int(time.time())}.db'
    print(f"backup old database to '{backup}'", flush=True)
    shutil.copy(f'{STORE}/config.db', backup)
    os.unlink(f'{STORE}/config.db')
    setup.run('systemctl', 'start', 'corosync', 'pve-cluster')
    if not setup.is_quorate():
        print('waiting for quorum...', end='', flush=True)
        # There is no timeout.
        while not setup.is_quorate():
            time.sleep(1)
        print('OK')
    setup.setup_root_keys()
    setup.update_files(True)
    print('generated new node certificate, restart pveproxy and pvedaemon services')
    print(f"successfully added node '{NODE}' to cluster.")


def need_quorum():
    refuse_if(not setup.is_quorate(), 'cluster not ready - no quorum?')


def addnode(words):
    need_quorum()
    with changing() as conf:
        nodes, name = conf['nodelist']['node'], words.name
        faults = corosync_conf.faults(conf)
        refuse_if(faults, 'invalid corosync.conf\n' + '\n'.join(faults))
        links = {link: parts['address'] for link, parts in links_of(words).items()}
        for other, node in nodes.items():
            for link, used in corosync_conf.links_of(node).items():
                refuse_if(other != name and used in links.values(), f"corosync: address '{used}' already used on link ring{link}_addr by node '{other}'")
        links = matched(links, corosync_conf.links_of(next(iter(nodes.values()))), words.new_node_ip)
        known = nodes.get(name)
        nodeid, votes = words.nodeid, words.votes
        if known:
            was = int(known['nodeid']), int(known.get('quorum_votes', 0))
            nodeid, votes = nodeid or was[0], was[1] if votes is None else votes
            refuse_if(was != (nodeid, votes) or not words.force, f"can't add existing node '{name}'")
            print(f"forcing overwrite of configured node '{name}'")
        taken = {int(node['nodeid']) for node in nodes.values()}
        nodeid = nodeid or next(number for number in range(1, len(taken) + 2) if number not in taken)
        votes = 1 if votes is None else votes
        setup.node_folders(name)
        setup.merge_keys()
        nodes[name] = {'nodeid': nodeid, 'name': name, **({'quorum_votes': votes} if votes else {})}
        nodes[name].update({f'ring{link}_addr': address for link, address in links.items()})
        write_conf(conf)


def matched(links, there, fallback):
    """Returns the new node's address for each cluster link. A single address maps to the only link, because a node sends no version over SSH."""
    if len(links) == 1 and fallback is None:
        refuse_if(len(there) != 1, f'cluster has {len(there)} links, but only 1 given')
        return dict(zip(there, links.values()))
    for link in corosync_conf.LINKS if links else ():
        refuse_if(link in there and link not in links, f"corosync: link {link} exists in cluster config but wasn't specified for new node")
        refuse_if(link in links and link not in there, f"corosync: link {link} specified for new node doesn't exist in cluster config")
    if links:
        return links
    refuse_if(fallback is None, 'no links and no fallback ip (new_node_ip) given, cannot join cluster')
    refuse_if(len(there) != 1, 'no links given but multiple links found on other nodes, fallback only supported on single-link clusters')
    return {link: fallback for link in there}


def delnode(words):
    refuse_if(words.name == NODE, 'Cannot delete myself from cluster!')
    need_quorum()
    with changing() as conf:
        nodes = conf['nodelist']['node']
        found = [name for name, node in nodes.items() if words.name in (name, node.get('ring0_addr'), node.get('ring1_addr'))]
        refuse_if(not found, f'Node/IP: {words.name} is not a known host of the cluster.')
        # Failure is ignored, because a node that is down need not be stopped.
        subprocess.run(['corosync-cfgtool', '-k', str(nodes[found[0]]['nodeid'])], check=False)
        del nodes[found[0]]
        write_conf(conf)


def need_conf():
    refuse_if(not os.path.exists(CONF), f"Error: Corosync config '{CONF}' does not exist - is this node part of a cluster?")


def expected(words):
    need_conf()
    os.execvp('corosync-quorumtool', ['corosync-quorumtool', '-e', str(words.votes)])


def status(_words):
    need_conf()
    totem = corosync_conf.parse(setup.read(CONF))['totem']
    rows = [('Name', 'cluster_name', ''), ('Config Version', 'config_version', -1), ('Transport', 'transport', 'knet'), ('Secure auth', 'secauth', 'off')]
    print('Cluster information\n-------------------\n' + ''.join(f'{label + ":":<17} {totem.get(key, default)}\n' for label, key, default in rows), flush=True)
    os.execvp('corosync-quorumtool', ['corosync-quorumtool', '-siH'])


def nodes_(_words):
    need_conf()
    os.execvp('corosync-quorumtool', ['corosync-quorumtool', '-l'])


def updatecerts(words):
    setup.setup_root_keys()
    until = time.monotonic() + 80
    while not setup.is_quorate():
        if time.monotonic() > until:
            raise Refused('got timeout when trying to ensure cluster certificates and base file hierarchy is set up - no quorum (yet) or hung pmxcfs?')
        time.sleep(0.1)
    setup.update_files(words.force)


def parser():
    top = argparse.ArgumentParser(prog='pvecm', allow_abbrev=False)
    verbs = top.add_subparsers(dest='verb', required=True)

    def verb(name, does, subject=None):
        one = verbs.add_parser(name, allow_abbrev=False)
        one.set_defaults(does=does)
        if subject:
            one.add_argument('name', metavar=subject)
        return one

    verb('apiver', lambda _words: print(1))
    for name, does, subject in (('create', create, 'clustername'), ('add', add, 'hostname'), ('addnode', addnode, 'node')):
        one = verb(name, does, subject)
        one.add_argument('--nodeid', type=number(1))
        one.add_argument('--votes', type=number(1 if name == 'create' else 0))
        for link in corosync_conf.LINKS:
            one.add_argument(f'--link{link}')
        if name == 'create':
            one.add_argument('--token-coefficient', type=number(0), default=125)
            continue
        one.add_argument('--force', nargs='?', type=int, const=1, default=0)
        if name == 'add':
            one.add_argument('--use_ssh', nargs='?', type=int, const=1, default=0)
            one.add_argument('--fingerprint')
        else:
            one.add_argument('--new_node_ip')
            one.add_argument('--apiversion', type=int)
    verb('delnode', delnode, 'node')
    verb('expected', expected).add_argument('votes', type=number(1))
    verb('status', status)
    verb('nodes', nodes_)
    certificates = verb('updatecerts', updatecerts)
    certificates.add_argument('--force', nargs='?', type=int, const=1, default=0)
    certificates.add_argument('--silent', nargs='?', type=int, const=1, default=0)
    certificates.add_argument('--unmerge-known-hosts', nargs='?', type=int, const=1, default=0)
    return top


def number(least):
    def read(text):
        value = int(text)
        if value < least:
            raise argparse.ArgumentTypeError(f'value must have a minimum value of {least}')
        return value

    return read


if __name__ == '__main__':
    os.environ['HOME'] = '/root'
    given = parser().parse_args()
    try:
        given.does(given)
    except Refused as refusal:
        print(refusal, file=sys.stderr)
        sys.exit(255)
