/**
 * Describes the upgrade from a version that backed a guest up only if the lab asked for it. The running version reads the
 * old lab with its own default, so only the old jobs show which guests gain backups. Pure.
 */
import { setDifference, type Host, type Lab, type LabEffect } from '../../../renderers/renderer.ts'
import { mapValues } from '../../../renderers/shared/collections.ts'
import { isBackedUpByDefault } from '../../../renderers/shared/model/backups.ts'
import type { BackedUpVmids } from '../bundle/guests/backed-up-vmids.ts'

/**
 * The guests that the running version would back up by default in `before`, although no job has listed them. A guest that
 * something else keeps out of its job, before and after the change, does not count.
 */
export function listVmidsWithoutDefaultBackups(before: Lab, after: Lab, listed: BackedUpVmids): readonly number[] {
  const withheld = setDifference(listVmidsWithDefault(after), listed.after)
  return setDifference(listVmidsWithDefault(before), [...listed.before, ...withheld])
}

function listVmidsWithDefault(lab: Lab): readonly number[] {
  const guests = Object.values(lab.hosts).filter((host) => isBackedUpByDefault(lab, host))
  return guests.flatMap(({ guest }) => guest?.vmid ?? [])
}

/** Returns the lab as its own version understood it. */
export function withoutDefaultBackups(lab: Lab, vmids: readonly number[]): Lab {
  if (vmids.length === 0) return lab

  const turnOff = (host: Host): Host =>
    host.guest !== null && vmids.includes(host.guest.vmid) ? { ...host, guest: { ...host.guest, backup: false } } : host
  return { ...lab, hosts: mapValues(lab.hosts, turnOff) }
}

/** Turns the start of backups into a warning for the guests whose files have not asked for them. */
export function warnAboutDefaultBackups(
  effects: readonly LabEffect[],
  after: Lab,
  vmids: readonly number[],
): LabEffect[] {
  const gaining = Object.values(after.hosts)
    .filter((host) => vmids.includes(host.guest?.vmid ?? NaN) && isBackedUpByDefault(after, host))
    .map(({ name }) => name)

  return effects.map((effect) => {
    if (effect.kind !== 'backup-started' || !gaining.includes(effect.subject)) return effect
    const cause = 'This version of quorate does that by default, which needs space on the storage.'
    const pruning = 'The deployment stops if the job would prune backups that the guest already has.'
    const detail = `${effect.detail} ${cause} ${pruning} To go without backups, write  backup: false  in its file.`
    return { ...effect, severity: 'notice', detail }
  })
}
