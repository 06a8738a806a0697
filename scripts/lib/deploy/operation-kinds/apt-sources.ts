/** Configures Proxmox's package repositories before any package is installed. */
import { typicalTime } from '../../rollout/typical-times.ts'
import { isHostSelectedByOnlyOption } from '../../hosts/host-selection.ts'
import { setProxmoxRepository } from '../../hosts/client/packages.ts'
import type { DeployOperation, OperationKind } from '../../engine/operation-kind.ts'
import { awaitFirstAttempt, planPackageRetries } from './package-retries.ts'

export const aptSources: OperationKind = {
  plan({ run, facts, state }) {
    const retries = planPackageRetries({ run, facts, state })
    return [...facts.values()].flatMap(({ host, repositoryFiles: files }) => {
      const repository = run.target.repositories?.[host]
      if (files === undefined || repository === undefined || !isHostSelectedByOnlyOption(run, host)) return []
      return [switchRepository(host, repository, files, retries.has(host))]
    })
  },
}

function switchRepository(
  host: string,
  repository: string,
  files: readonly string[],
  isRetried: boolean,
): DeployOperation {
  const done = `switched to the ${repository} repositories`
  return {
    kind: 'apt-sources',
    subject: host,
    title: `switch to the ${repository} repositories (${files.join(', ')})`,
    done,
    hosts: [host],
    when: 'before-rollout',
    needsFreshFacts: true,
    supersedesReview: isRetried,
    duration: typicalTime('hostCommands'),
    async run({ run: { session, report } }) {
      const result = await awaitFirstAttempt({ report }, setProxmoxRepository(session, host, repository), isRetried)
      if (result === undefined) report({ kind: 'installing', host, detail: `${done} (${files.join(', ')})` })
      return result
    },
  }
}
