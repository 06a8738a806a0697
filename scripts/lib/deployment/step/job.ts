/** A step of a rollout, made ready to be carried out: the bytes, the expectations, the probes and the groups. */
import type { Id, Probe } from '../../../../renderers/renderer.ts'
import type { Bundle } from '../../bundle/rendering.ts'
import type { Joint } from '../../rollout/steps/joint.ts'
import type { Write } from '../../rollout/rollout.ts'
import { isSharedFile, liveOn, namesOf, ownVersions } from '../state/shared-entries.ts'
import type { ReadBack } from '../cluster/config/read-back.ts'
import { nodesOf } from '../cluster/read-only.ts'
import type { SharedFile } from './files/shared-files.ts'
import {
  changedGuests,
  readdressedMembers,
  reconfiguredVms,
  withoutMovedPeers,
  type ChangedGuest,
  type ReconfiguredVm,
} from './changed-guests.ts'
import { withCopies } from './files/copies.ts'
import { viewOf, type GroupView } from '../groups/groups.ts'
import { generationName } from './generation-name.ts'
import { goneMembers, isOver } from './leaving.ts'
import { ownView } from '../groups/host-health.ts'
import { restartedView } from '../groups/restarted-guest.ts'
import { bundleBetween } from '../state/held.ts'
import { present } from './present.ts'
import type { Session } from '../host/session.ts'
import type { Stage, StagedFile } from '../host/client/stage.ts'
import type { Checked } from './files/stage-step.ts'
import { after, changedParts, type Course, worldOf } from './course.ts'
import { stageOf, fileOf } from './files/staged-files.ts'
import { partIn } from '../state/file-in.ts'

/** A step with everything it needs, so that nothing has to be looked up on the way. */
export interface Job {
  readonly step: Joint
  /** How many steps the rollout has. */
  readonly steps: number
  readonly takingBack: boolean
  /** One per host written to, those whose units are told last. */
  readonly stages: readonly Stage[]
  /** Where they are on their hosts already, and accepted there. */
  readonly checked?: Checked
  /** By host written to. */
  readonly checks: Readonly<Record<string, readonly Probe[]>>
  /** What each host written to is asked of itself. */
  readonly own: readonly GroupView[]
  readonly gate: readonly GroupView[]
  readonly whole: readonly GroupView[]
  /** Hosts that count as dead. */
  readonly lost: ReadonlySet<string>
  /** Hosts with a resource manager: whether it is armed is asked anew before the step. */
  readonly managers: readonly string[]
  /** What it writes below /etc/pve among the entries of others. */
  readonly shared: readonly SharedFile[]
  readonly readBacks: readonly (ReadBack & { readonly host: string })[]
  /** Nodes that get what it writes below /etc/pve. */
  readonly nodes: readonly string[]
  readonly guests: readonly ChangedGuest[]
  /** VMs that have to keep their SSH host keys, because their NICs change. */
  readonly reconfiguredVms: readonly ReconfiguredVm[]
}

