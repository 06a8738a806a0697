/** What a run would make of Proxmox VE's cluster-wide files. */
import { allOf } from '../all-of.ts'
import { configName, configNames, readConfig } from '../cluster/config/config-files.ts'
import type { Config, ConfigChange, Objection } from '../cluster/config/config-files.ts'
import { findConflicts } from '../cluster/config/conflicts.ts'
import type { Session } from '../host/session.ts'
import { filledAmong, isSharedFile, liveOn } from '../state/shared-entries.ts'
import { sharing, storeOf } from '../state/stores.ts'
import type { Course } from '../step/course.ts'
import { fileOf } from '../step/files/staged-files.ts'

export interface PlannedChange extends ConfigChange {
  /** The nodes that share these files after the run, and answer. */
  readonly nodes: readonly string[]
  /** Those of them that share the files already. */
  readonly joined: readonly string[]
  /** With the nodes that do not answer. */
  readonly members: readonly string[]
  /** The backup jobs that the lab has deployed until now. */
  readonly formerJobs: readonly string[]
}

/** One for each cluster, or single node, whose files the run writes. */
export async function planConfigChanges(session: Session, course: Course): Promise<readonly PlannedChange[]> {
  const { facts, rollout, formation } = course
  const all = rollout.waves.flat().flatMap(({ writes }) => writes.flatMap(({ changes }) => changes))
  const changes = all.filter(({ path }) => configName(path) !== undefined)
  const stores = new Map(changes.flatMap(({ host }) => facts.get(host) ?? []).map((fact) => [storeOf(fact), fact.host]))
  return await allOf([...stores.values()], async (writer): Promise<PlannedChange> => {
    const sharers = sharing(facts, writer).filter(({ host }) => course.target.hosts[host]?.kind === 'node')
    const nodes = sharers.map(({ host }) => host)
    const joined = nodes.filter((node) => formation?.joins.some(({ host }) => host === node) !== true)
    const node = formation !== null && nodes.includes(formation.peer.host) ? formation.peer.host : writer
    const before = await readConfig(session, node)
    const after = { ...before }
    let formerJobs: readonly string[] = []
    for (const change of changes.filter(({ host }) => nodes.includes(host))) {
      const [name, file] = [configName(change.path), fileOf(course, change)]
      if (name === undefined || !isSharedFile(file) || change.stays === true) continue
      const live = { ...liveOn(facts, change.host, file), text: before[name] }
      after[name] = filledAmong(file, live, change.kind === 'removed' ? 'leaves' : null).toString('latin1')
      if (name === 'jobs.cfg') formerJobs = [...live.names]
    }
    const members = [...new Set([...nodes, ...sharers.flatMap(({ pve }) => pve?.nodes ?? [])])]
    const staying = nodes.find((host) => course.target.hosts[host]?.leaves !== true) ?? node
    return { node, before, after, ours: listOwnEntries(course, staying), nodes, joined, members, formerJobs }
  })
}

/** Conflicts between entries that are already on the nodes. The nodes have sent these files, so nothing is asked. */
export function findDeployedConflicts(course: Course): readonly Objection[] {
  const fact = [...course.facts.values()].find(({ pve }) => pve !== null)
  if (fact === undefined) return []
  const config = Object.fromEntries(configNames.map((name) => [name, fact.texts[`/etc/pve/${name}`] ?? ''])) as Config
  // ha/groups.cfg is only read if the lab writes it.
  return findConflicts({ ...config, 'ha/resources.cfg': '' }, listOwnEntries(course, fact.host))
}

function listOwnEntries({ target }: Course, node: string): ConfigChange['ours'] {
  const files = target.hosts[node]?.parts.flatMap((part) => part.files) ?? []
  return Object.fromEntries(
    files.flatMap(({ path, entries = {} }) => {
      const name = configName(path)
      return name === undefined ? [] : [[name, Object.keys(entries)]]
    }),
  )
}
