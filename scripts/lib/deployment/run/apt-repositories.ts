/** Configures Proxmox's package repositories before any package is installed. */
import { mapConcurrently } from '../map-concurrently.ts'
import { isSelectedByOnly } from '../host-selection.ts'
import type { DeployRequest } from '../request.ts'
import type { HostFacts } from '../state/facts.ts'
import type { LockedRun } from './run.ts'
import { setProxmoxRepository } from '../host/client/packages.ts'

export interface RepositoryChange {
  readonly host: string
  readonly repository: string
  /** The apt configuration files that change. */
  readonly files: readonly string[]
}

export function findRepositoryChanges(
  facts: ReadonlyMap<string, HostFacts>,
  request: Pick<DeployRequest, 'target' | 'only'>,
): readonly RepositoryChange[] {
  return [...facts.values()].flatMap(({ host, repositoryFiles: files }) => {
    const repository = request.target.repositories?.[host]
    return files === undefined || repository === undefined || !isSelectedByOnly(request, host)
      ? []
      : [{ host, repository, files }]
  })
}

/** Like installed packages, these changes remain if the run is rolled back. */
export async function applyRepositoryChanges(
  { session, report, progress }: LockedRun,
  changes: readonly RepositoryChange[],
): Promise<void> {
  await mapConcurrently(changes, async ({ host, repository, files }) => {
    await setProxmoxRepository(session, host, repository)
    progress.recorded.add(host)
    report({
      kind: 'installing',
      host,
      detail: `switched to the ${repository} repositories (${files.join(', ')})`,
    })
  })
}
