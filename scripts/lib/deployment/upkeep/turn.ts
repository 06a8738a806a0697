/** One host's turn. It has no way back, so all of it can be done again: a run that finds it open goes through it once more. */
import { FailureError, type Failure } from '../../failure.ts'
import { backUp } from '../guests/back-up.ts'
import { printed } from '../host/commands.ts'
import { conditionOf, doOn, pendingOn, writeNote, type Condition } from './condition.ts'
import { demand, demandHealthy, demandSpare, stopped } from './gate.ts'
import { bringBack, clearNode, enterMaintenance, guestsOn } from './guests.ts'
import { pinNicNames } from './nic-names.ts'
import type { Note, OpenTurn } from './note.ts'
import { bringsKernel, mayRenameNics, objectionsTo, oneByOne } from './pending.ts'
import { whyNoRestart } from './plan.ts'
import type { UpkeepRequest } from './request.ts'
import { isProxmoxNode, lacksUpdates, placesOf, versionsOn } from './survey.ts'
import { isInWindow } from './window.ts'

/** Rented servers test their memory and controllers first. */
const bootSeconds = 900

/** Changes nothing on the host but its note. */
export async function openTurn(request: UpkeepRequest, host: string): Promise<void> {
  const guest = request.lab.hosts[host]?.guest
  if (request.backupFirst && guest?.backup !== undefined) {
    request.tell(host, 'is backed up')
    await backUp(request.commands, (await placesOf(request))[host] ?? guest.node, guest.vmid)
  }
  const guests = isProxmoxNode(request, host) ? await guestsOn(request, host) : { guests: [], managed: [] }
  await demandHealthy(request, host, `it is not safe to begin with ${host}`)
  const { note, boot, failed, busy } = await conditionOf(request, host)
  if (busy.length > 0) throw stopped('upkeep-blocked', `it is not safe to begin with ${host}: ${busy.join('; ')}`)
  // Before guests are moved, and while deployments can still free the room.
  if (note.kept !== undefined) await doOn(request, host, 'check_room')
  const programs = Object.fromEntries(request.programs.map(({ name, version }) => [name, version]))
  await writeNote(request, host, { ...note, turn: { boot, failed, programs, ...guests } })
}

/** How the host is afterwards. Throws a FailureError where it is not healthy: then its turn stays open. */
export async function finishTurn(request: UpkeepRequest, host: string): Promise<Condition> {
  const { note, boot } = await conditionOf(request, host)
  if (note.turn === undefined) throw stopped('upkeep-state-lost', `${host} has lost /var/lib/quorate/upkeep/note`)
  // Whatever has restarted it has stopped its guests.
  const turn = boot === note.turn.boot ? note.turn : { ...note.turn, isCleared: true }
  const hasRestarted = turn.kernel !== undefined && boot !== turn.boot
  if (!hasRestarted) await enterMaintenance(request, host, turn)
  await update(request, host, note, turn)
  if (!hasRestarted) await restart(request, host, turn)
  if (isProxmoxNode(request, host)) await bringBack(request, host, turn)
  await demandHealthy(request, host, `not all is healthy after the turn of ${host}`)
  return await closeTurn(request, host)
}

async function update(request: UpkeepRequest, host: string, { kept }: Note, turn: OpenTurn): Promise<void> {
  const bundle = request.target.hosts[host]!
  if (kept !== undefined) {
    const pending = await pendingOn(request, host, 'kept')
    const objections = objectionsTo(pending, bundle)
    if (objections.length > 0) throw stopped('package-plan-refused', objections.join('; '))
    // Before the packages, because anybody may reboot the host afterwards.
    if (mayRenameNics(pending)) await pinNicNames(request, host)
    if (bringsKernel(pending)) await doOn(request, host, 'pin')
    // It may have taken HA an hour to move its guests.
    if (turn.managed.length > 0) await demandSpare(request, host)
    for (const name of oneByOne(pending, bundle)) {
      request.tell(host, `updates ${name}`)
      await doOn(request, host, 'install', name)
      await demandWell(request, host, turn, `after the update of ${name}`)
    }
    request.tell(host, 'updates its packages')
    await doOn(request, host, 'install')
  }
  const versions = await versionsOn(request, host)
  for (const { name, version, install } of request.programs) {
    if ((versions[name] ?? version) === version || turn.programs?.[name] !== version) continue
    request.tell(host, `updates ${name} to ${version}`)
    printed(host, `the update of ${name} on ${host}`, await request.commands.run(host, install(host)))
  }
  await demandWell(request, host, turn, 'after its update')
}

