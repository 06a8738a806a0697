/** One guest made on its node, started and reached. */
import type { NewGuest } from '../../../../renderers/renderer.ts'
import { FailureError } from '../../failure.ts'
import type { FailureCode } from '../../failure-codes.ts'
import type { Clock } from '../clock.ts'
import type { Report } from '../event.ts'
import { commandsOver, type Commands } from '../host/commands.ts'
import { runOn } from '../host/probe.ts'
import type { Session } from '../host/session.ts'
import { keepHostKeys } from './keep-host-keys.ts'
import { kindOf } from './unmade.ts'
import { imageBytes, volumesOf } from './volumes.ts'
import {
  queryGuestCreation,
  shutDownNewGuest,
  startGuestCreation,
  type GuestRecord,
} from '../host/client/proxmox-guests.ts'

export interface Making {
  readonly session: Session
  readonly clock: Clock
  readonly report: Report
  readonly keepLease: () => Promise<void>
}

/** A template of some hundred MiB comes over a slow line. */
const patienceMs = 1_800_000
/** Until a new guest's sshd answers: it makes its keys at the first start. */
const bootMs = 180_000

/** `isThere`: it exists, and is only started. Throws a FailureError; then its node says what there is of it, and the next run goes on from there. */
export async function makeGuest(tools: Making, host: string, guest: NewGuest, isThere: boolean): Promise<void> {
  const { session, report } = tools
  const { node } = guest
  const begun = tools.clock.now()
  if (!isThere) {
    const commands = commandsOver(session, tools.clock, tools.keepLease)
    await refuseLeftOver(commands, host, guest)
    await refuseLargeImage(commands, host, guest)
    await tools.keepLease()
  }
  report({ kind: 'guest', host, detail: isThere ? `is started on ${node}` : `is made: ${guest.title}` })
  await startGuestCreation(session, host, guest)
  await ended(tools, host, guest)
  session.renew(host)
  await reached(tools, host, guest)
  if (guest.tool === 'qm') await keepHostKeys(session, host)
  report({ kind: 'guest', host, detail: `answers after ${Math.round((tools.clock.now() - begun) / 1000)} s` })
}

/** What a run has brought nothing to is stopped, and stays. */
export async function stopGuest({ session, report }: Making, host: string, guest: NewGuest): Promise<void> {
  const { node } = guest
  await shutDownNewGuest(session, host, guest)
  const detail = `was made by this run, and holds nothing: it is stopped, and stays on ${node} as ${kindOf(guest)} for the next one`
  report({ kind: 'guest', host, detail })
}

async function ended({ session, clock, keepLease }: Making, host: string, guest: NewGuest): Promise<void> {
  const { node, vmid } = guest
  const began = clock.now()
  for (;;) {
    const { state, output, guest: found } = await queryGuestCreation(session, guest)
    if (state === 0) return
    if (state !== 'running') throw notMade(host, guest, output.trim(), found)
    if (clock.now() > began + patienceMs) {
      const next = `see on ${node}: cat /var/lib/quorate/making/${vmid}.log; then deploy again: it waits for the end`
      throw failure(
        'guest-create-timeout',
        host,
        `${node} is still making ${host} after half an hour`,
        `it goes on there by itself`,
        next,
      )
    }
    await keepLease()
    await clock.sleep(pauseAfter(clock.now() - began))
  }
}

function notMade(host: string, guest: NewGuest, said: string, found: GuestRecord | undefined): FailureError {
  const what = `${guest.node} did not make ${host} (${kindOf(guest)}): ${said}; ${whatExists(guest, found)}`
  const next = `fix that in guests/${host}.yaml or on ${guest.node}, and deploy again`
  return failure('guest-create-failed', host, what, `nothing was deployed to ${host}`, next)
}

function whatExists(guest: NewGuest, fact: GuestRecord | undefined): string {
  if (fact === undefined)
    return `whether ${kindOf(guest)} exists is not known, because /etc/pve is not mounted on ${guest.node}`
  if (fact.node === null) return `${kindOf(guest)} does not exist`
  const lock = fact.lock === null ? '' : `, and is locked (${fact.lock})`
  return `${kindOf(guest)} exists on ${fact.node}${lock}`
}

/** Proxmox VE would create the VM, fail to shrink its disk, and exit 0. */
async function refuseLargeImage(commands: Commands, host: string, { node, image }: NewGuest): Promise<void> {
  if (image === undefined) return
  const gibibytes = Math.ceil((await imageBytes(commands, node, image.volume)) / 2 ** 30)
  if (gibibytes <= image.diskGiB) return
  const what = `the image ${image.volume} needs ${gibibytes} GiB, and the disk of ${host} has ${image.diskGiB} GiB`
  throw failure(
    'guest-create-failed',
    host,
    what,
    'nothing was created',
    `write  disk: ${gibibytes}GiB  or more under "create" in guests/${host}.yaml`,
  )
}

/** Whoever had the number before has left them, and a restore or a later removal of the new guest would take them for its own. */
async function refuseLeftOver(commands: Commands, host: string, guest: NewGuest): Promise<void> {
  const { node, vmid } = guest
  const volumes = await volumesOf(commands, node, vmid)
  if (volumes.length === 0) return
  const few =
    volumes.length > 3 ? `${volumes.slice(0, 3).join(', ')} and ${volumes.length - 3} more` : volumes.join(', ')
  throw failure(
    'guest-conflict',
    host,
    `${host} is to have the number ${vmid}, and an earlier guest with it has left ${few}`,
    'nothing was made',
    `give ${host} another number in guests/${host}.yaml (quorate next vmid), or restore that guest, or remove what it left: on ${node}: pvesm free VOLUME`,
  )
}

/** Its sshd makes its keys at the first start. */
async function reached({ session, clock, keepLease }: Making, host: string, guest: NewGuest): Promise<void> {
  const began = clock.now()
  for (;;) {
    try {
      await runOn(host, session, [['true']])
      return
    } catch (error) {
      if (!(error instanceof FailureError)) throw error
      if (clock.now() > began + bootMs) {
        const now = `${kindOf(guest)} is running on ${guest.node}`
        const pin = guest.tool === 'qm' ? `; if its host key is not known, pin it: quorate trust ${host}=SHA256:…` : ''
        const next = `see on ${guest.node}: ${guest.tool} ${guest.tool === 'pct' ? 'enter' : 'terminal'} ${guest.vmid}${pin}; then deploy again`
        throw failure(
          'guest-unreachable',
          host,
          `${host} was made, and does not answer: ${error.failure.what}`,
          now,
          next,
        )
      }
    }
    await keepLease()
    await clock.sleep(pauseAfter(clock.now() - began))
    session.renew(host)
  }
}

/** A container is there within seconds, and a download takes minutes. Milliseconds. */
function pauseAfter(waitedMs: number): number {
  return Math.min(2000, 200 + waitedMs / 20)
}

function failure(code: FailureCode, host: string, what: string, now: string, next: string): FailureError {
  return new FailureError({ code, what, where: host, now, next }, 4)
}
