/** Queries the state of the hosts for `status`, `drift` and `site --live`. */
import { resolve } from 'node:path'
import { renderLabOrThrow } from '../lib/bundle/load-lab.ts'
import { loadServiceRenderers } from '../lib/definition/load-renderers.ts'
import { queryLabDriftStatus, type LabDriftStatus } from '../lib/procedures/status/drift.ts'
import { refuseUnknownHostNames } from '../lib/bundle/select-hosts.ts'
import { mergeOldAndNewSshRoutes } from '../lib/ssh/routes.ts'
import type { LabRendering } from '../lib/bundle/rendering.ts'
import type { SecretsReader } from '../lib/procedures/status/rebuild-readiness.ts'
import { nullForFailure } from '../lib/failure.ts'
import { findRepoRoot } from '../lib/roots.ts'
import { openGitHistory } from './git-history.ts'
import { sshConnectorAndClock } from './host-transport.ts'
import type { TerminalOutput } from './terminal.ts'
import type { HostCommandOptions } from './options.ts'

export interface StatusCommandOptions extends HostCommandOptions {
  /** Query only these hosts. Empty means all. */
  readonly host: readonly string[]
}

/** Loads the lab and queries the state of its hosts. Throws a FailureError if it fails before contacting them. */
export async function queryHostsDeploymentStatus(
  options: StatusCommandOptions,
  terminal: TerminalOutput,
  probesGroups = false,
  transport = sshConnectorAndClock,
): Promise<LabDriftStatus> {
  const lab = resolve(options.lab)
  const repoRoot = findRepoRoot(lab)
  const report = {
    note: (text: string) => terminal.note(text),
    colour: terminal.colour,
    wrapColumns: terminal.wrapColumns,
    warnings: false,
  }
  const renderers = await loadServiceRenderers(repoRoot)
  const [history, rendering] = await Promise.all([
    openGitHistory(lab, renderers, terminal),
    renderLabOrThrow(lab, repoRoot, renderers, report),
  ])
  refuseUnknownHostNames(rendering, options.host, '--host')
  const connect = await transport.connect(mergeOldAndNewSshRoutes(rendering, {}), { ...options, lab })
  const readSecrets = () => tryReadSecrets(lab, rendering)
  return queryLabDriftStatus(rendering, options.host, connect, history, probesGroups, renderers, readSecrets)
}

/** `status` needs no age key, but uses one to identify a backup key that is not deployed yet. */
async function tryReadSecrets(lab: string, { secrets }: LabRendering): ReturnType<SecretsReader> {
  const { loadSopsSecrets } = await import('../lib/secrets/sources.ts')
  return await loadSopsSecrets(lab, secrets).catch(nullForFailure)
}
