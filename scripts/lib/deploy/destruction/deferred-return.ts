/**
 * A guest is restored before the steps, because its files can only be compared once it runs. If it needs a storage, a
 * bridge, a folder or an address that the steps provide, the lab is deployed without it first, and then again.
 */
import { mapValues, unlessEmpty, omitUndefined, unique } from '../../../../renderers/shared/collections.ts'
import { isGuestConfigPath } from '../../../../renderers/shared/guests/config-path.ts'
import { parseGuestLines } from '../../../../renderers/shared/guests/keys.ts'
import type { OrderedGuest } from '../../../../renderers/shared/model/ordered-guest.ts'
import { pluralize } from '../../../../renderers/shared/words.ts'
import type { DeployOutcome, HostDeployOutcome, OperationOutcome } from '../../engine/outcome.ts'
import type { DeployRequest } from '../../engine/request.ts'
import type { DeploymentRun } from '../../engine/run.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import { FailureError, nothingChangedMessage, type Failure } from '../../failure.ts'
import type { FailureCode } from '../../failure-codes.ts'
import { operationId } from '../../hosts/operations/operation.ts'
import { listGuestHardwareStates } from '../../proxmox/guests/hardware-state.ts'
import { findPathProblems } from '../../proxmox/guests/passthrough/missing-paths.ts'
import { isStorageSecret } from '../refusals/config-changes.ts'
import { listPlannedChanges } from '../step-writes.ts'
import { listNicBridges, listNicAddresses } from '../../proxmox/guests/needs/nic-addresses.ts'

/** Ends a run while it is planned. */
export class DeferredReturnError extends Error {
  readonly guests: readonly OrderedGuest[]

  constructor(guests: readonly OrderedGuest[]) {
    super('guests can only be restored after the steps')
    this.guests = guests
  }
}

export async function deployWithDeferredReturns(
  request: DeployRequest,
  deploy: (request: DeployRequest) => Promise<DeployOutcome>,
): Promise<DeployOutcome> {
  let guests: readonly OrderedGuest[]
  try {
    return await deploy({ ...request, canDeferReturns: true })
  } catch (error) {
    if (!(error instanceof DeferredReturnError)) throw error
    guests = error.guests
  }

  const names = guests.map(({ name }) => name)
  const note = `the restore of ${names.join(', ')}, which comes after the other changes because it needs them`
  request.report({ kind: 'waiting', detail: `postponing ${note}` })

  // The first attempt has compared the whole rollout with the review, and has checked the names of the outages.
  const { outageNames: _outageNames, ...checked } = request
  const unreviewed = { ...checked, reviewed: null }
  const first = await deploy({
    ...unreviewed,
    without: [...request.without, ...names],
    skipReasons: { ...request.skipReasons, ...Object.fromEntries(names.map((name) => [name, 'not restored yet'])) },
    unrestoredVmids: [...(request.unrestoredVmids ?? []), ...guests.map(({ vmid }) => vmid)],
  })

  if (!request.apply) return { ...first, unchecked: [...(first.unchecked ?? []), note] }
  if (first.exit !== 0 && first.isOtherwiseDeployed !== true) return first
  return joinOutcomes(first, await deploy({ ...unreviewed, retriesApplications: false }))
}

const storageCodes: readonly FailureCode[] = ['storage-unavailable', 'backup-not-found', 'backup-storage-unreadable']

/** Whether the steps may resolve the refusal of a guest's restore. Pure. */
export function mayStepsResolve(state: RolloutState, guest: OrderedGuest, error: unknown): boolean {
  if (!(error instanceof FailureError)) return false
  const { code } = error.failure
  const paths = listPlannedChanges(state.rollout).map(({ path }) => path)

  if (storageCodes.includes(code))
    return (
      state.membershipPlan !== null || paths.some((path) => path === '/etc/pve/storage.cfg' || isStorageSecret(path))
    )
  if (code !== 'address-in-use' || !paths.some(isGuestConfigPath)) return false

  const others = listGuestHardwareStates(state.facts, state.target, Object.values(state.before))
  const addresses = others.flatMap(({ actual, wanted }) => (wanted.size === 0 ? [] : listNicAddresses(actual)))
  return addresses.some(({ ip }) => guest.addresses.includes(ip))
}

