/**
 * Simulates nodes after the Proxmox VE installer and the first start of the web interface. Each has its own /etc/pve,
 * unless they start as a cluster.
 */
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  writeFileSync,
  chmodSync,
  cpSync,
  rmSync,
  symlinkSync,
} from 'node:fs'
import { dirname, join, basename } from 'node:path'
import { randomBytes } from 'node:crypto'
import { unique } from '../../../renderers/shared/collections.ts'
import { simStateFolder, ensureSymlink, writeWithFolders, readFileLines, writeFileLines } from './host-folder.ts'
import { generateSshKeyPair, type SshKeyPair } from './ssh-server.ts'
import { enableSimulatedUnit } from './install-debian.ts'

/** The host's own pmxcfs contents, used while it does not share a cluster's. */
export const localPmxcfsPath = 'var/lib/pve-cluster/tree'

const units = ['pve-cluster.service', 'corosync.service', 'pvedaemon.service', 'pveproxy.service']

/**
 * Call this after `installSimulatedDebian`. `login` is the public key to authorize for root. Existing files are kept.
 */
export function installSimulatedProxmox(folder: string, name: string, login: string): void {
  const write = (path: string, text: string) => {
    if (!existsSync(join(folder, path))) writeWithFolders(join(folder, path), text)
  }
  const rootKey = fakePublicKey(name)
  write('etc/hostname', `${name}\n`)
  write('root/.ssh/id_rsa', 'a stand-in\n')
  write('root/.ssh/id_rsa.pub', `${rootKey}\n`)
  write('root/.ssh/config', 'Ciphers aes128-ctr,aes192-ctr,aes256-ctr\n')
  write('etc/ssh/sshd_config', 'Include /etc/ssh/sshd_config.d/*.conf\nPermitRootLogin yes\n')
  write('etc/ssh/ssh_host_rsa_key.pub', `${fakePublicKey(`${name}, the host`)}\n`)
  for (const kind of ['lxc', 'qemu-server', 'openvz', 'priv'])
    mkdirSync(join(folder, localPmxcfsPath, 'nodes', name, kind), { recursive: true })
  write(`${dirname(localPmxcfsPath)}/config.db`, 'stands for the database: what is in it is in tree/\n')
  write(`${localPmxcfsPath}/priv/authorized_keys`, `${rootKey}\n`)
  for (const tree of pmxcfsTrees(folder)) authorizeKey(join(tree, 'priv/authorized_keys'), login)
  for (const unit of units) write(`lib/systemd/system/${unit}`, `[Unit]\nDescription=${unit}\n`)
  ensureSymlink(folder, 'root/.ssh/authorized_keys', '../../etc/pve/priv/authorized_keys')
  mkdirSync(join(folder, 'var/lib/pve-cluster/unmounted'), { recursive: true })
  ensureSymlink(folder, 'etc/pve', '../var/lib/pve-cluster/unmounted')
  for (const unit of units.slice(0, 2)) enableSimulatedUnit(folder, unit)
  write(`${simStateFolder}/pmxcfs`, 'stopped\n')
}

/**
 * Returns the host's SSH key, generating it if needed. The public key is stored where the programs of other hosts look
 * for it.
 */
export function loadOrCreateSshHostKey(folder: string): SshKeyPair {
  const file = join(folder, 'etc/ssh/ssh_host_ed25519_key')
  if (existsSync(file)) {
    return { privateKey: readFileSync(file, 'utf8'), publicKey: readFileSync(`${file}.pub`, 'utf8').trim() }
  }
  const pair = generateSshKeyPair()
  mkdirSync(dirname(file), { recursive: true })
  writeFileSync(file, pair.privateKey, { mode: 0o600 })
  writeFileSync(`${file}.pub`, `${pair.publicKey}\n`)
  return pair
}

/** The host's own tree, and the shared trees left from when the lab was last powered off. */
function pmxcfsTrees(folder: string): readonly string[] {
  const shared = join(dirname(folder), '.lab/pve')
  const names = existsSync(shared) ? readdirSync(shared) : []
  return [join(folder, localPmxcfsPath), ...names.map((name) => join(shared, name))]
}

