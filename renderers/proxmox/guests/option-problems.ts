/** Checks `create.options` and the options of disks, NICs and devices, also against the table of options. */
import { errorFinding, keyErrorFinding, warningFinding, type Finding, type Lab, type LabPath } from '../../renderer.ts'
import { nameCharacter } from '../../shared/formats/name-character.ts'
import { parseGuestKey, describeGuestKey, listGuestItems } from '../../shared/guests/keys.ts'
import {
  findBalloonFault,
  findLineOption,
  findOptionFault,
  findForbiddenCharacter,
  findOptionKeyRefusal,
  isValidOptionValue,
} from '../../shared/guests/option-checks.ts'
import { formatOptionValue, type GuestOptionValue } from '../../shared/guests/options.ts'
import { chooseGuestAccess } from '../../shared/network/attachments.ts'
import { bindMountKind } from '../../shared/guests/devices.ts'
import type { GuestKeyKind } from '../../shared/guests/kind.ts'
import {
  describeSubOptionRisk,
  findSubOptionRefusal,
  formatSubOptionKey,
  formatSubOptionValue,
} from '../../shared/guests/sub-options.ts'
import { acceptableErrorFinding, type Reporter } from '../../shared/model/findings.ts'
import { findReplicatedGuests } from '../ha/ha-guests.ts'
import { unlessEmpty } from '../../shared/collections.ts'
import { resolveGuestHardwareSpec, toLabGuest, type GuestWithCreateOptions } from './guest-spec.ts'
import { findSshKeyRefusal } from './user-data.ts'
import { listServiceOptionLines } from './guest-settings.ts'

interface DeclaredOption {
  /** The key of its line. */
  readonly key: string
  readonly typed: GuestOptionValue
  /** As Proxmox VE stores it. */
  readonly value: string
  /** In the guest's file. */
  readonly at: LabPath
}

export function checkCreateOptions(report: Reporter, host: GuestWithCreateOptions, lab: Lab): void {
  const { type, os, create } = host.guest
  if (create.options === undefined) return
  const serviceLines = listServiceOptionLines(lab, host)
  for (const [key, typed] of Object.entries(create.options)) {
    const item = report.at(key)
    const isUserName = type === 'vm' && /^[a-z_][\w.-]{0,31}$/.test(String(typed))
    const isAccount = key === 'ciuser' && (os === 'other' || isUserName)
    const refusal = isAccount ? null : (findSshKeyRefusal(host, key) ?? findOptionKeyRefusal(type, key, typed))
    if (refusal !== null) {
      item.keyError('option-refused', `"${key}" ${refusal.reason}`, refusal.help)
    } else if (serviceLines.some((line) => line.startsWith(`${key}: `))) {
      const message = `"guests" in services/proxmox.yaml already sets "${key}" for ${host.name}`
      item.keyError('option-set-twice', message, 'set it in only one of the two files')
    } else if (isValidOptionValue(key, typed)) {
      item.add(findTypeProblems(lab, host, { key, typed, value: formatOptionValue(key, typed), at: item.location }))
    } else {
      const character = findForbiddenCharacter(key, typed)
      const cause = character === undefined ? 'it is blank' : `it contains ${nameCharacter(character)}`
      const help = character === undefined ? `write a value, or remove "${key}"` : 'write one line of ASCII text'
      item.error('option-value', `Proxmox VE cannot store this value of "${key}", because ${cause}`, help)
    }
  }
}

/**
 * An error is only for what no guest can have been given. A guest that was set up by hand or by an earlier Proxmox VE
 * may have a value already, and then it is never sent. The dry run knows whether it is.
 */
function findTypeProblems(lab: Lab, host: GuestWithCreateOptions, option: DeclaredOption): readonly Finding[] {
  const { key, value, at } = option
  const { type, create } = host.guest
  const fault =
    findOptionFault({ name: host.name, type }, key, value, at.path.slice(0, -1).map(String)) ??
    (key === 'balloon' ? findLargeBalloon(lab, host, value) : null)
  if (fault === null) return findRetypedSwitch(lab, host, option)
  const { kind, message, help } = fault
  const unset = kind === 'misplaced' ? { canBeUnset: true as const } : {}
  if (kind === 'unknown') return [warningFinding('option-unknown', at, message, help)]
  if (kind === 'range' || (create.existing === true && parseGuestKey(key).owner === undefined)) {
    const createFinding = create.existing === true ? warningFinding : acceptableErrorFinding
    return [{ ...createFinding('option-rejected', at, message, help), ...unset }]
  }
  if (kind === 'type') return [errorFinding('option-value', at, message, help)]
  return [{ ...keyErrorFinding('option-refused', at, message, help), ...unset }]
}

