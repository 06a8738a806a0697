/** Before the first step: what a run would destroy in a Proxmox VE cluster, and what its API would refuse. */
import { FailureError, type Failure } from '../../../failure.ts'
import { allOf } from '../../all-of.ts'
import { findBackupLoss, findRetentionChanges, listBackups } from '../../cluster/config/backup-loss.ts'
import { configNames, type ConfigChange, type Objection } from '../../cluster/config/config-files.ts'
import { findConflicts } from '../../cluster/config/conflicts.ts'
import { checkPools, checkWithParsers } from '../../cluster/config/parser-check.ts'
import type { NewStorage, ReadBack } from '../../cluster/config/read-back.ts'
import { findStorageLosses, listGuestVolumes } from '../../cluster/config/storage-loss.ts'
import { parseStorages } from '../../cluster/config/storages.ts'
import { planJoins, readNodeSettings, type JoinPlan } from '../../cluster/join-losses.ts'
import type { Course } from '../../step/course.ts'
import { findDeployedConflicts, planConfigChanges, type PlannedChange } from '../config-changes.ts'
import { reportWarnings } from '../report-warnings.ts'
import type { Run } from '../run.ts'

interface Checked {
  readonly objections: readonly Objection[]
  readonly readBacks: readonly ReadBack[]
}

/** Returns the course with what its joins carry over and its steps read back. Throws a FailureError (exit 4) unless --accept-loss names each loss. */
export async function refuseDamage(run: Run, course: Course): Promise<Course> {
  const changes = await planConfigChanges(run.session, course)
  const checked = await allOf(changes, (change) => checkChange(run, change))
  const joins = await checkJoins(run, course, changes)
  const all = [...checked.flatMap(({ objections }) => objections), ...(joins?.objections ?? [])]
  const open = all.filter(({ accept }) => !isAccepted(run, accept))
  reportWarnings(run, [
    ...findDeployedConflicts(course).map(({ what, fix }) => `${what}; ${fix}`),
    ...all.filter((each) => !open.includes(each)).map(({ what }) => `${what} (accepted with --accept-loss)`),
  ])
  if (open.length > 0) throw toFailure(open, [...changes.map(({ node }) => node), ...(joins?.carried.keys() ?? [])])
  const readBacks = checked.flatMap((each) => each.readBacks)
  const { formation } = course
  return {
    ...course,
    readBacks,
    formation: formation === null || joins === null ? formation : { ...formation, joinPlan: joins },
  }
}

function isAccepted({ acceptLoss = [] }: Run, id: string | undefined): boolean {
  return id !== undefined && (acceptLoss === 'all' || acceptLoss.includes(id))
}

async function checkChange(run: Run, change: PlannedChange): Promise<Checked> {
  const { session } = run
  const { before, after, ours, node, nodes, members } = change
  const changed = configNames.filter((name) => before[name] !== after[name])
  if (changed.length === 0) return { objections: [], readBacks: [] }
  const known = findConflicts(before, ours).map(({ what }) => what)
  const conflicts = findConflicts(after, ours).filter(({ what }) => !known.includes(what))
  // The parsers would report the same conflicts, without naming the other entry.
  const parsed = conflicts.length > 0 ? null : await checkWithParsers(session, change, members)
  const verdicts = parsed === null ? [] : [parsed, await checkPools(session, change, nodes)]
  reportWarnings(
    run,
    verdicts.flatMap(({ warnings }) => warnings),
  )
  const cutOff = changesStorages(change) ? findStorageLosses(change, await listGuestVolumes(session, node)) : []
  const { losses, newStorages } = await checkBackups(run, change)
  const readBacks = changed.map((file) => ({
    file,
    names: parsed === null ? [] : (ours[file] ?? []),
    newStorages: file === 'jobs.cfg' ? newStorages : [],
  }))
  return {
    objections: [...conflicts, ...verdicts.flatMap(({ objections }) => objections), ...cutOff, ...losses],
    readBacks,
  }
}

/** Whether a storage that exists is changed or removed. */
function changesStorages({ before, after }: ConfigChange): boolean {
  const storages = parseStorages(after['storage.cfg'])
  return [...parseStorages(before['storage.cfg'])].some(([id, { text }]) => storages.get(id)?.text !== text)
}

async function checkBackups(run: Run, change: PlannedChange) {
  const { session, clock } = run
  const all = findRetentionChanges(change, change.formerJobs)
  const [old, storages] = [parseStorages(change.before['storage.cfg']), parseStorages(change.after['storage.cfg'])]
  const losses: Objection[] = []
  const newStorages: NewStorage[] = []
  for (const [id, storage] of storages) {
    const changes = all.filter((each) => each.storage === id)
    if (changes.length === 0) continue
    const was = old.get(id)
    const isNew = was?.text !== storage.text
    const listed =
      was?.list('content').includes('backup') === true ? await listBackups(session, change.joined, was) : []
    const backups = typeof listed === 'string' ? null : listed
    if (typeof listed === 'string')
      reportWarnings(run, [`it is not known which backups on "${id}" the lab's job would prune, because ${listed}`])
    losses.push(...changes.flatMap((each) => findBackupLoss(each, backups, clock.now()) ?? []))
    const open = changes.filter(({ vmid }) => !isAccepted(run, `backups@${vmid}`))
    if (isNew && open.length > 0) newStorages.push({ storage, nodes: change.joined, changes: open })
  }
  return { losses, newStorages }
}

async function checkJoins(run: Run, { formation }: Course, changes: readonly ConfigChange[]): Promise<JoinPlan | null> {
  if (formation === null || formation.joins.length === 0) return null
  const read = (node: string) => readNodeSettings(run.session, node)
  const cluster = await read(formation.peer.host)
  const config = changes.find(({ node }) => node === cluster.node)?.after ?? cluster.config
  const plan = planJoins({ ...cluster, config }, await allOf(formation.joins, ({ host }) => read(host)))
  for (const [node, storages] of plan.carried) {
    const detail = `${node} keeps its storage ${storages.map(({ id }) => id).join(', ')} in the cluster, restricted to the nodes that have it`
    if (storages.length > 0) run.report({ kind: 'waiting', detail })
  }
  return plan
}

function toFailure(objections: readonly Objection[], nodes: readonly string[]): FailureError {
  const ids = [...new Set(objections.map(({ accept }) => accept))]
  const anyway = ids.includes(undefined) ? '' : `. To deploy anyway, add --accept-loss ${ids.join(' ')}`
  const failure: Failure = {
    code: 'cluster-config-unsafe',
    what: objections.map(({ what }) => what).join('; '),
    where: [...new Set(nodes)].join(', '),
    now: 'no step was begun',
    next: `${[...new Set(objections.map(({ fix }) => fix))].join('; ')}; then deploy again${anyway}`,
  }
  return new FailureError(failure, 4)
}