function authorizeKey(file: string, key: string): void {
  const keys = existsSync(file) ? readFileSync(file, 'utf8') : ''
  if (!keys.includes(key)) writeFileSync(file, `${keys}${key}\n`)
}

/** The key need not be valid, because it is only ever compared. */
function fakePublicKey(owner: string): string {
  return `ssh-rsa AAAA${Buffer.from(`stand-in of ${owner}`).toString('base64url')} root@${owner.split(',')[0]}`
}

export interface SimulatedClusterBuilder {
  /** From this call on, files written to the host's /etc/pve are shared with all members. */
  addHost(folder: string): void
  /** Gives every host the same /etc/pve tree and corosync key, so that they form one cluster when they boot. */
  finish(): void
}

/** As if `pvecm create` had run on one host and `pvecm add` on the others. They must be installed and powered off. */
export function createSimulatedCluster(labFolder: string, name: string): SimulatedClusterBuilder {
  const tree = join(labFolder, '.lab/forming')
  const hosts: string[] = []
  mkdirSync(tree, { recursive: true })
  return {
    addHost(folder) {
      hosts.push(folder)
      const keys = join(tree, 'priv/authorized_keys')
      const ownKeys = readFileLines(join(folder, localPmxcfsPath, 'priv/authorized_keys'))
      const all = unique([...readFileLines(keys), ...ownKeys])
      cpSync(join(folder, localPmxcfsPath), tree, { recursive: true })
      writeFileLines(keys, all)
      const node = basename(folder)
      const [type, hostKey] = readFileSync(join(folder, 'etc/ssh/ssh_host_rsa_key.pub'), 'utf8').split(' ')
      writeWithFolders(join(tree, 'nodes', node, 'ssh_known_hosts'), `${node} ${type} ${hostKey}`)
      linkEtcPve(folder, '../../.lab/forming')
    },
    finish() {
      const conf = join(tree, 'corosync.conf')
      if (!existsSync(conf)) writeFileSync(conf, generateCorosyncConf(name, hosts))
      const key = randomBytes(128)
      for (const folder of hosts) {
        const corosyncFolder = join(folder, 'etc/corosync')
        mkdirSync(corosyncFolder, { recursive: true })
        if (!existsSync(join(corosyncFolder, 'authkey'))) writeFileSync(join(corosyncFolder, 'authkey'), key)
        chmodSync(join(corosyncFolder, 'authkey'), 0o400)
        cpSync(conf, join(corosyncFolder, 'corosync.conf'))
        rmSync(join(folder, localPmxcfsPath), { recursive: true })
        cpSync(tree, join(folder, localPmxcfsPath), { recursive: true })
        linkEtcPve(folder, '../var/lib/pve-cluster/unmounted')
      }
      rmSync(tree, { recursive: true })
    },
  }
}

function linkEtcPve(folder: string, target: string): void {
  rmSync(join(folder, 'etc/pve'), { force: true })
  symlinkSync(target, join(folder, 'etc/pve'))
}

/** Uses the hosts' initial public addresses. */
function generateCorosyncConf(name: string, hosts: readonly string[]): string {
  const nodes = hosts.map((folder, index) => {
    const address = readFileSync(join(folder, simStateFolder, 'public'), 'utf8').split(/[\s/]/)[1] ?? ''
    return `  node {\n    name: ${basename(folder)}\n    nodeid: ${index + 1}\n    quorum_votes: 1\n    ring0_addr: ${address}\n  }\n`
  })
  const totem = `  cluster_name: ${name}\n  config_version: ${hosts.length}\n  interface {\n    linknumber: 0\n  }\n  ip_version: ipv4-6\n  link_mode: passive\n  secauth: on\n  token_coefficient: 125\n  version: 2\n`
  return `logging {\n  debug: off\n  to_syslog: yes\n}\n\nnodelist {\n${nodes.join('')}}\n\nquorum {\n  provider: corosync_votequorum\n}\n\ntotem {\n${totem}}\n\n`
}
