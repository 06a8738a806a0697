/** Describes the networks that a guest joins or leaves, and its new addresses. */
import { defineEffect, type LabEffect } from '../../renderer.ts'
import { addedRemovedOrReaddressedNics } from '../../shared/guests/nic-changes.ts'
import { formatNicId, macKind, nicKind } from '../../shared/guests/nics.ts'
import { getsCloudInitDrive, resolveGuestSource } from '../guests/guest-source.ts'
import { observedChangeEffect } from '../guests/guest-transition.ts'
import { buildGuestNics } from '../guests/nics.ts'
import { inflect } from '../../shared/words.ts'
import { isRebootedByRename, type GuestChange } from './guest-pairs.ts'

const readdressed = defineEffect('guest-readdressed', 'info', 'Changes the network of', 'guest')

/** The host script gives the NICs of networks that go to those that come (guest-nics.sh). */
export function describeNicChanges(change: GuestChange): readonly LabEffect[] {
  const { name, old, next, lines } = change
  const changed = lines.filter(({ kind }) => kind === nicKind)
  const macs = lines.filter((line) => line.kind === macKind && line.next !== undefined)
  if (changed.length + macs.length === 0) return []
  const [oldNics, nics] = [buildGuestNics(old.lab, old.host), buildGuestNics(next.lab, next.host)]
  const listMissing = (side: 'old' | 'next') =>
    (side === 'old' ? nics : oldNics)
      .filter((nic) => changed.some((line) => line.name === formatNicId(nic) && line[side] === undefined))
      .map((nic) => `${nic.network} on ${formatNicId(nic)}`)
  const [coming, going] = [listMissing('old'), listMissing('next')]
  const networks = nics
    .filter((nic) => changed.some((line) => line.name === formatNicId(nic)))
    .map(({ network, at }) => `${network} (${at.join(' ').replaceAll('=', ' ')})`)
    .join(', ')
  const which = inflect(going, 'that NIC', 'those NICs')
  const fate = coming.length === 0 ? `loses ${which}` : `reuses ${which} for ${coming.join(', ')}`
  const sentences = [
    changed.some((line) => line.next !== undefined) && `${name} is connected to ${networks}.`,
    going.length > 0 && `${name} is disconnected from ${going.join(', ')}, and ${fate}.`,
    coming.length > going.length && 'A new NIC gets the lowest free number, and the other NICs keep theirs.',
    ...macs.map((line) => `${name} gets the MAC address ${line.next} on ${line.name}.`),
    describeUnreadAddresses(change),
  ]
  return [readdressed(name, sentences.filter(Boolean).join(' '))]
}

/** The step says that a guest reboots. This asks what the step would do to the VM without a cloud-init drive. */
function describeUnreadAddresses({ old, next }: GuestChange): string {
  const { lab, host, config } = next
  const hasDrive = host.guest.type === 'lxc' || getsCloudInitDrive(host, resolveGuestSource(lab, host))
  if (hasDrive === true || addedRemovedOrReaddressedNics(old.lines, next.lines).length === 0) return ''
  const { restarts } = observedChangeEffect(old.config, config, old.config.lines)
  const start = 'Without a cloud-init drive it sets its own addresses'
  if ((restarts !== undefined && restarts.byHand !== true) || isRebootedByRename(old.host, host)) return `${start}.`
  const isPlanned = hasDrive === null && config.byHand !== true
  return `${start}, and ${isPlanned ? 'the deployment skips the reboot' : 'is not rebooted'}.`
}
