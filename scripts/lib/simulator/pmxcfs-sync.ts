/**
 * Decides when to run bin/pmxcfs, which simulates the cluster file system. Hosts in the quorum share one tree, and the
 * others keep their last copy.
 */
import { existsSync, readlinkSync, renameSync, statSync, writeFileSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { simStateFolder, ignoreRaces, readIfExists } from './host-folder.ts'
import { localPmxcfsPath } from './install-proxmox.ts'
import type { SimulatedHostHandle } from './host.ts'

const guestKinds = { 'qemu-server': 'qemu', openvz: 'openvz', lxc: 'lxc' } as const

/**
 * Returns a function that checks for changes in quorum membership and in the shared corosync.conf. It covers the hosts
 * that run a simulated pmxcfs. `shared` is the folder that all hosts share.
 */
export function createSimulatedPmxcfsSync(shared: string): (hosts: readonly SimulatedHostHandle[]) => void {
  let network = ''
  let isSyncing = false
  const confs = new Map<string, string>()
  const lists = new Map<string, string>()
  const read = createCachedReaddir()
  const listFolder: ListFolder = (folder) => ignoreRaces(() => read(folder)) ?? []
  const updateVmList = (tree: string) => {
    const file = join(tree, '.vmlist')
    const list = formatVmList(tree, listFolder)
    const state = `${fileFingerprint(file)} ${list}`
    if (lists.get(tree) !== state && ignoreRaces(() => syncVmList(file, list)) === true) lists.set(tree, state)
  }
  return (hosts) => {
    const nodes = hosts.filter(({ node }) => existsSync(join(node.folder, simStateFolder, 'pmxcfs')))
    const first = nodes.find(({ node }) => existsSync(join(node.folder, simStateFolder, 'on')))
    if (first === undefined) return
    const trees = listFolder(join(shared, 'pve'))
    // Skip the local tree of a host that has the shared tree mounted, because nothing reads it.
    const standalone = nodes.filter(({ node }) => !mountedTree(node.folder).includes('/.lab/pve/'))
    for (const { node } of standalone) updateVmList(join(node.folder, localPmxcfsPath))
    for (const tree of trees) updateVmList(join(shared, 'pve', tree))
    const now = nodes.map(({ node }) => fingerprintNetwork(join(node.folder, simStateFolder), listFolder)).join('\n')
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
  }
}

type ListFolder = (folder: string) => readonly string[]

/**
 * Returns a string that changes whenever something that affects cluster connectivity changes: a host's power, links,
 * latency, VPNs or corosync.
 */
function fingerprintNetwork(sim: string, listFolder: ListFolder): string {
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
  const guests: string[] = []
  for (const node of listFolder(join(tree, 'nodes'))) {
    for (const [folder, type] of Object.entries(guestKinds)) {
      for (const name of listFolder(join(tree, 'nodes', node, folder))) {
        const id = /^([1-9]\d*)\.conf$/.exec(name)?.[1]
        if (id !== undefined) guests.push(`"${id}": { "node": "${node}", "type": "${type}", "version": 1 }`)
      }
    }
  }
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

/**
 * A folder is cached only if its mtime is older than this, which is more than one timestamp tick. File timestamps are
 * coarse, so a second change within the same tick would not change the mtime.
 */
const settledMs = 50

/** The returned function skips dot files, which are still being written. It returns no names for a missing folder. */
function createCachedReaddir(): ListFolder {
  const cache = new Map<string, { readonly state: string; readonly names: readonly string[] }>()
  return (folder) => {
    const stat = statSync(folder, { throwIfNoEntry: false })
    if (stat === undefined) return []
    const state = `${stat.ino}:${stat.mtimeMs}`
    const last = cache.get(folder)
    if (last?.state === state) return last.names
    const names = readdirSync(folder).filter((name) => !name.startsWith('.'))
    if (Date.now() - stat.mtimeMs > settledMs) cache.set(folder, { state, names })
    else cache.delete(folder)
    return names
  }
}
