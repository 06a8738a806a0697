/**
 * Puts simulated Proxmox VE hosts into one cluster from the start, as if `pvecm create` had run on one and `pvecm add`
 * on the others.
 */
import { randomBytes } from 'node:crypto'
import { chmodSync, cpSync, existsSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { simStateFolder } from './install-debian.ts'
import { localPmxcfsPath } from './install-proxmox.ts'

export interface SimulatedClusterBuilder {
  /** From this call on, files written to the host's /etc/pve are shared with all members. */
  addHost(folder: string): void
  /** Gives every host the same /etc/pve tree and corosync key, so that they form one cluster when they boot. */
  finish(): void
}

/** The hosts must be installed and powered off. */
export function createSimulatedCluster(labFolder: string, name: string): SimulatedClusterBuilder {
  const tree = join(labFolder, '.lab/forming')
  const hosts: string[] = []
  mkdirSync(tree, { recursive: true })
  return {
    addHost(folder) {
      hosts.push(folder)
      const keys = join(tree, 'priv/authorized_keys')
      const all = new Set([...readLines(keys), ...readLines(join(folder, localPmxcfsPath, 'priv/authorized_keys'))])
      cpSync(join(folder, localPmxcfsPath), tree, { recursive: true })
      writeFileSync(keys, [...all].map((line) => `${line}\n`).join(''))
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

function readLines(file: string): readonly string[] {
  return existsSync(file) ? readFileSync(file, 'utf8').split('\n').filter(Boolean) : []
}
