/** Finds the offline storages for guests, which `status` must show even for a node without a health check. */
import type { PveQueryRunner } from '../pvesh.ts'
import { listNodeStorages } from '../storages.ts'
import type { HostFacts } from '../../hosts/state/facts.ts'
import { nullForFailure } from '../../failure.ts'

/** Leaves out a storage that a finding of the health check names, because that says more. */
export async function queryStorageProblems(
  commands: PveQueryRunner,
  { host, healthCheck }: Pick<HostFacts, 'host' | 'healthCheck'>,
): Promise<readonly { readonly host: string; readonly problem: string }[]> {
  const storages = await listNodeStorages(commands, host).catch(nullForFailure)
  if (storages === null) return [{ host, problem: 'its storages cannot be listed; see "pvesm status"' }]
  const isReported = (id: string) =>
    healthCheck?.findings.some(
      (text) => text.split(/[\s",:;()]+/).includes(id) && /is missing|is not active/.test(text),
    )
  return storages
    .filter(({ isActive, content }) => !isActive && (content.includes('images') || content.includes('rootdir')))
    .filter(({ id }) => isReported(id) !== true)
    .map(({ id }) => ({ host, problem: `the storage "${id}" is offline; see "pvesm status"` }))
}
