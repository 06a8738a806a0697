/**
 * Renames and migrates guests before the first rollout step. These changes run without a rollback timer and are never
 * rolled back.
 */
import { listRenderedAvailabilityGroups } from '../../bundle/list-groups.ts'
import { FailureError, createRunRefusedError } from '../../failure.ts'
import type { FailureCode } from '../../failure-codes.ts'
import { findGuestRenameRefusals } from '../../rollout/rename-refusals.ts'
import { createHostDowntimeModel } from '../../rollout/safety/host-downtime.ts'
import {
  queryPveApi,
  queryPveBwlimitArgs,
  listClusterGuests,
  querySpareMemoryBytes,
  type PveClusterGuestSummary,
} from '../proxmox-cluster/pvesh-api.ts'
import { readPveConfigFiles } from '../proxmox-cluster/config/config-files.ts'
import { findViolatedAntiAffinityRules, parseAntiAffinityRules } from '../proxmox-guests/mobility/anti-affinity.ts'
import { parseGuestConfigSettings } from '../proxmox-guests/mobility/hardware-obstacles.ts'
import { queryProcessorDifference, usesHostProcessor } from '../proxmox-guests/mobility/processors.ts'
import { disableHostKeyRegeneration } from '../proxmox-guests/vm-host-keys.ts'
import { createHostCommandRunner, requireCommandSuccess, type HostCommandRunner } from '../host/command-runner.ts'
import { pollUntilNoBlockerRemains } from '../host/wait-until-clear.ts'
import { isHostSelectedByOnlyOption } from '../host-selection.ts'
import { reportDeploymentWarningsOnce } from '../run/report-warnings.ts'
import type { LockedDeploymentRun, DeploymentRun } from '../run/run.ts'
import { refuseAfterTimeLimit } from '../run/time-limit.ts'
import { findRenamedOrMovedGuests, collectGuestRenames, type GuestRenameOrMove } from '../state/guest-edits.ts'
import { rebuildDeployedStateFromManifests } from '../state/deployed-rendering.ts'
import type { HostFacts } from '../state/facts.ts'
import { createGroupHealthCheck } from '../upkeep/health-gates.ts'
import { findMigrationObstacles, type GuestMigrationPrecheckFacts } from './migration-obstacles.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'

export interface GuestMigrationOrRename extends GuestRenameOrMove {
  readonly live: PveClusterGuestSummary
  readonly restarts: boolean
}

/** A read-only run does not hold the lease. */
type MaybeLockedRun = DeploymentRun & Partial<Pick<LockedDeploymentRun, 'keepLease'>>
type AllFacts = ReadonlyMap<string, HostFacts>

/** Changes nothing. Throws a FailureError (exit 4) if a migration or rename is not safe. */
export async function planGuestMigrationsAndRenames(
  run: MaybeLockedRun,
  facts: AllFacts,
): Promise<readonly GuestMigrationOrRename[]> {
  const renames = collectGuestRenames(facts)
  const [refusal] =
    renames.size === 0 ? [] : findGuestRenameRefusals(renames, deployedLab(run, facts).hosts, run.renderers)
  if (refusal !== undefined)
    throw createRunRefusedError('guest-rename-refused', refusal.why, refusal.host, refusal.waysOut.join('; or '))
  const edits = run.relocatesGuests === true ? findRenamedOrMovedGuests(facts, run.target) : []
  const commands = createHostCommandRunner(run.session, run.clock, () => Promise.resolve())
  const relocations: GuestMigrationOrRename[] = []
  const selected = edits.filter(({ host, node, guest }) =>
    [host, node, guest.node].some((name) => isHostSelectedByOnlyOption(run, name)),
  )
  for (const edit of selected) {
    await run.keepLease?.()
    const { host, guest, node } = edit
    const live = [node, guest.node].every((name) => facts.has(name))
      ? await findClusterGuest(commands, node, edit)
      : undefined
    if (live === undefined)
      throw createRunRefusedError(
        'node-excluded',
        `${host} cannot be migrated or renamed without ${node} and ${guest.node}`,
        host,
        'bring the nodes back online, or undo the change',
      )
    const relocation = applyRestartPolicy(run, edit, live)
    refuseOutage(run, facts, relocation)
    if (relocation.needsMove) await refuseObstacles(run, commands, relocation, relocations, selected)
    relocations.push(relocation)
  }
  return relocations
}

function deployedLab({ target }: DeploymentRun, facts: AllFacts) {
  return rebuildDeployedStateFromManifests(target.lab, facts.values())
}

async function findClusterGuest(
  commands: HostCommandRunner,
  node: string,
  { guest }: GuestRenameOrMove,
): Promise<PveClusterGuestSummary | undefined> {
  return (await listClusterGuests(commands, node)).find(({ vmid }) => vmid === guest.vmid)
}

function migrateCommand({ guest: { tool, vmid, node } }: GuestRenameOrMove): readonly string[] {
  return [tool, 'migrate', String(vmid), node, ...(tool === 'pct' ? ['--restart'] : ['--online', '--with-local-disks'])]
}

