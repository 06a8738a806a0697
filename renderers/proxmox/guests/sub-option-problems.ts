/** Reports the options of disks, NICs and devices that are refused, endanger data or failover, or have no effect. */
import { errorFinding, hostLabPath, keyErrorFinding, warningFinding, type Finding, type Lab } from '../../renderer.ts'
import { chooseGuestAccess } from '../../shared/network/guest-networks.ts'
import { formatGuestReplicationJobs, listHaGuests } from '../ha/replication-jobs-and-ha-guests.ts'
import { describeHardwareKey } from './hardware-lines.ts'
import type { VmOrContainerHost } from './select-guests.ts'
import {
  describeSubOptionRisk,
  findSubOptionRefusal,
  listDeclaredSubOptions,
  type DeclaredSubOption,
} from './sub-options.ts'

export function findSubOptionProblems(lab: Lab, host: VmOrContainerHost): readonly Finding[] {
  return listDeclaredSubOptions(lab, host).flatMap((option) => {
    const { place, name, value, path } = option
    const at = hostLabPath(host, ...path)
    const refusal = findSubOptionRefusal(place, name)
    if (refusal !== null) return [keyErrorFinding('option-refused', at, `"${name}" ${refusal.reason}`, refusal.help)]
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
  { place, owner, name, value, path }: DeclaredSubOption,
): readonly Finding[] {
  const risk = describeSubOptionRisk(name, value)
  if (risk === undefined) return []
  const at = hostLabPath(host, ...path)
  const message = `${describeHardwareKey(owner)} of ${host.name} has ${name}=${value}, so ${risk}`
  if (name === 'replicate') {
    const isReplicated = listHaGuests(lab).some(
      (each) => each.host.name === host.name && formatGuestReplicationJobs(each) !== null,
    )
    return isReplicated && place !== 'bindMounts'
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
  if (!/^(?:drive|nodedisk)\/(?:scsi|virtio)/.test(owner))
    return [
      keyErrorFinding(
        'option-refused',
        at,
        `"iothread" works only for SCSI and VirtIO disks, and not for ${describeHardwareKey(owner)} of ${host.name}`,
        'remove it',
      ),
    ]
  if (owner.includes('/virtio') || controller === 'virtio-scsi-single') return []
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
