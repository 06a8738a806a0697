/**
 * Describes the upgrade from a version that backed a guest up only if the lab asked for it. The running version reads the
 * old lab with its own default, so only the old jobs show which guests gain backups. Pure.
 */
import { defineEffect, setDifference, type Host, type Lab, type LabEffect } from '../../../renderers/renderer.ts'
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

  const isGain = ({ kind, subject }: LabEffect) => kind === 'backup-started' && gaining.includes(subject)
  const marked = effects.map((effect): LabEffect => (isGain(effect) ? { ...effect, severity: 'notice' } : effect))
  return [...splitNames(gaining).map(describeDefault), ...marked]
}

const defaultApplied = defineEffect('backup-default-applied', 'notice', 'Applies the new default for', 'setting')

function describeDefault(names: string): LabEffect {
  const detail = `This version of quorate backs these existing guests up by default: ${names}. To go without backups, write  backup: false  in a guest's file. The deployment stops if the job would prune a guest's earlier backups.`
  return { ...defaultApplied('"backup"', detail), secondary: true }
}

/** A review cuts long lines, and only counts the guests beyond the first dozen that share an effect. */
const maxNamesLength = 200

function splitNames(names: readonly string[]): readonly string[] {
  const lines: string[] = []
  for (const name of names) {
    const longer = `${lines.at(-1)}, ${name}`
    if (lines.length > 0 && longer.length <= maxNamesLength) lines[lines.length - 1] = longer
    else lines.push(name)
  }
  return lines
}
