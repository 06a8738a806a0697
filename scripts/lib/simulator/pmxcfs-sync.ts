/**
 * Decides when to run bin/pmxcfs, which simulates the cluster file system. Hosts in the quorum share one tree, and the
 * others keep their last copy.
 */
import { existsSync, readlinkSync, renameSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { simStateFolder } from './install-debian.ts'
import { localPmxcfsPath } from './install-proxmox.ts'
import { createCachedReaddir } from './cached-readdir.ts'
import type { SimulatedHostHandle } from './host.ts'
import { ignoreRaces, readIfExists } from './file-races.ts'

const guestKinds = { 'qemu-server': 'qemu', openvz: 'openvz', lxc: 'lxc' } as const

export interface SimulatedPmxcfsSync {
  /** Checks for changes in quorum membership and in the shared corosync.conf. */
  poll(): void
}

/** Covers the hosts that run a simulated pmxcfs. `shared` is the folder that all hosts share. */
export function createSimulatedPmxcfsSync(
  shared: string,
  hosts: () => readonly SimulatedHostHandle[],
): SimulatedPmxcfsSync {
  let network = ''
  let isSyncing = false
  const confs = new Map<string, string>()
  const lists = new Map<string, string>()
  const read = createCachedReaddir()
  const listFolder: ListFolder = (folder) => ignoreRaces(() => read(folder)) ?? []
  return {
    poll() {
      const nodes = hosts().filter(({ node }) => existsSync(join(node.folder, simStateFolder, 'pmxcfs')))
      const first = nodes.find(({ node }) => existsSync(join(node.folder, simStateFolder, 'on')))
      if (first === undefined) return
      const trees = listFolder(join(shared, 'pve'))
      // Skip the local tree of a host that has the shared tree mounted, because nothing reads it.
      const standalone = nodes.filter(({ node }) => !mountedTree(node.folder).includes('/.lab/pve/'))
      const all = [
        ...standalone.map(({ node }) => join(node.folder, localPmxcfsPath)),
        ...trees.map((at) => join(shared, 'pve', at)),
      ]
      for (const tree of all) {
        const file = join(tree, '.vmlist')
        const list = formatVmList(tree, listFolder)
        const state = `${fileFingerprint(file)} ${list}`
        if (lists.get(tree) !== state && ignoreRaces(() => syncVmList(file, list)) === true) lists.set(tree, state)
      }
      const now = nodes
        .map(({ node }) => connectivityFingerprint(join(node.folder, simStateFolder), listFolder))
        .join('\n')
      // Changes during a running sync are picked up by the next poll.
      if (now !== network && !isSyncing) {
        network = now
        isSyncing = true
        void first.run(['pmxcfs', 'follow']).then(() => (isSyncing = false))
      }
      for (const tree of trees) {
        const conf = fileFingerprint(join(shared, 'pve', tree, 'corosync.conf'))
        if (confs.get(tree) === conf) continue
        confs.set(tree, conf)
        const member = nodes.find(({ node }) => mountedTree(node.folder).endsWith(`/.lab/pve/${tree}`))
        void member?.run(['pmxcfs', 'conf'])
      }
    },
  }
}

type ListFolder = (folder: string) => readonly string[]

/**
 * Returns a string that changes whenever something that affects cluster connectivity changes: a host's power, links,
 * latency, VPNs or corosync.
 */
function connectivityFingerprint(sim: string, listFolder: ListFolder): string {
  const loaded = listFolder(join(sim, 'loaded')).filter((name) => /^(?:corosync|tinc)\./.test(name))
  const peers = loaded.filter((name) => name.startsWith('tinc.')).map((name) => `${name}/peers`)
  return ['on', 'cut', 'latency', 'pmxcfs', 'ip', 'link', ...[...loaded, ...peers].map((name) => `loaded/${name}`)]
    .map((name) => fileFingerprint(join(sim, name)))
    .join(' ')
}

/** Returns an empty string if the path does not exist. */
function fileFingerprint(path: string): string {
  const stat = statSync(path, { throwIfNoEntry: false })
  return stat === undefined ? '' : `${stat.ino}:${stat.mtimeMs}`
}

function mountedTree(folder: string): string {
  return ignoreRaces(() => readlinkSync(join(folder, 'etc/pve'))) ?? ''
}

/** Lists the guests and their nodes in the format of .vmlist. */
function formatVmList(tree: string, listFolder: ListFolder): string {
  const guests = listFolder(join(tree, 'nodes')).flatMap((node) =>
    Object.entries(guestKinds).flatMap(([folder, type]) =>
      listFolder(join(tree, 'nodes', node, folder)).flatMap((name) => {
        const id = /^([1-9]\d*)\.conf$/.exec(name)?.[1]
        return id === undefined ? [] : [`"${id}": { "node": "${node}", "type": "${type}", "version": 1 }`]
      }),
    ),
  )
  return guests.length === 0 ? '\n' : `,\n"ids": {\n${guests.join(',\n')}}\n`
}

/**
 * Returns true if .vmlist already has these guests. Otherwise rewrites it as pmxcfs does (status.c) and returns false.
 */
function syncVmList(file: string, ids: string): boolean {
  const last = readIfExists(file) ?? ''
  if (last.endsWith(`${ids}\n}\n`) && last.split('"').length === ids.split('"').length + 2) return true
  const version = Number(/"version": (\d+)/.exec(last)?.[1] ?? 0) + 1
  writeFileSync(`${file}.new`, `{\n"version": ${version}${ids}\n}\n`)
  renameSync(`${file}.new`, file)
  return false
}
