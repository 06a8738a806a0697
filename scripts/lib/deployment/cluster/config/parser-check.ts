/** Runs Proxmox VE's own parsers and HA rule checks on the merged files, before any is written. */
import { clipped } from '../../host/clip.ts'
import { runOn } from '../../host/probe.ts'
import type { Session } from '../../host/session.ts'
import { allOf } from '../../all-of.ts'
import { configNames, type ConfigChange, type Objection, type Section } from './config-files.ts'
import { isOnNode, parseStorages, storageLocation } from './storages.ts'
import { runConfigParsers } from '../../host/client/proxmox-cluster.ts'

export interface Verdict {
  readonly objections: readonly Objection[]
  readonly warnings: readonly string[]
}

/** A user may appear later, when a realm is synchronised, and the API deletes a role or group without looking at permissions. */
const harmless = /^user config - ignore invalid (?:group member|acl )/

/** Null if the node does not have Proxmox VE's Perl modules, as test doubles do not. `nodes`: those of the cluster. */
export async function checkWithParsers(
  session: Session,
  change: ConfigChange,
  nodes: readonly string[],
): Promise<Verdict | null> {
  const { node, before, after } = change
  const changed = configNames.filter((name) => before[name] !== after[name])
  const files = changed.map((name) => ({ name, before: before[name], after: after[name] }))
  const messages = await runConfigParsers(session, node, { nodes, files })
  if (messages === null) return null
  const complaints = messages.map(({ file, message }) => ({ name: file, message: clipped(message.trim(), 300) }))
  const objections = complaints
    .filter(({ message }) => !harmless.test(message))
    .map(({ name, message }) => ({
      what: `Proxmox VE would not accept /etc/pve/${name}: ${message}`,
      fix: 'correct the entry in services/proxmox.yaml, or the one that it conflicts with in the web interface',
    }))
  const warnings = complaints.filter(({ message }) => harmless.test(message))
  return { objections, warnings: warnings.map(({ name, message }) => `Proxmox VE says of ${name}: ${message}`) }
}

/** The API refuses a storage that it cannot activate. A pool that only some nodes have is usable there, so that is a warning. */
export async function checkPools(session: Session, change: ConfigChange, nodes: readonly string[]): Promise<Verdict> {
  const old = parseStorages(change.before['storage.cfg'])
  const fresh = [...parseStorages(change.after['storage.cfg']).values()].filter((storage) => {
    const was = old.get(storage.id)
    return was === undefined || storageLocation(was) !== storageLocation(storage)
  })
  const found = await allOf(fresh, async (storage) => {
    const command = lookUpCommand(storage)
    const having = command === null ? [] : nodes.filter((node) => isOnNode(storage, node))
    const answers = await allOf(having, async (node) => (await runOn(node, session, [command ?? []]))[0]?.exit)
    const lacking = having.filter((_, index) => answers[index] !== 0)
    const what = `the storage "${storage.id}" is on ${command?.at(-1)}, which "${command?.join(' ')}" does not find on ${lacking.join(', ')}`
    return lacking.length === 0 ? [] : [{ what, isNowhere: lacking.length === having.length }]
  })
  const fix = 'create it there first, or correct its name in services/proxmox.yaml'
  return {
    objections: found.flat().flatMap(({ what, isNowhere }) => (isNowhere ? [{ what, fix }] : [])),
    warnings: found
      .flat()
      .flatMap(({ what, isNowhere }) => (isNowhere ? [] : [`${what}; list the others under "nodes"`])),
  }
}

function lookUpCommand({ type, get }: Section): readonly string[] | null {
  if (type === 'zfspool') return ['zfs', 'list', '-H', '-o', 'name', get('pool') ?? '']
  if (type === 'lvm') return ['vgs', get('vgname') ?? '']
  return type === 'lvmthin' ? ['lvs', `${get('vgname')}/${get('thinpool')}`] : null
}