function findLargeBalloon(lab: Lab, host: GuestWithCreateOptions, balloon: string) {
  const memory = String(findMemoryMiB(lab, host))
  const fault = findBalloonFault(host.name, new Map(Object.entries({ balloon, memory })))
  // Only "qm create" accepts it.
  const change =
    host.guest.create.clone === undefined ? 'changes either value' : 'creates the clone, or changes either value'
  return fault && { ...fault, message: `${fault.message}, so a deployment stops before it ${change}` }
}

/** A clone has its template's memory, and an existing guest its own. */
function findMemoryMiB(lab: Lab, host: GuestWithCreateOptions): number | undefined {
  const { clone, existing } = host.guest.create
  return clone !== undefined || existing === true ? host.memoryMiB : resolveGuestHardwareSpec(lab, host).memoryMiB
}

/** For a number, 0 does mean "off". Labels and notes are reported where YAML is read, which knows their spelling. */
function findRetypedSwitch(lab: Lab, host: GuestWithCreateOptions, option: DeclaredOption): readonly Finding[] {
  const { key, typed, value, at } = option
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
  return [acceptableErrorFinding('value-retyped', at, message, help)]
}

interface DeclaredSubOption extends DeclaredOption {
  readonly kind: GuestKeyKind
  /** The key of the hardware's line. */
  readonly owner: string
  readonly name: string
}

/** Reports the options of disks, NICs and devices that are refused, endanger data or failover, or have no effect. */
export function checkSubOptions(file: Reporter, host: GuestWithCreateOptions, lab: Lab): void {
  for (const item of listGuestItems(toLabGuest(lab, host))) {
    const { kind, key: owner, options = {}, path = [], optionsPath = [...path, 'options'] } = item
    for (const [name, typed] of Object.entries(options)) {
      const report = file.at(...optionsPath, name)
      const key = formatSubOptionKey(owner, name)
      const value = formatSubOptionValue(name, typed)
      checkSubOption(report, host, lab, { kind, owner, name, key, typed, value, at: report.location })
    }
  }
}

function checkSubOption(report: Reporter, host: GuestWithCreateOptions, lab: Lab, option: DeclaredSubOption): void {
  const { kind, name, value, at } = option
  const refusal = findSubOptionRefusal(kind, name)
  if (refusal !== null) return report.keyError('option-refused', `"${name}" ${refusal.reason}`, refusal.help)
  const mistyped = findTypeProblems(lab, host, option)
  if (mistyped.length > 0) return report.add(mistyped)
  if (name === 'iothread' && value === '1') return checkIoThread(report, host, option)
  const hasIpv6 = host.addresses[at.path[1] ?? '']?.addresses.some(({ family }) => family === 6) === true
  if (name === 'ip6' && (hasIpv6 || !['auto', 'dhcp', 'manual'].includes(value))) {
    const message = '"ip6" is auto, dhcp or manual, for a NIC without an IPv6 address'
    return report.error('option-value', message, 'remove it, and write the IPv6 address under "address"')
  }
  checkRisk(report, host, lab, option)
}

function checkRisk(report: Reporter, host: GuestWithCreateOptions, lab: Lab, option: DeclaredSubOption): void {
  const { kind, owner, name, value, at } = option
  const risk = describeSubOptionRisk(name, value)
  if (risk === undefined) return
  const message = `${describeGuestKey(owner)} of ${host.name} has ${name}=${value}, so ${risk}`
  if (name === 'replicate') {
    if (kind === bindMountKind || !findReplicatedGuests(lab).has(host.name)) return
    const help = 'remove "replicate" or "survives"'
    return report.error('option-breaks-guest', `${message}, and the guest cannot start after a failover`, help)
  }
  const { networks } = chooseGuestAccess(lab, host)
  const carriesSsh = (unlessEmpty(networks) ?? Object.keys(host.addresses)).every((each) => each === at.path[1])
  if (name === 'link_down' && host.guest.os !== 'other' && carriesSsh)
    return report.error('option-breaks-guest', `${message}, and quorate cannot log in`, 'remove "link_down"')
  report.warning('option-risky', message, `remove "${name}", unless that is intended`)
}

/** The controller of a clone or an existing VM is not known here, so `deploy` checks it. */
function checkIoThread(report: Reporter, host: GuestWithCreateOptions, { owner }: DeclaredSubOption): void {
  const controller = host.guest.create.options?.['scsihw'] ?? 'virtio-scsi-single'
  if (!parseGuestKey(owner).name.startsWith('scsi') || controller === 'virtio-scsi-single') return
  const message = `"iothread" has no effect, because ${host.name} has the controller ${controller}`
  report.warning('no-effect', message, 'write  scsihw: virtio-scsi-single  under create.options, or remove "iothread"')
}