/**
 * Skips the restart, with a warning, if restarts are postponed or the guest must keep running. A container needs a
 * restart to migrate, and a managed VM needs one to get its new name.
 */
function applyRestartPolicy(
  run: DeploymentRun,
  edit: GuestRenameOrMove,
  live: PveClusterGuestSummary,
): GuestMigrationOrRename {
  const { host, guest, node } = edit
  const takesNewName = edit.needsRename && run.target.hosts[host]?.os !== 'other'
  const restarts = live.isRunning && (guest.tool === 'pct' ? edit.needsMove : takesNewName)
  if (!restarts || (run.postponeRestarts !== true && guest.keepsRunning !== true)) return { ...edit, live, restarts }
  const command = guest.tool === 'pct' ? migrateCommand(edit).join(' ') : `qm reboot ${guest.vmid}`
  const what = guest.tool === 'pct' ? `stays on ${node}` : 'keeps its old host name'
  reportDeploymentWarningsOnce(run, [
    `${host} will not be restarted, so it ${what}. At a convenient time, run on ${node}: ${command}`,
  ])
  return { ...edit, live, restarts: false, needsMove: edit.needsMove && guest.tool === 'qm' }
}

function listGroupMargins(run: DeploymentRun, facts: AllFacts, { host, node }: GuestRenameOrMove) {
  return createHostDowntimeModel(
    listRenderedAvailabilityGroups(deployedLab(run, facts)),
    { [host]: node },
    run.without,
  )(host).groups
}

function refuseOutage(run: DeploymentRun, facts: AllFacts, relocation: GuestMigrationOrRename): void {
  const { host, restarts } = relocation
  const margins = restarts ? listGroupMargins(run, facts, relocation) : []
  const belowMin = margins.filter(({ group, during, needs }) => during < needs && !run.acceptOutage.includes(group))
  if (belowMin.length === 0) return
  const groups = belowMin.map(({ group }) => group).join(' ')
  throw createRunRefusedError(
    'group-below-minimum',
    `restarting ${host} would take ${groups} below its minimum`,
    host,
    `to accept the outage, add --accept-outage ${groups}`,
  )
}

/** `earlier` are the relocations planned so far. Guests that migrate to the same node also need memory there. `all` includes the later ones. */
async function refuseObstacles(
  { session, target }: DeploymentRun,
  commands: HostCommandRunner,
  { host, guest, node, live }: GuestMigrationOrRename,
  earlier: readonly GuestMigrationOrRename[],
  all: readonly GuestRenameOrMove[],
): Promise<void> {
  const read = async (on: string, script: string, path: string) =>
    requireCommandSuccess(
      on,
      `reading ${path}`,
      await commands.query(on, ['sh', '-c', `${script} "\${QUORATE_ROOT-}$1"`, 'sh', path]),
    )
  const arriving = earlier.filter((each) => each.needsMove && each.guest.node === guest.node && each.live.isRunning)
  const reservedBytes = arriving.reduce((sum, each) => sum + each.live.memoryBytes, 0)
  const folder = guest.tool === 'pct' ? 'lxc' : 'qemu-server'
  const definition = await read(node, 'cat', `/etc/pve/nodes/${node}/${folder}/${guest.vmid}.conf`)
  const config = await readPveConfigFiles(session, node)
  const findConflicts = async (rules: Readonly<Record<string, readonly number[]>>, moved: typeof all) => {
    if (!Object.values(rules).some((vmids) => vmids.includes(guest.vmid))) return []
    const placement = (await listClusterGuests(commands, node)).map(({ vmid, node: current }) => ({
      vmid,
      node: moved.find((each) => each.needsMove && each.guest.vmid === vmid)?.guest.node ?? current,
    }))
    return findViolatedAntiAffinityRules(rules, placement, guest.vmid, guest.node)
  }
  // Guests may swap nodes under the lab's rules, but HA checks its own rules at each migration.
  const conflictingRules = new Set([
    ...(await findConflicts(target.antiAffinity ?? {}, all)),
    ...(await findConflicts(parseAntiAffinityRules(config['ha/rules.cfg']), earlier)),
  ])
  const needsSameProcessor = live.isRunning && usesHostProcessor(parseGuestConfigSettings(definition))
  const facts: GuestMigrationPrecheckFacts = {
    guest: live,
    definition,
    config,
    conflictingRules: [...conflictingRules],
    processorDifference: needsSameProcessor ? await queryProcessorDifference(commands, node, guest.node) : null,
    jobs: await queryPveApi(commands, node, `/nodes/${node}/replication`),
    target: {
      name: guest.node,
      storages: await queryPveApi(commands, guest.node, `/nodes/${guest.node}/storage`, '--enabled', '1'),
      interfaces: (await read(guest.node, 'ls', '/sys/class/net')).split('\n'),
      spareMemoryBytes: (await querySpareMemoryBytes(commands, guest.node)) - reservedBytes,
    },
  }
  const obstacles = findMigrationObstacles(facts)
  if (obstacles.length === 0) return
  const next = `restore  node: ${node}  in guests/${host}.yaml, fix the problem in a separate deployment, then migrate the guest`
  throw createRunRefusedError(
    'guest-migration-blocked',
    `${host} cannot migrate to ${guest.node}: ${obstacles.join('; ')}`,
    host,
    next,
  )
}