async function restart(request: UpkeepRequest, host: string, before: OpenTurn): Promise<void> {
  const { lab, clock, unattended } = request
  const now = await conditionOf(request, host)
  const isLate = unattended && !isInWindow(lab.upkeep?.window, clock.now())
  if (now.restart.length === 0 || isLate || whyNoRestart(request, host, now) !== null) return
  if (now.newKernel !== null) await pinNicNames(request, host)
  const turn = { ...before, isCleared: true, boot: now.boot, kernel: now.newKernel ?? now.runningKernel }
  if (isProxmoxNode(request, host)) {
    await writeNote(request, host, { ...now.note, turn: { ...before, isCleared: true } })
    await clearNode(request, host, turn)
  }
  await demandSpare(request, host)
  await writeNote(request, host, { ...now.note, turn })
  request.tell(host, `restarts: ${now.restart.join('; ')}`)
  await doOn(request, host, 'restart', turn.kernel)
  request.tell(host, `waits for it to come back, for at most ${bootSeconds / 60} min`)
  const help =
    now.newKernel !== null && now.wayBack !== null
      ? `a power cycle brings ${now.runningKernel} back`
      : 'see its console'
  await demand(request, `${host} has not come back (${help})`, bootSeconds, async () =>
    (await conditionOf(request, host)).boot === now.boot ? 'it has not restarted' : null,
  )
  await demandWell(request, host, turn, 'after its restart')
}

/** No unit has failed that had not before, /etc/pve takes a write, and all groups are healthy but for guests that were shut down. */
async function demandWell(request: UpkeepRequest, host: string, turn: OpenTurn, when: string): Promise<void> {
  const what = `${host} is not healthy ${when}`
  const writes = [
    'sh',
    '-c',
    'cd "${QUORATE_ROOT-}/etc/pve" && test -e .version && mkdir -p quorate-upkeep && rmdir quorate-upkeep',
  ]
  await demand(request, what, bootSeconds, async () => {
    if (isProxmoxNode(request, host)) printed(host, 'writing to /etc/pve', await request.commands.run(host, writes))
    return (await conditionOf(request, host)).busy[0] ?? null
  })
  const places = turn.isCleared === true ? await placesOf(request) : {}
  await demandHealthy(
    request,
    host,
    what,
    Object.keys(places).filter((guest) => places[guest] === host),
  )
  await demand(request, what, 30, async () => {
    const failed = (await conditionOf(request, host)).failed.filter((unit) => !turn.failed.includes(unit))
    return failed.length === 0 ? null : `${failed.join(', ')} failed`
  })
}

async function closeTurn(request: UpkeepRequest, host: string): Promise<Condition> {
  const now = await conditionOf(request, host)
  const { turn, kept, ...rest } = now.note
  const at = request.clock.now()
  const tried = turn?.boot === now.boot ? undefined : turn?.kernel
  const isBad = tried !== undefined && tried !== now.runningKernel
  if (isBad) await doOn(request, host, 'pin')
  else if (now.isNewestRunning) await doOn(request, host, 'keep_kernel')
  const note = await writeNote(request, host, {
    ...rest,
    ...(kept === undefined ? {} : { round: kept, updated: at }),
    ...(kept === undefined || lacksUpdates(now, rest.held) ? {} : { current: kept }),
    ...(tried === undefined ? {} : { restarted: at }),
    ...(tried === undefined || !(isBad || now.isNewestRunning) ? {} : { badKernel: isBad ? tried : undefined }),
    restartDue: now.restart.length > 0 && !isBad ? now.boot : undefined,
  })
  await doOn(request, host, 'forget')
  if (!isBad) return { ...now, note }
  throw new BadKernel(
    {
      code: 'kernel-boot-failed',
      what: `${host} came back with the kernel ${now.runningKernel}, not with ${tried}`,
      where: host,
      now: 'it is healthy, and no other host gets that kernel',
      next: 'once there is a newer one, run "quorate upkeep --apply --fresh"; to try this one again, add --retry-kernel',
    },
    tried,
  )
}

/** The turn is over, and the run must not go on. */
export class BadKernel extends FailureError {
  readonly kernel: string

  constructor(failure: Failure, kernel: string) {
    super(failure, 4)
    this.kernel = kernel
  }
}
