/** Reports the keys and values of `create.options` that a guest cannot have, and what the table of options rules out. */
import { errorFinding, hostLabPath, keyErrorFinding, warningFinding, type Finding, type Lab } from '../../renderer.ts'
import { nameCharacter } from '../../shared/formats/name-character.ts'
import { parseGuestKey } from '../../shared/guests/keys.ts'
import { findBalloonFault, findLineOption, findOptionFault } from '../../shared/guests/option-faults.ts'
import {
  findForbiddenCharacter,
  findOptionKeyRefusal,
  isValidOptionValue,
} from '../../shared/guests/option-refusals.ts'
import { formatOptionValue, type GuestOptionValue } from '../../shared/guests/options.ts'
import { resolveGuestHardwareSpec } from './guest-spec.ts'
import type { VmOrContainerHost } from './select-guests.ts'
import { listServiceOptionLines } from './service-options.ts'

export interface DeclaredOption {
  /** The key of its line. */
  readonly key: string
  readonly typed: GuestOptionValue
  /** As Proxmox VE stores it. */
  readonly value: string
  /** In the guest's file. */
  readonly path: readonly (string | number)[]
}

export function findOptionProblems(lab: Lab, host: VmOrContainerHost): readonly Finding[] {
  const options = host.guest.create?.options
  if (options === undefined) return []
  const serviceLines = listServiceOptionLines(lab, host)
  return Object.entries(options).flatMap(([key, value]) => {
    const at = hostLabPath(host, 'create', 'options', key)
    const isUserName = host.guest.type === 'vm' && /^[a-z_][\w.-]{0,31}$/.test(String(value))
    const isAccount = key === 'ciuser' && (host.guest.os === 'other' || isUserName)
    const refusal = isAccount ? null : findOptionKeyRefusal(host.guest.type, key, value)
    if (refusal !== null) return [keyErrorFinding('option-refused', at, `"${key}" ${refusal.reason}`, refusal.help)]
    if (serviceLines.some((line) => line.startsWith(`${key}: `))) {
      const message = `"guests" in services/proxmox.yaml already sets "${key}" for ${host.name}`
      return [keyErrorFinding('option-set-twice', at, message, 'set it in only one of the two files')]
    }
    if (isValidOptionValue(key, value))
      return findTypeProblems(lab, host, {
        key,
        typed: value,
        value: formatOptionValue(key, value),
        path: ['create', 'options', key],
      })
    const character = findForbiddenCharacter(key, value)
    const [cause, help] =
      character === undefined
        ? ['it is blank', `write a value, or remove "${key}"`]
        : [`it contains ${nameCharacter(character)}`, 'write one line of ASCII text']
    return [errorFinding('option-value', at, `Proxmox VE cannot store this value of "${key}", because ${cause}`, help)]
  })
}

/**
 * An error is only for what no guest can have been given. A guest that was set up by hand or by an earlier Proxmox VE
 * may have a value already, and then it is never sent. The dry run knows whether it is.
 */
export function findTypeProblems(lab: Lab, host: VmOrContainerHost, option: DeclaredOption): readonly Finding[] {
  const { key, value, path } = option
  const { type, create } = host.guest
  const at = hostLabPath(host, ...path)
  const fault =
    findOptionFault({ name: host.name, type }, key, value) ??
    (key === 'balloon' ? findLargeBalloon(lab, host, value) : null)
  if (fault === null) return findRetypedSwitch(lab, host, option)
  const { kind, message, help } = fault
  const unset = kind === 'misplaced' ? { canBeUnset: true as const } : {}
  if (kind === 'unknown') return [warningFinding('option-unknown', at, message, help)]
  if (kind === 'range' || (create?.existing === true && parseGuestKey(key).owner === undefined))
    return [{ ...warningFinding('option-rejected', at, message, help), ...unset }]
  return [
    kind === 'type'
      ? errorFinding('option-value', at, message, help)
      : { ...keyErrorFinding('option-refused', at, message, help), ...unset },
  ]
}

function findLargeBalloon(lab: Lab, host: VmOrContainerHost, balloon: string) {
  const memory = String(findMemoryMiB(lab, host))
  const fault = findBalloonFault(host.name, new Map(Object.entries({ balloon, memory })))
  // Only "qm create" accepts it.
  const change =
    host.guest.create?.clone === undefined ? 'changes either value' : 'creates the clone, or changes either value'
  return fault && { ...fault, message: `${fault.message}, so a deployment stops before it ${change}` }
}

/** A clone has its template's memory, and an existing guest its own. */
function findMemoryMiB(lab: Lab, host: VmOrContainerHost): number | undefined {
  const { create = {} } = host.guest
  if (create.clone !== undefined || create.existing === true) return host.memoryMiB
  return resolveGuestHardwareSpec(lab, { ...host, guest: { ...host.guest, create } }).memoryMiB
}

/** For a number, 0 does mean "off". Labels and notes are reported where YAML is read, which knows their spelling. */
function findRetypedSwitch(
  lab: Lab,
  host: VmOrContainerHost,
  { key, typed, value, path }: DeclaredOption,
): readonly Finding[] {
  const { kind, name } = findLineOption(host.guest.type, key) ?? {}
  const isSwitch = /^(?:true|false|on|off|yes|no)$/i.test(String(typed))
  const isNumber = kind === 'integer' || kind === 'number'
  const isText = (kind === 'text' || kind === 'list') && name !== 'description'
  if (!isSwitch || !((value === '1' && (isNumber || isText)) || (value === '0' && isText))) return []
  const memory = key === 'balloon' ? findMemoryMiB(lab, host) : undefined
  const meant =
    memory === undefined
      ? `the ${isNumber ? 'number' : 'value'} that you mean`
      : ` balloon: ${memory}  to let the VM keep its memory`
  const message = `"${name}" is written as ${typed}, but the host gets ${value}${key === 'balloon' ? ', which is a minimum memory of 1 MiB' : ''}`
  const help = `write ${meant}, or  ${name}: ${value}  to keep what the host gets`
  return [warningFinding('value-retyped', hostLabPath(host, ...path), message, help)]
}