/** Records the relocation for the run's outcome. */
export function recordGuestMigrationOrRename({ progress }: DeploymentRun, relocation: GuestMigrationOrRename): void {
  if (!relocation.needsMove && !relocation.needsRename) return
  progress.relocated = { ...progress.relocated, [relocation.host]: describeRelocation(relocation) }
}

function describeRelocation({ host, guest, node, needsMove, needsRename, restarts }: GuestMigrationOrRename): string {
  const actions = [
    ...(needsRename ? [`is renamed to ${host} in Proxmox VE`] : []),
    ...(needsMove ? [`migrates from ${node} to ${guest.node}`] : []),
  ]
  return `${actions.join(' and ')}${restarts ? ', with a restart' : ''}`
}

/**
 * Call for one guest at a time. Throws a FailureError on failure. After a failed or killed run, the next run does the
 * remaining work.
 */
export async function migrateOrRenameGuest(
  run: DeploymentRun,
  commands: HostCommandRunner,
  facts: AllFacts,
  relocation: GuestMigrationOrRename,
): Promise<void> {
  const { host, guest, node, needsMove, needsRename, restarts, live } = relocation
  if (!needsMove && !needsRename) return
  refuseAfterTimeLimit(run, `migrating or renaming ${host}`)
  const call = async (...args: readonly string[]) =>
    requireCommandSuccess(node, args.join(' '), await commands.run(node, args))
  const touched = new Set(listGroupMargins(run, facts, relocation).map(({ group }) => group))
  const groups = listRenderedAvailabilityGroups(deployedLab(run, facts)).filter(
    ({ id }) => touched.has(id) && !run.acceptOutage.includes(id),
  )
  const waitForHealth = (what: string, seconds: number) =>
    waitOrFail('guest-relocation-timeout', run, host, what, seconds, async () =>
      live.isRunning ? await createGroupHealthCheck(run.session, run.clock)(groups, run.without) : null,
    )
  await waitForHealth(`it is not safe to migrate or restart ${host}`, 60)
  run.report({ kind: 'guest', host, detail: describeRelocation(relocation) })
  const vmid = String(guest.vmid)
  if (needsRename && guest.tool === 'pct') await call('pct', 'set', vmid, '--hostname', host)
  if (needsRename && guest.tool === 'qm') {
    if (run.target.hosts[host]?.os !== 'other') await disableHostKeyRegeneration(run.session, host)
    await call('qm', 'set', vmid, '--name', host)
    if (restarts) await call('qm', 'reboot', vmid, '--timeout', String(60 * timeoutFactor(run.session, host)))
  }
  // A container with an unknown status counts as stopped. If it is running after all, pct refuses to migrate it without
  // --restart.
  const migration = migrateCommand(relocation).filter((word) => restarts || word !== '--restart')
  if (needsMove) await call(...migration, ...(await queryPveBwlimitArgs(commands, node)))
  const destination = needsMove ? guest.node : node
  // For an HA guest the command only queues the migration.
  await waitOrFail(
    'guest-relocation-timeout',
    run,
    host,
    `${host} has not finished migrating to ${destination}`,
    live.ha === '' ? 120 : 3600,
    async () => {
      const now = await findClusterGuest(commands, destination, relocation)
      const isSettled = now?.lock === '' && now.isRunning === live.isRunning && !/migrate|relocate/.test(now.ha)
      return now?.node === destination && isSettled
        ? null
        : `it is on ${now?.node ?? 'no node'}; check the task log of ${node}`
    },
  )
  recordGuestMigrationOrRename(run, relocation)
  run.session.reconnect(host)
  if (facts.has(host) && live.isRunning) await waitForLogin(run, commands, host)
  await waitForHealth(`the services of ${host} are not healthy on ${destination}`, 180)
}

async function waitForLogin(run: DeploymentRun, commands: HostCommandRunner, host: string): Promise<void> {
  await waitOrFail('guest-unreachable', run, host, `${host} is unreachable`, 300, () =>
    commands.query(host, ['true']).then(
      () => null,
      (error: unknown) => {
        if (!(error instanceof FailureError)) throw error
        run.session.reconnect(host)
        return error.failure.what
      },
    ),
  )
}

async function waitOrFail(
  code: FailureCode,
  run: MaybeLockedRun,
  host: string,
  what: string,
  seconds: number,
  obstacle: () => Promise<string | null>,
): Promise<void> {
  const reason = await pollUntilNoBlockerRemains(
    run.clock,
    seconds * timeoutFactor(run.session),
    async () => {
      await run.keepLease?.()
      return await obstacle()
    },
    { problem: what },
  )
  if (reason === null) return
  const now = 'no step was started; guests that have already migrated stay on their new nodes'
  throw new FailureError(
    { code, what: `${what}: ${reason}`, where: host, now, next: 'fix the problem and deploy again' },
    4,
  )
}
