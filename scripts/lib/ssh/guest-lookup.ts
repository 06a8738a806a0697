/**
 * Asks a node about the guests that are about to be logged in to, so that no time is spent on one that is stopped.
 * Whether a run may pass over that guest is up to `findStoppedGuests`.
 */
import { failed, nullForFailure, type FailureError } from '../failure.ts'
import { hostUnreachableError } from './connect-errors.ts'
import { withTimeout, type SshConnection } from './connection.ts'
import type { JumpNode } from './guest-access.ts'
import hostKeysScript from './guest-host-keys.sh'
import { unavailableHostKeyError } from './guest-host-keys.ts'
import lookupScript from './guest-lookup.sh'
import listIdleGuestsScript from './list-idle-guests.sh'
import type { SocketDialer, SshTarget } from './login.ts'
import { rootShellCommand } from './remote.ts'

type Guest = Pick<SshTarget, 'host' | 'route'>

interface GuestReport {
  /** False if the node cannot tell. */
  readonly isStopped: boolean
  /** The current address for each one in the guest's configuration. */
  readonly addresses: ReadonlyMap<string, string>
}

interface Lookup {
  readonly guests: { readonly vmid: number; readonly requiredName: string }[]
  readonly replies: Promise<readonly string[]>
}

const unsentLookups = new WeakMap<SshConnection, Lookup>()

/** For a guest that quorate creates. Throws a FailureError if it is stopped. */
export async function queryGuestAddresses(guest: Guest, vmid: number, node: JumpNode) {
  const { isStopped, addresses } = await lookUpGuest(guest, vmid, node)
  if (isStopped) throw stoppedGuestError(guest, node)
  return addresses
}

/** A running guest accepts a connection sooner, so it costs its node nothing. An unused address needs seconds to fail. */
const dialPatienceMs = 250

/** For a guest whose login needs nothing from its node. The returned dialer throws a FailureError if the guest is stopped. */
export function dialUnlessStopped(guest: Guest, node: JumpNode, dial: SocketDialer): SocketDialer {
  const { vmid } = guest.route
  if (vmid === undefined) return dial
  return async (address, port) => {
    const socket = dial(address, port)
    const accepted = await withTimeout(socket, dialPatienceMs).catch(() => null)
    if (accepted !== null) return accepted

    const lookup = lookUpGuest(guest, vmid, node).catch(nullForFailure)
    const report = await Promise.race([lookup, socket.then(() => null).catch(() => lookup)])
    if (report?.isStopped !== true) return await socket
    socket.then((late) => late.destroy()).catch(() => {})
    throw stoppedGuestError(guest, node)
  }
}

/** The guests that ask in the same event loop turn share one call. No reply is kept, because a run may start a guest. */
async function lookUpGuest({ host, route }: Guest, vmid: number, { name, connection }: JumpNode): Promise<GuestReport> {
  const lookup = unsentLookups.getOrInsertComputed(connection, startLookup)
  // The lab may have the wrong VMID, and a node of another cluster may have a copy of the guest.
  const requiredName = name === route.via[0] && /^[\w-]+$/.test(host) ? host : '-'
  const index = lookup.guests.push({ vmid, requiredName }) - 1

  const reply = (await lookup.replies)[index] ?? ''
  const lines = [...reply.matchAll(/^address (\S+) (\S+)$/gm)]
  const addresses = new Map(lines.map(([, configured = '', current = '']) => [configured, current]))
  return { isStopped: reply === 'stopped\n', addresses }
}

function startLookup(connection: SshConnection): Lookup {
  const guests: Lookup['guests'] = []
  const send = async () => {
    await new Promise((resolve) => setImmediate(resolve))
    unsentLookups.delete(connection)
    const calls = guests.map(({ vmid, requiredName }) => `look_up_guest ${vmid} ${requiredName}\n`)
    const vmids = guests.map(({ vmid }) => vmid).join(' ')
    const findStopped = `find_stopped_guests ${vmids} <<'END'\n${listIdleGuestsScript.text}\nEND\n`
    const request = `${hostKeysScript.text}\n${lookupScript.text}\n${findStopped}${calls.join('')}`
    const { stdout } = await connection.exec(rootShellCommand(connection.endpoint), request, 30_000, [])
    return stdout.split(/^guest\n/m).slice(1)
  }
  return { guests, replies: send() }
}

/** It names the guest as its host, so that no other address or node is tried. */
function stoppedGuestError({ host, route }: Guest, { name }: JumpNode): FailureError {
  const { guest } = route
  if (guest?.tool === 'pct') return unavailableHostKeyError(host, guest, name, `container '${guest.vmid}' not running!`)
  const { failure, traits } = hostUnreachableError(host, route, `it is stopped on ${name}`)
  return failed('host-unreachable', failure.where, { ...failure, host, traits })
}
