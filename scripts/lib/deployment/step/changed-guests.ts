/** The guests that a step restarts or gives another address, and how quorate keeps its SSH access to them. */
import type { Id } from '../../../../renderers/renderer.ts'
import { entriesOf, hasLostAddress, type Entry } from '../../bundle/entry.ts'
import type { Bundle } from '../../bundle/rendering.ts'
import { FailureError } from '../../failure.ts'
import type { Joint } from '../../rollout/steps/joint.ts'
import type { GroupView } from '../groups/groups.ts'
import { keepHostKeys, saveHostKeys } from '../guests/keep-host-keys.ts'
import { runOn } from '../host/probe.ts'
import type { Session } from '../host/session.ts'
import { worldOf, type Course } from './course.ts'
import type { SharedFile } from './files/shared-files.ts'

export interface ChangedGuest {
  readonly host: string
  readonly vmid: number
  /** Where it has to accept SSH connections after the step. Empty if that stays as it is, or if the guest is not known to run. */
  readonly opens: readonly Entry[]
  /** The units that the lab runs on it. */
  readonly units: readonly string[]
}

export function changedGuests(
  { target, facts }: Course,
  { restarts = [], readdresses = [] }: Joint,
): readonly ChangedGuest[] {
  return [...new Set([...restarts, ...readdresses.map(({ guest }) => guest)])].flatMap((host) => {
    const way = target.hosts[host]?.way
    if (way?.guest === undefined) return []
    const gains = readdresses.flatMap((each) => (each.guest === host && each.loses.length > 0 ? each.gains : []))
    const isAsked = restarts.includes(host) || facts.has(host)
    const opens = isAsked ? entriesOf(way).filter(({ address }) => gains.includes(address)) : []
    // One is enough: the node may have no IPv6 address in that network.
    return { host, vmid: way.guest.vmid, opens: opens.slice(0, 1), units: unitsOf(target.hosts[host]) }
  })
}

function unitsOf(bundle: Bundle | undefined): readonly string[] {
  const acts = bundle?.parts.flatMap(({ files }) => files.flatMap(({ onChange }) => onChange.acts)) ?? []
  return [...new Set(acts.flatMap((act) => ('unit' in act && !['stop', 'disable'].includes(act.do) ? [act.unit] : [])))]
}

const restartFailed =
  'for unit; do if systemctl is-failed "$unit"; then systemctl reset-failed "$unit"; systemctl restart "$unit"; fi; done'

/** A service that was rolled back while its guest had another address could not bind its own. The step's probes tell whether the restart has helped. */
export async function restartFailedUnits(session: Session, { host, opens, units }: ChangedGuest): Promise<void> {
  if (opens.length === 0 || units.length === 0) return
  await runOn(host, session, [['sh', '-c', restartFailed, 'sh', ...units]]).catch((error: unknown) => {
    if (!(error instanceof FailureError)) throw error
  })
}

/** What runs on guests that lose an address. It may be down already because of that address, and the step interrupts it anyway. */
export function readdressedMembers({ readdresses = [], interrupts }: Joint): readonly Id[] {
  return readdresses.flatMap(({ guest, loses }) =>
    loses.length === 0 ? [] : interrupts.filter((id) => id.endsWith(`@${guest}`)),
  )
}

/** The names of the guests that the node did not restart because they are stopped. */
export function stoppedGuests(guests: readonly ChangedGuest[], vmids: readonly number[]): readonly string[] {
  return guests.flatMap(({ host, vmid }) => (vmids.includes(vmid) ? [host] : []))
}

export interface ReconfiguredVm {
  readonly host: string
  readonly vmid: number
  /** The node that changes its configuration. */
  readonly node: string
}

/** VMs with `create` whose NICs these files change. cloud-init takes them for new instances at their next boot. */
export function reconfiguredVms({ target, facts }: Course, files: readonly SharedFile[]): readonly ReconfiguredVm[] {
  const nics = (text = '') =>
    text
      .match(/^card\/.*/gm)
      ?.toSorted()
      .join()
  return files
    .filter(({ host, path, text }) => nics(text) !== nics(facts.get(host)?.texts[path]))
    .flatMap(({ host: node, path }) =>
      Object.entries(target.guests ?? {}).flatMap(([host, { vmid }]) =>
        path.endsWith(`/qemu-server/${vmid}.conf`) ? [{ host, vmid, node }] : [],
      ),
    )
}

/** A VM that is switched off, or whose wrong address is being fixed, does not stop the step. */
export async function preserveHostKeys(session: Session, vm: ReconfiguredVm): Promise<void> {
  const isReachable = await runOn(vm.host, session, [['true']]).then(
    () => true,
    () => false,
  )
  if (!isReachable) return
  await keepHostKeys(session, vm.host)
  await saveHostKeys(session, vm.host, vm)
}

/** Without the probes that need a guest which moves to another address, until both the guest and the member have their new files. */
export function withoutMovedPeers(view: GroupView, course: Course): GroupView {
  const { before, target, formerWays = {}, rollout } = course
  const planned = rollout.waves.flat().flatMap(({ readdresses = [] }) => readdresses)
  const hasMoved = (guest: string) =>
    planned.some((each) => each.guest === guest && each.loses.length > 0) ||
    hasLostAddress(before[guest]?.way ?? formerWays[guest], target.hosts[guest]?.way)
  if (!view.members.some(({ up }) => up.some(({ peers = [] }) => peers.some(hasMoved)))) return view
  const world = worldOf(course)
  const members = view.members.map((member) => {
    const isReady = world.updated(member.host) || world.begun(member)
    const isMoving = (peer: string) => hasMoved(peer) && !(isReady && world.updated(peer))
    return { ...member, up: member.up.filter(({ peers = [] }) => !peers.some(isMoving)) }
  })
  return { ...view, members }
}
