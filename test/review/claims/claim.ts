/** A sentence of a review, and how to find out on the hosts whether it is true. */
import * as assert from 'uvu/assert'
import type { Lab, LabEffect } from '../../../renderers/renderer.ts'
import type { FoundGuest, HostFolders } from './hosts.ts'

/** `check` gets the groups of `sentence`, and throws if the sentence is false. */
export type Claim = readonly [
  sentence: RegExp,
  check: (change: DeployedChange, ...groups: readonly string[]) => void | Promise<void>,
]

export interface DeployedChange {
  /** The effect that has the sentence. */
  readonly effect: LabEffect
  /** Copies of the hosts, from just before and after the deployment. Every disk and every application had data. */
  readonly old: HostFolders
  readonly now: HostFolders
  readonly labs: { readonly before: Lab; readonly after: Lab }
  /** The deployment's progress and report. */
  readonly printed: string
  /** Each guest as it was before the last deployment that found it, by VMID. */
  readonly lastSeen: ReadonlyMap<string, FoundGuest>
  secretValue(id: string): string
  /** Runs the nodes' backup jobs once. Returns the hosts afterwards, and the new backups. */
  runBackupJobs(): { readonly hosts: HostFolders; readonly created: readonly string[] }
  /** Deploys a revert, returns a copy of the hosts, and deploys the change again. */
  revert(): Promise<HostFolders>
}

export function findVmid({ labs }: DeployedChange, name: string): string {
  const host = labs.after.hosts[name] ?? labs.before.hosts[name]
  assert.ok(host?.guest, `${name} is not a guest`)
  return String(host.guest.vmid)
}

/** The guest before and after the change. It must exist at both times. */
export function findBothGuests(
  change: DeployedChange,
  name = change.effect.subject,
): readonly [FoundGuest, FoundGuest] {
  const [old, now] = [change.old, change.now].map((hosts) => hosts.findGuest(findVmid(change, name)))
  assert.ok(old && now, `${name} does not exist`)
  return [old, now]
}

export function assertBecomes(expected: boolean, change: DeployedChange, isSo: (hosts: HostFolders) => boolean): void {
  assert.equal({ before: isSo(change.old), after: isSo(change.now) }, { before: !expected, after: expected })
}

export function assertRemains(change: DeployedChange, isSo: (hosts: HostFolders) => boolean): void {
  assert.equal({ before: isSo(change.old), after: isSo(change.now) }, { before: true, after: true })
}

/** Takes "a, b and c" apart, also "the nodes a and b and the guest c". */
export function splitNames(list: string): readonly string[] {
  return list.replaceAll(/each of |the (?:node|guest|VM)s? /g, '').split(/, | and /)
}
