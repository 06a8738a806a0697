/** Reports the options of disks, NICs and devices that are refused, endanger data or failover, or have no effect. */
import { errorFinding, hostLabPath, keyErrorFinding, warningFinding, type Finding, type Lab } from '../../renderer.ts'
import { chooseGuestAccess } from '../../shared/network/guest-networks.ts'
import { bindMountKind } from '../../shared/guests/devices.ts'
import { describeGuestKey, listGuestItems, parseGuestKey } from '../../shared/guests/keys.ts'
import type { GuestKeyKind } from '../../shared/guests/kind.ts'
import {
  describeSubOptionRisk,
  findSubOptionRefusal,
  formatSubOptionKey,
  formatSubOptionValue,
} from '../../shared/guests/sub-options.ts'
import { formatGuestReplicationJobs, listHaGuests } from '../ha/replication-jobs-and-ha-guests.ts'
import { toLabGuest } from './guest-spec.ts'
import { findTypeProblems, type DeclaredOption } from './option-problems.ts'
import type { VmOrContainerHost } from './select-guests.ts'

interface DeclaredSubOption extends DeclaredOption {
  readonly kind: GuestKeyKind
  /** The key of the hardware's line. */
  readonly owner: string
  readonly name: string
}

export function findSubOptionProblems(lab: Lab, host: VmOrContainerHost): readonly Finding[] {
  const declared = listGuestItems(toLabGuest(lab, host)).flatMap(
    ({ kind, key: owner, options = {}, path = [], optionsPath = [...path, 'options'] }) =>
      Object.entries(options).map(([name, value]) => ({
        kind,
        owner,
        name,
        key: formatSubOptionKey(owner, name),
        typed: value,
        value: formatSubOptionValue(name, value),
        path: [...optionsPath, name],
      })),
  )
  return declared.flatMap((option) => {
    const { kind, name, value, path } = option
    const at = hostLabPath(host, ...path)
    const refusal = findSubOptionRefusal(kind, name)
    if (refusal !== null) return [keyErrorFinding('option-refused', at, `"${name}" ${refusal.reason}`, refusal.help)]
    const mistyped = findTypeProblems(lab, host, option)
    if (mistyped.length > 0) return mistyped
    if (name === 'iothread' && value === '1') return findIgnoredIoThread(host, option)
    const hasIpv6 = host.addresses[path[1] ?? '']?.addresses.some(({ family }) => family === 6) === true
    if (name === 'ip6' && (hasIpv6 || !['auto', 'dhcp', 'manual'].includes(value)))
      return [
        errorFinding(
          'option-value',
          at,
          '"ip6" is auto, dhcp or manual, for a NIC without an IPv6 address',
          'remove it, and write the IPv6 address under "address"',
        ),
      ]
    return findRisk(lab, host, option)
  })
}

function findRisk(
  lab: Lab,
  host: VmOrContainerHost,
  { kind, owner, name, value, path }: DeclaredSubOption,
): readonly Finding[] {
  const risk = describeSubOptionRisk(name, value)
  if (risk === undefined) return []
  const at = hostLabPath(host, ...path)
  const message = `${describeGuestKey(owner)} of ${host.name} has ${name}=${value}, so ${risk}`
  if (name === 'replicate') {
    const isReplicated = listHaGuests(lab).some(
      (each) => each.host.name === host.name && formatGuestReplicationJobs(each) !== null,
    )
    return isReplicated && kind !== bindMountKind
      ? [
          errorFinding(
            'option-breaks-guest',
            at,
            `${message}, and the guest cannot start after a failover`,
            'remove "replicate" or "survives"',
          ),
        ]
      : []
  }
  const { networks } = chooseGuestAccess(lab, host)
  const carriesSsh = (networks.length > 0 ? networks : Object.keys(host.addresses)).every((each) => each === path[1])
  return name === 'link_down' && host.guest.os !== 'other' && carriesSsh
    ? [errorFinding('option-breaks-guest', at, `${message}, and quorate cannot log in`, 'remove "link_down"')]
    : [warningFinding('option-risky', at, message, `remove "${name}", unless that is intended`)]
}

/** The controller of a clone or an existing VM is not known here, so `deploy` checks it. */
function findIgnoredIoThread(host: VmOrContainerHost, { owner, path }: DeclaredSubOption): readonly Finding[] {
  const at = hostLabPath(host, ...path)
  const controller = host.guest.create?.options?.['scsihw'] ?? 'virtio-scsi-single'
  if (!parseGuestKey(owner).name.startsWith('scsi') || controller === 'virtio-scsi-single') return []
  const message = `"iothread" has no effect, because ${host.name} has the controller ${controller}`
  return [
    warningFinding(
      'no-effect',
      at,
      message,
      'write  scsihw: virtio-scsi-single  under create.options, or remove "iothread"',
    ),
  ]
}
