/**
 * Simulates a node after the Proxmox VE installer and the first start of the web interface. The node has its own
 * /etc/pve and no cluster.
 */
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { simStateFolder } from './install-debian.ts'
import { ensureSymlink } from './symlink.ts'
import { generateSshKeyPair, type SshKeyPair } from './ssh-server.ts'

/** The host's own pmxcfs contents, used while it does not share a cluster's. */
export const localPmxcfsPath = 'var/lib/pve-cluster/tree'

const units = ['pve-cluster.service', 'corosync.service', 'pvedaemon.service', 'pveproxy.service']

/**
 * Call this after `installSimulatedDebian`. `login` is the public key to authorize for root. Existing files are kept.
 */
export function installSimulatedProxmox(folder: string, name: string, login: string): void {
  const write = (path: string, text: string) => {
    mkdirSync(dirname(join(folder, path)), { recursive: true })
    if (!existsSync(join(folder, path))) writeFileSync(join(folder, path), text)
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
  for (const unit of units.slice(0, 2))
    ensureSymlink(folder, `etc/systemd/system/multi-user.target.wants/${unit}`, `/lib/systemd/system/${unit}`)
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
