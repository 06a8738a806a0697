/** What the steps of a rollout write, and where. Pure. */
import type { LabRendering } from '../bundle/rendering.ts'
import { formatWithPlaceholders } from '../bundle/text.ts'
import { findBundleFile } from '../hosts/state/bundle-lookup.ts'
import type { Rollout, Step } from '../rollout/rollout.ts'
import type { FileChange } from '../bundle/compare.ts'
import { isConfigOfGuest } from '../../../renderers/shared/guests/config-path.ts'

export function listPlannedChanges({ waves }: Pick<Rollout, 'waves'>): readonly FileChange[] {
  return waves.flat().flatMap(listChangesOfStep)
}

export function listChangesOfStep({ writes }: Pick<Step, 'writes'>): readonly FileChange[] {
  return writes.flatMap(({ changes }) => changes)
}

export function collectWrittenHosts(steps: readonly Step[]): ReadonlySet<string> {
  return new Set(steps.flatMap(({ writes }) => writes.map(({ host }) => host)))
}

export function changesGuestConfig({ writes }: Pick<Step, 'writes'>, vmid: number): boolean {
  return writes.some(({ changes }) => changes.some(({ path }) => isConfigOfGuest(path, vmid)))
}

/** Returns the contents of a file if the lab deploys it, or else null. */
export function plannedFileText({ hosts, contents }: LabRendering, host: string, path: string): string | null {
  const bundle = hosts[host]
  const file = bundle === undefined ? null : findBundleFile(bundle, path)
  return file === null ? null : formatWithPlaceholders(contents[file.content] ?? [])
}
