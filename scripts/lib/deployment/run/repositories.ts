/** Proxmox's package repositories, which are set before any package is installed. */
import { allOf } from '../all-of.ts'
import { isAsked } from '../only.ts'
import type { DeployRequest } from '../request.ts'
import type { Facts } from '../state/facts.ts'
import type { Begun } from './run.ts'
import { setProxmoxRepository } from '../host/client/packages.ts'

export interface RepositoryChange {
  readonly host: string
  readonly repository: string
  /** The files of apt that change. */
  readonly files: readonly string[]
}

export function findRepositoryChanges(
  facts: ReadonlyMap<string, Facts>,
  request: Pick<DeployRequest, 'target' | 'only'>,
): readonly RepositoryChange[] {
  return [...facts.values()].flatMap(({ host, repositoryFiles: files }) => {
    const repository = request.target.repositories?.[host]
    return files === undefined || repository === undefined || !isAsked(request, host)
      ? []
      : [{ host, repository, files }]
  })
}

/** They stay if the run is rolled back, as installed packages do. */
export async function setRepositories(
  { session, report, progress }: Begun,
  changes: readonly RepositoryChange[],
): Promise<void> {
  await allOf(changes, async ({ host, repository, files }) => {
    await setProxmoxRepository(session, host, repository)
    progress.recorded.add(host)
    report({
      kind: 'installing',
      host,
      detail: `uses the ${repository} repositories from now on (${files.join(', ')})`,
    })
  })
}
