/** The calls to a node that only the destruction of a guest makes. */
import { parsePvePropertyString } from '../../../../renderers/shared/formats/parse-property-string.ts'
import type { ParsedGuestConfig } from '../../../../renderers/shared/formats/parse-guest-config.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import type { DestructionRecord } from '../../hosts/client/destructions.ts'
import { runOrFail, type HostCommandRunner } from '../../hosts/command-runner.ts'
import { kindOf, pmxcfsGuestPath, type LocatedGuest } from '../guest-kinds.ts'

/** That of "stopall", unless the guest has its own. */
const defaultShutdownSeconds = 180
/** The time that a run has, after the shutdown, to log in to every node. */
const loginSeconds = 120

const formatTimerName = ({ vmid }: LocatedGuest): string => `quorate-start-${vmid}`

/**
 * Makes the node start the guest again by itself. If the guest turns out to carry the connection to the nodes, no run
 * could do that.
 */
export async function armStartTimer(
  commands: HostCommandRunner,
  guest: LocatedGuest,
  { values }: ParsedGuestConfig,
): Promise<void> {
  const down = Number(parsePvePropertyString(values.get('startup') ?? '', 'order').get('down'))
  const seconds = (down > 0 ? down : defaultShutdownSeconds) + loginSeconds * timeoutFactor(commands, guest.node)

  const timer = ['--quiet', '--collect', `--unit=${formatTimerName(guest)}`, `--on-active=${Math.ceil(seconds)}`]
  const start = [kindOf(guest).tool, 'start', String(guest.vmid)]
  await runOrFail(
    commands,
    guest.node,
    ['systemd-run', ...timer, ...start],
    'setting a timer that starts the guest again',
  )
}

/** Stopping a timer fails if it has fired, or was never set. */
export async function disarmStartTimer(commands: HostCommandRunner, guest: LocatedGuest): Promise<void> {
  await commands.run(guest.node, ['systemctl', 'stop', `${formatTimerName(guest)}.timer`])
}

/** Arguments: the VMID, the record, the configuration that must be gone, and the command that removes it, if any. */
const removalScript = [
  'id=$1 record=$2 config=$3 && shift 3 && "$@" && cd "${QUORATE_ROOT-}/etc/pve" && [ ! -e "$config" ] && cd quorate',
  'rm -f "guests/$id" "files/$id" "volumes/$id" "recovery/$id" "relocations/$id"',
  'printf "%s\\n" "$record" >"destroyed/$id.new" && mv -f "destroyed/$id.new" "destroyed/$id"',
].join(' && ')

/**
 * Destroys the stopped guest with the volumes that its configuration names, and no others. The node records that in the
 * same task, because a later run could not tell a guest that was restored meanwhile from one that is still to be destroyed.
 */
export async function destroyAndRecord(
  commands: HostCommandRunner,
  guest: LocatedGuest,
  record: DestructionRecord,
): Promise<void> {
  const destroy = [kindOf(guest).tool, 'destroy', String(guest.vmid)]
  const args = [String(guest.vmid), JSON.stringify({ ...record, state: 'destroyed' }), pmxcfsGuestPath(guest)]
  await runOrFail(commands, guest.node, ['sh', '-c', removalScript, 'sh', ...args, ...destroy], destroy.join(' '))
}

/** For a guest that is gone, although its node has not recorded that. */
export async function recordAsDestroyed(
  commands: HostCommandRunner,
  { node, vmid }: Pick<LocatedGuest, 'node' | 'vmid'>,
  record: DestructionRecord,
): Promise<void> {
  const args = [String(vmid), JSON.stringify({ ...record, state: 'destroyed' }), '-']
  await runOrFail(
    commands,
    node,
    ['sh', '-c', removalScript, 'sh', ...args],
    `recording that guest ${vmid} is destroyed`,
  )
}