/** `before`: how often the step was tried before. Throws a FailureError where a file is not as it was before. */
export async function jobOf(session: Session, course: Course, step: Joint, before = 0): Promise<Job> {
  const generation = generationName(session.fence, step.id, course.oldBytes !== null, before)
  const lastActs = (write: Write) => (write.acts.length === 0 ? 0 : 1)
  const writes = step.writes.filter(({ changes }) => changes.length > 0).toSorted((a, b) => lastActs(a) - lastActs(b))
  const written = await Promise.all(writes.map((write) => stageOf(session, course, step, write, generation)))
  const stages = await withCopies(session, course, written)
  const hosts = writes.map(({ host }) => host)
  const partsOn = (host: string) => step.parts.flatMap((part) => partIn(course.target.hosts[host], part) ?? [])
  const { lost } = course
  const shared = writes.flatMap((write, index) => sharedIn(course, write, written[index] as Stage))
  // The services of a guest that loses an address are probed in their own steps.
  const losesAddress = (host: string) =>
    step.readdresses?.some(({ guest, loses }) => guest === host && loses.length > 0)
  return {
    step,
    steps: course.rollout.waves.flat().length,
    takingBack: course.oldBytes !== null,
    stages,
    checks: Object.fromEntries(hosts.map((host) => [host, partsOn(host).flatMap(({ check }) => check)])),
    own: [
      ...writes.map(({ host, acts }) => {
        const probes = partsOn(host).flatMap(({ probe }) => probe)
        return ownView(host, probes, acts, isBare(course, host, step.parts))
      }),
      ...(step.restarts ?? []).map((guest) =>
        restartedView(
          guest,
          course.target.hosts[guest]?.way.guest?.tool ?? 'pct',
          losesAddress(guest) === true ? null : heldBy(course, guest),
        ),
      ),
    ],
    gate: viewsOf(course, step.gate, (id) => [
      ...step.missing,
      ...readdressedMembers(step),
      ...membersUnderRepair(course, hosts, id),
    ]),
    whole: viewsOf(after(course, step), step.whole, (id) => (step.completes.includes(id) ? [] : step.missing)),
    lost,
    managers: [...course.facts.values()].filter(({ ha }) => ha !== 'none').map(({ host }) => host),
    shared,
    readBacks: shared.flatMap(({ host, path }) =>
      (course.readBacks ?? [])
        .filter(({ file }) => path === `/etc/pve/${file}`)
        .slice(0, 1)
        .map((each) => ({ ...each, host })),
    ),
    guests: changedGuests(course, step),
    reconfiguredVms: reconfiguredVms(course, shared),
    nodes: nodesOf(
      course.facts,
      written.filter(({ files }) => files.some(isWrittenForAll)).map(({ host }) => host),
    ),
  }
}

/** The groups as they are where the course stands, without members that are gone, and without those `missing`. */
export function viewsOf(
  course: Course,
  ids: readonly Id[],
  missing: (group: Id) => readonly Id[],
): readonly GroupView[] {
  const world = worldOf(course)
  const gone = goneMembers(course)
  const there = ids.flatMap((id) => viewOf(id, world) ?? []).filter((view) => !isOver(view, course, gone))
  return there.map((view) =>
    withoutMovedPeers(present(view, { missing: missing(view.group.id), gone, lost: course.lost }), course),
  )
}

/** An update that stopped on a host may have left its daemons down. A step that only writes to that host may repair them, so they need not be healthy before. */
function membersUnderRepair(course: Course, [host, ...others]: readonly string[], group: Id): readonly Id[] {
  if (host === undefined || others.length > 0 || course.facts.get(host)?.isUpkeepOpen !== true) return []
  const members = viewOf(group, worldOf(course))?.members ?? []
  return members.filter((member) => member.host === host).map(({ id }) => id)
}

function isWrittenForAll({ store, op }: StagedFile): boolean {
  return store === 'pmxcfs' && (op === 'put' || op === 'remove')
}

/** What the host writes below /etc/pve among the entries of others. */
function sharedIn(course: Course, { host, changes }: Write, { files }: Stage): readonly SharedFile[] {
  return changes.flatMap((change) => {
    const file = fileOf(course, change)
    const staged = files.find(({ path }) => path === change.path)
    if (!isSharedFile(file) || file.store !== 'pmxcfs' || staged === undefined) return []
    const text = staged.op === 'put' && typeof staged.source !== 'string' ? staged.source.toString('latin1') : ''
    const live = liveOn(course.facts, host, file)
    const [names, ours] = [[...live.names, ...namesOf(file)], ownVersions(file, live)]
    return [{ host, path: file.path, own: file.own, names, ours, before: staged.before ?? '', text }]
  })
}

/** What a host has of the rollout so far. */
function heldBy({ before, target, rollout, done }: Course, host: string): Bundle | null {
  const [old = null, young] = [before[host], target.hosts[host]]
  if (young === undefined) return old
  return bundleBetween(old, young, changedParts(rollout).get(host) ?? new Set(), done.get(host) ?? new Set())
}

/** Nothing was ever deployed to the host, and nothing of the parts runs there: there is nothing to go back to. */
function isBare({ before, assumed }: Course, host: string, parts: readonly string[]): boolean {
  return before[host] === undefined && parts.every((part) => partIn(assumed[host], part) === undefined)
}

/** Which steps it is, of how many. */
export function numbersOf({ step: { ids }, steps }: Pick<Job, 'step' | 'steps'>) {
  const [step = 0, ...also] = ids
  return { step, ...(also.length === 0 ? {} : { also }), steps }
}
