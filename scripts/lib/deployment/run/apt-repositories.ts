/** Configures Proxmox's package repositories before any package is installed. */
import { mapConcurrently } from '../map-concurrently.ts'
import { isHostSelectedByOnlyOption } from '../host-selection.ts'
import type { DeployRequest } from '../request.ts'
import type { HostFacts } from '../state/facts.ts'
import type { LockedDeploymentRun } from './run.ts'
import { setProxmoxRepository } from '../host/client/packages.ts'

export interface AptRepositoryChange {
  readonly host: string
  readonly repository: string
  /** The apt configuration files that change. */
  readonly files: readonly string[]
}

export function findAptRepositoryChanges(
  facts: ReadonlyMap<string, HostFacts>,
  request: Pick<DeployRequest, 'target' | 'only'>,
): readonly AptRepositoryChange[] {
  return [...facts.values()].flatMap(({ host, repositoryFiles: files }) => {
    const repository = request.target.repositories?.[host]
    return files === undefined || repository === undefined || !isHostSelectedByOnlyOption(request, host)
      ? []
      : [{ host, repository, files }]
  })
}

/** Repository changes remain if the run is rolled back, as installed packages do. */
export async function applyAptRepositoryChanges(
  { session, report, progress }: LockedDeploymentRun,
  changes: readonly AptRepositoryChange[],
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
