/** Reads the folders of simulated hosts, without asking quorate. */
import { execFileSync } from 'node:child_process'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

export type HostFolders = ReturnType<typeof openHostFolders>

export interface FoundGuest {
  readonly vmid: string
  readonly node: string
  readonly config: string
  /** Differs after each start. Empty while the guest is off. */
  readonly startId: string
  /** By slot or mount point, the content of each disk. */
  readonly disks: Readonly<Record<string, string>>
}

/** `root` has a folder for each host. */
export function openHostFolders(root: string) {
  const path = (host: string, name = '') => join(root, host, name)
  const read = (host: string, name: string) =>
    existsSync(path(host, name)) ? readFileSync(path(host, name), 'utf8') : ''
  const list = (host: string, name: string) => (existsSync(path(host, name)) ? readdirSync(path(host, name)) : [])
  const nodes = readdirSync(root).filter((name) => /^pve\d$/.test(name))
  const pve = (name: string) => read('pve1', `etc/pve/${name}`)

  const readGuest = (node: string, file: string): FoundGuest => {
    const config = pve(`nodes/${node}/${file}`)
    const vmid = /\d+/.exec(file)![0]
    const disks = [...config.matchAll(/^(\w+): ([\w-]+):(vm-\d+-disk-\d+)(?:.*,mp=([^,\n]+))?/gm)].map(
      ([, slot = '', storage, volume, place = slot]) =>
        [place, read(node, `run/volumes/${storage}.${volume}`)] as const,
    )
    return { vmid, node, config, startId: read(node, `run/guests/${vmid}`), disks: Object.fromEntries(disks) }
  }
  const listGuests = () =>
    nodes.flatMap((node) =>
      ['lxc', 'qemu-server'].flatMap((type) =>
        list('pve1', `etc/pve/nodes/${node}/${type}`).map((file) => readGuest(node, `${type}/${file}`)),
      ),
    )

  return {
    nodes,
    /** The nodes that run Proxmox VE. */
    pveNodes: nodes.filter((node) => existsSync(path(node, 'etc/pve/nodes'))),
    path,
    read,
    list,
    pve,
    listGuests,
    findGuest: (vmid: string | number) => listGuests().find((guest) => guest.vmid === String(vmid)),
    /** Names such as "safe.vzdump-lxc-110-DATE.tar.zst", where "safe" is the storage. */
    listBackups: () => nodes.flatMap((node) => list(node, 'run/backups')),
    readBackup: (name: string) => nodes.map((node) => read(node, `run/backups/${name}`)).join(''),
    listVolumes: (node: string, vmid: string) =>
      list(node, 'run/volumes').filter((name) => name.includes(`.vm-${vmid}-`)),
    isActive: (host: string, unit: string) => read(host, `run/sim/units/${unit}`).includes('=active'),
    /** The sections of a file such as jobs.cfg. */
    listSections: (name: string) => pve(name).split(/\n(?=\w)/),
    /** Runs a script in a host's root folder, with its simulated programs. */
    sh(host: string, script: string): string {
      const env = { PATH: `${join(root, '.lab/bin')}:/usr/bin:/bin`, QUORATE_ROOT: path(host) }
      return execFileSync('/bin/sh', ['-ec', script], { env, cwd: path(host), encoding: 'utf8' })
    },
  }
}
