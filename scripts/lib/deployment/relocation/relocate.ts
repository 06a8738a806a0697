/** Renames and migrates guests before the first step. No rollback timer runs meanwhile, and no rollback undoes it. */
import { groupsOf } from '../../bundle/groups-of.ts'
import { FailureError, refusedRun } from '../../failure.ts'
import type { FailureCode } from '../../failure-codes.ts'
import { findRenameRefusals } from '../../rollout/rename-refusals.ts'
import { hostAway } from '../../rollout/safety/host-away.ts'
import { apiRows, bandwidthLimit, liveGuests, spareMemory, type LiveGuest } from '../cluster/api.ts'
import { readConfig } from '../cluster/config/config-files.ts'
import { keepHostKeys } from '../guests/keep-host-keys.ts'
import { commandsOver, printed, type Commands } from '../host/commands.ts'
import { untilClear } from '../host/until.ts'
import { isAsked } from '../only.ts'
import { reportWarnings } from '../run/report-warnings.ts'
import type { Begun, Run } from '../run/run.ts'
import { findGuestEdits, renamesIn, type GuestEdit } from '../state/guest-edits.ts'
import { heldRendering } from '../state/held.ts'
import type { Facts } from '../state/facts.ts'
import { healthBy } from '../upkeep/gate.ts'
import { findObstacles, type MigrationFacts } from './obstacles.ts'

export interface Relocation extends GuestEdit {
  readonly live: LiveGuest
  readonly restarts: boolean
}

/** A run that only looks holds no lock. */
type MaybeLocked = Run & Partial<Pick<Begun, 'keepLease'>>
type AllFacts = ReadonlyMap<string, Facts>

/** Only reads. Throws a FailureError (exit 4) if one of them is not safe. */
export async function planRelocations(run: MaybeLocked, facts: AllFacts): Promise<readonly Relocation[]> {
  const renames = renamesIn(facts)
  const [refusal] = renames.size === 0 ? [] : findRenameRefusals(renames, held(run, facts).hosts, run.renderers)
  if (refusal !== undefined)
    throw refusedRun('guest-rename-refused', refusal.why, refusal.host, refusal.waysOut.join('; or '))
  const edits = run.relocatesGuests === true ? findGuestEdits(facts, run.target) : []
  const commands = commandsOver(run.session, run.clock, () => Promise.resolve())
  const relocations: Relocation[] = []
  const asked = edits.filter(({ host, node, guest }) => [host, node, guest.node].some((name) => isAsked(run, name)))
  for (const edit of asked) {
    await run.keepLease?.()
    const { host, guest, node } = edit
    const live = [node, guest.node].every((name) => facts.has(name)) ? await findLive(commands, node, edit) : undefined
    if (live === undefined)
      throw refusedRun(
        'node-excluded',
        `${host} cannot be moved or renamed without ${node} and ${guest.node}`,
        host,
        'bring them back, or undo that edit',
      )
    const relocation = withoutPostponed(run, edit, live)
    refuseOutage(run, facts, relocation)
    if (relocation.needsMove) await refuseObstacles(run, commands, relocation, relocations)
    relocations.push(relocation)
  }
  return relocations
}

function held({ target }: Run, facts: AllFacts) {
  return heldRendering(target.lab, facts.values())
}

async function findLive(commands: Commands, node: string, { guest }: GuestEdit): Promise<LiveGuest | undefined> {
  return (await liveGuests(commands, node)).find(({ vmid }) => vmid === guest.vmid)
}

function migrateWords({ guest: { tool, vmid, node } }: GuestEdit): readonly string[] {
  return [tool, 'migrate', String(vmid), node, ...(tool === 'pct' ? ['--restart'] : ['--online', '--with-local-disks'])]
}

/** A container restarts to migrate, and a VM to get its new name. */
function withoutPostponed(run: Run, edit: GuestEdit, live: LiveGuest): Relocation {
  const { host, guest, node } = edit
  const restarts = live.isRunning && (guest.tool === 'pct' ? edit.needsMove : edit.needsRename)
  if (!restarts || (run.postponeRestarts !== true && guest.keepsRunning !== true)) return { ...edit, live, restarts }
  const command = guest.tool === 'pct' ? migrateWords(edit).join(' ') : `qm reboot ${guest.vmid}`
  const what = guest.tool === 'pct' ? `stays on ${node}` : 'keeps its old host name'
  reportWarnings(run, [`${host} is not restarted, so it ${what}. When it suits you, run on ${node}: ${command}`])
  return { ...edit, live, restarts: false, needsMove: edit.needsMove && guest.tool === 'qm' }
}

function listMargins(run: Run, facts: AllFacts, { host, node }: GuestEdit) {
  return hostAway(groupsOf(held(run, facts)), { [host]: node }, run.without)(host).groups
}

function refuseOutage(run: Run, facts: AllFacts, relocation: Relocation): void {
  const { host, restarts } = relocation
  const margins = restarts ? listMargins(run, facts, relocation) : []
  const below = margins.filter(({ group, during, needs }) => during < needs && !run.acceptOutage.includes(group))
  if (below.length === 0) return
  const groups = below.map(({ group }) => group).join(' ')
  throw refusedRun(
    'group-below-minimum',
    `the restart of ${host} would take ${groups} below its minimum`,
    host,
    `--accept-outage ${groups}`,
  )
}

