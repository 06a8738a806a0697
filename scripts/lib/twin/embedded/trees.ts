/** pmxcfs on hosts that are as installed: who is in the quorum shares a tree, and who is not keeps what it had. bin/pmxcfs does it; here is seen when. */
import { existsSync, readFileSync, readlinkSync, renameSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { simFolder } from './furnish.ts'
import { ownTree } from './installed.ts'
import { nameReader } from './names.ts'
import type { StartedNode } from './node.ts'

const guestKinds = { 'qemu-server': 'qemu', openvz: 'openvz', lxc: 'lxc' } as const

export interface Trees {
  /** Looks who is in the quorum now, and whether a shared corosync.conf changed. */
  look(): void
}

/** Follows the hosts with a pmxcfs of their own; `shared`: the folder of what hosts share. */
export function followTrees(shared: string, hosts: () => readonly StartedNode[]): Trees {
  let network = ''
  let isFollowing = false
  const confs = new Map<string, string>()
  const lists = new Map<string, string>()
  const read = nameReader()
  const namesIn: NamesIn = (folder) => orGone(() => read(folder)) ?? []
  return {
    look() {
      const nodes = hosts().filter(({ node }) => existsSync(join(node.folder, simFolder, 'pmxcfs')))
      const first = nodes.find(({ node }) => existsSync(join(node.folder, simFolder, 'on')))
      if (first === undefined) return
      const trees = namesIn(join(shared, 'pve'))
      // Nobody reads the tree of a host that has the shared one mounted.
      const alone = nodes.filter(({ node }) => !mountedAt(node.folder).includes('/.lab/pve/'))
      const all = [
        ...alone.map(({ node }) => join(node.folder, ownTree)),
        ...trees.map((at) => join(shared, 'pve', at)),
      ]
      for (const tree of all) {
        const file = join(tree, '.vmlist')
        const list = guestsIn(tree, namesIn)
        const state = `${seen(file)} ${list}`
        if (lists.get(tree) !== state && orGone(() => wasListed(file, list)) === true) lists.set(tree, state)
      }
      const now = nodes.map(({ node }) => networkOf(join(node.folder, simFolder), namesIn)).join('\n')
      // What changes while hosts look is seen the next time.
      if (now !== network && !isFollowing) {
        network = now
        isFollowing = true
        void first.run(['pmxcfs', 'follow']).then(() => (isFollowing = false))
      }
      for (const tree of trees) {
        const conf = seen(join(shared, 'pve', tree, 'corosync.conf'))
        if (confs.get(tree) === conf) continue
        confs.set(tree, conf)
        const member = nodes.find(({ node }) => mountedAt(node.folder).endsWith(`/.lab/pve/${tree}`))
        void member?.run(['pmxcfs', 'conf'])
      }
    },
  }
}

type NamesIn = (folder: string) => readonly string[]

/** All that decides who hears whom: what is up, cut off or slow on a host, and its VPNs and corosync. It is another text where one of them is another. */
function networkOf(sim: string, namesIn: NamesIn): string {
  const loaded = namesIn(join(sim, 'loaded')).filter((name) => /^(?:corosync|tinc)\./.test(name))
  const peers = loaded.filter((name) => name.startsWith('tinc.')).map((name) => `${name}/peers`)
  return ['on', 'cut', 'latency', 'pmxcfs', 'ip', 'link', ...[...loaded, ...peers].map((name) => `loaded/${name}`)]
    .map((name) => seen(join(sim, name)))
    .join(' ')
}

/** Empty where nothing is. */
function seen(path: string): string {
  const stat = statSync(path, { throwIfNoEntry: false })
  return stat === undefined ? '' : `${stat.ino}:${stat.mtimeMs}`
}

function mountedAt(folder: string): string {
  return orGone(() => readlinkSync(join(folder, 'etc/pve'))) ?? ''
}

/**
 * A host's programs move trees about at any moment, and without quorum nobody but root may write in one: null where what is looked for is not there any
 * more, or stays as it is.
 */
function orGone<T>(look: () => T): T | null {
  try {
    return look()
  } catch (error) {
    if (['ENOENT', 'EACCES'].includes((error as NodeJS.ErrnoException).code ?? '')) return null
    throw error
  }
}

/** Which guest is on which node, as .vmlist has it. */
function guestsIn(tree: string, namesIn: NamesIn): string {
  const guests = namesIn(join(tree, 'nodes')).flatMap((node) =>
    Object.entries(guestKinds).flatMap(([folder, type]) =>
      namesIn(join(tree, 'nodes', node, folder)).flatMap((name) => {
        const id = /^([1-9]\d*)\.conf$/.exec(name)?.[1]
        return id === undefined ? [] : [`"${id}": { "node": "${node}", "type": "${type}", "version": 1 }`]
      }),
    ),
  )
  return guests.length === 0 ? '\n' : `,\n"ids": {\n${guests.join(',\n')}}\n`
}

/** Whether .vmlist has these guests already; else they are written as pmxcfs does it (status.c). */
function wasListed(file: string, ids: string): boolean {
  const last = existsSync(file) ? readFileSync(file, 'utf8') : ''
  if (last.endsWith(`${ids}\n}\n`) && last.split('"').length === ids.split('"').length + 2) return true
  const version = Number(/"version": (\d+)/.exec(last)?.[1] ?? 0) + 1
  writeFileSync(`${file}.new`, `{\n"version": ${version}${ids}\n}\n`)
  renameSync(`${file}.new`, file)
  return false
}