/** Whether the guest could not start now, for lack of something that the steps may add. `bridges` are those of its backup. */
export async function needsStepsToStart(
  { commands }: DeploymentRun,
  { rollout, target }: RolloutState,
  { name, node }: OrderedGuest,
  bridges: readonly string[],
): Promise<boolean> {
  const { settings = [], nodePaths = [] } = target.guests?.[name] ?? {}
  const changes = listPlannedChanges(rollout).filter(({ host }) => host !== name)
  if (changes.length > 0 && (await findPathProblems(commands, node, nodePaths)).length > 0) return true
  if (changes.every(({ host, path }) => host !== node || path.startsWith('/etc/pve/'))) return false

  const labBridges = listNicBridges(parseGuestLines(settings.join('\n')))
  for (const bridge of unique([...labBridges, ...bridges]))
    if ((await commands.query(node, ['ip', 'link', 'show', 'dev', bridge])).exit !== 0) return true
  return false
}

/** The IDs of steps are those of one rollout, so the first one appears as an operation. Pure. */
function joinOutcomes(first: DeployOutcome, second: DeployOutcome): DeployOutcome {
  const confirmed = first.steps.filter(({ outcome }) => outcome === 'confirmed')
  const done = `${pluralize(confirmed.length, 'step')} confirmed before the restore`
  const subject = { kind: 'prepare-restore', subject: 'all hosts' }
  const rollout: OperationOutcome = {
    ...subject,
    id: operationId(subject),
    title: 'deploy what the restore needs',
    when: 'before-rollout',
    ...(confirmed.length === 0 ? { outcome: 'nothing-to-do' } : { outcome: 'done', result: done }),
  }
  const earlier = (first.operations ?? [])
    .filter(({ id, routine }) => routine !== true || !second.operations?.some((each) => each.id === id))
    .map(({ steps: _steps, ...operation }): OperationOutcome => ({ ...operation, when: 'before-rollout' }))

  const hosts = { ...second.hosts }
  for (const [host, outcome] of Object.entries(first.hosts))
    if (outcome.outcome === 'applied') hosts[host] = joinHostOutcomes(outcome, hosts[host])

  const addState = <Cause extends Failure>(cause: Cause): Cause => ({
    ...cause,
    now: cause.now === nothingChangedMessage ? `${done}, which has not begun` : `${done}; after that, ${cause.now}`,
  })
  const join = <Item>(select: (outcome: DeployOutcome) => readonly Item[] | undefined) =>
    unlessEmpty(unique([first, second].flatMap((outcome) => select(outcome) ?? [])))
  const destroyed = { ...first.destroyed, ...second.destroyed }
  const repairedUnits = mapValues(
    { ...first.repairedUnits, ...second.repairedUnits },
    (_, host) => join(({ repairedUnits: units }) => units?.[host]) ?? [],
  )

  return omitUndefined({
    ...first,
    ...second,
    hosts,
    operations: [rollout, ...earlier, ...(second.operations ?? [])],
    ...(Object.keys(destroyed).length > 0 && { destroyed }),
    ...(Object.keys(repairedUnits).length > 0 && { repairedUnits }),
    leftOut: second.leftOut,
    isOtherwiseDeployed: second.isOtherwiseDeployed,
    failure: second.failure && addState(second.failure),
    refusals: second.refusals?.map(addState),
    warnings: join(({ warnings }) => warnings),
    adopted: join(({ adopted }) => adopted),
    packages: join(({ packages }) => packages),
    left: join(({ left }) => left),
    broken: join(({ broken }) => broken),
  })
}

function joinHostOutcomes(applied: HostDeployOutcome, later: HostDeployOutcome = applied): HostDeployOutcome {
  if (later === applied) return applied
  if (later.outcome === 'unchanged') return { ...applied, ...later, outcome: 'applied', detail: applied.detail }
  return { ...applied, ...later, detail: `${applied.detail}; after the restore: ${later.detail}` }
}