/** `earlier`: guests that go to the same node take memory there, too. */
async function refuseObstacles(
  { session }: Run,
  commands: Commands,
  { host, guest, node, live }: Relocation,
  earlier: readonly Relocation[],
): Promise<void> {
  const read = async (on: string, script: string, path: string) =>
    printed(on, `reading ${path}`, await commands.ask(on, ['sh', '-c', `${script} "\${QUORATE_ROOT-}$1"`, 'sh', path]))
  const arriving = earlier.filter((each) => each.needsMove && each.guest.node === guest.node && each.live.isRunning)
  const taken = arriving.reduce((sum, each) => sum + each.live.memoryBytes, 0)
  const folder = guest.tool === 'pct' ? 'lxc' : 'qemu-server'
  const facts: MigrationFacts = {
    guest: live,
    definition: await read(node, 'cat', `/etc/pve/nodes/${node}/${folder}/${guest.vmid}.conf`),
    config: await readConfig(session, node),
    jobs: await apiRows(commands, node, `/nodes/${node}/replication`),
    target: {
      name: guest.node,
      storages: await apiRows(commands, guest.node, `/nodes/${guest.node}/storage`, '--enabled', '1'),
      interfaces: (await read(guest.node, 'ls', '/sys/class/net')).split('\n'),
      spareMemoryBytes: (await spareMemory(commands, guest.node)) - taken,
    },
  }
  const obstacles = findObstacles(facts)
  if (obstacles.length === 0) return
  const next = `write  node: ${node}  in guests/${host}.yaml again, fix that in a deployment of its own, and then move it`
  throw refusedRun(
    'guest-migration-blocked',
    `${host} cannot migrate to ${guest.node}: ${obstacles.join('; ')}`,
    host,
    next,
  )
}

/** For the outcome. */
export function noteRelocation({ progress }: Run, relocation: Relocation): void {
  if (!relocation.needsMove && !relocation.needsRename) return
  progress.relocated = { ...progress.relocated, [relocation.host]: describeRelocation(relocation) }
}

function describeRelocation({ host, guest, node, needsMove, needsRename, restarts }: Relocation): string {
  const actions = [
    ...(needsRename ? [`is renamed to ${host} in Proxmox VE`] : []),
    ...(needsMove ? [`migrates from ${node} to ${guest.node}`] : []),
  ]
  return `${actions.join(' and ')}${restarts ? ', with a restart' : ''}`
}

/** One guest at a time. Throws a FailureError; a run after a failure or a kill does what is left. */
export async function relocate(run: Run, commands: Commands, facts: AllFacts, relocation: Relocation): Promise<void> {
  const { host, guest, node, needsMove, needsRename, restarts, live } = relocation
  if (!needsMove && !needsRename) return
  const call = async (...words: readonly string[]) => printed(node, words.join(' '), await commands.run(node, words))
  const touched = new Set(listMargins(run, facts, relocation).map(({ group }) => group))
  const groups = groupsOf(held(run, facts)).filter(({ id }) => touched.has(id) && !run.acceptOutage.includes(id))
  const waitForHealth = (what: string, seconds: number) =>
    waitFor('guest-relocation-timeout', run, host, what, seconds, async () =>
      live.isRunning ? await healthBy(run.session, run.clock)(groups, run.without) : null,
    )
  await waitForHealth(`it is not safe to move or restart ${host}`, 60)
  run.report({ kind: 'guest', host, detail: describeRelocation(relocation) })
  const vmid = String(guest.vmid)
  if (needsRename && guest.tool === 'pct') await call('pct', 'set', vmid, '--hostname', host)
  if (needsRename && guest.tool === 'qm') {
    await keepHostKeys(run.session, host)
    await call('qm', 'set', vmid, '--name', host)
    if (restarts) await call('qm', 'reboot', vmid, '--timeout', '60')
  }
  // A container whose status is unknown counts as stopped. Without --restart, pct refuses it if it does run.
  const migration = migrateWords(relocation).filter((word) => restarts || word !== '--restart')
  if (needsMove) await call(...migration, ...(await bandwidthLimit(commands, node)))
  const goal = needsMove ? guest.node : node
  // For an HA guest the command only queues the migration.
  await waitFor(
    'guest-relocation-timeout',
    run,
    host,
    `${host} has not arrived on ${goal}`,
    live.ha === '' ? 120 : 3600,
    async () => {
      const now = await findLive(commands, goal, relocation)
      const isSettled = now?.lock === '' && now.isRunning === live.isRunning && !/migrate|relocate/.test(now.ha)
      return now?.node === goal && isSettled ? null : `it is on ${now?.node ?? 'no node'}; see the task log of ${node}`
    },
  )
  noteRelocation(run, relocation)
  run.session.renew(host)
  if (facts.has(host) && live.isRunning) await waitForLogin(run, commands, host)
  await waitForHealth(`the services of ${host} are not healthy on ${goal}`, 180)
}

async function waitForLogin(run: Run, commands: Commands, host: string): Promise<void> {
  await waitFor('guest-unreachable', run, host, `${host} does not answer`, 300, () =>
    commands.ask(host, ['true']).then(
      () => null,
      (error: unknown) => {
        if (!(error instanceof FailureError)) throw error
        run.session.renew(host)
        return error.failure.what
      },
    ),
  )
}

async function waitFor(
  code: FailureCode,
  run: MaybeLocked,
  host: string,
  what: string,
  seconds: number,
  obstacle: () => Promise<string | null>,
): Promise<void> {
  const why = await untilClear(run.clock, seconds, async () => {
    await run.keepLease?.()
    return await obstacle()
  })
  if (why === null) return
  const now = 'no step was begun, and a guest that has moved stays where it is'
  throw new FailureError({ code, what: `${what}: ${why}`, where: host, now, next: 'fix that, and deploy again' }, 4)
}
