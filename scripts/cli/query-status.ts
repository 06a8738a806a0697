/** Queries the state of the hosts for `status`, `drift` and `site --live`. */
import { queryLabDriftStatus, type QueriedLabStatus } from '../lib/procedures/status/drift.ts'
import { refuseUnknownHostNames } from '../lib/bundle/select-hosts.ts'
import type { LabRendering } from '../lib/bundle/rendering.ts'
import type { SecretsReader } from '../lib/procedures/status/rebuild-readiness.ts'
import { nullForFailure } from '../lib/failure.ts'
import { pollUntil } from '../lib/hosts/poll-until.ts'
import { openGitHistory } from './git-history.ts'
import { sshTransport, createLabConnector } from './host-transport.ts'
import type { TerminalOutput } from './terminal.ts'
import type { HostCommandOptions } from './options.ts'
import { loadLab, withoutWarnings } from './load-lab.ts'

export interface StatusCommandOptions extends HostCommandOptions {
  /** Query only these hosts. Empty means all. */
  readonly host: readonly string[]
}

/** The drift workflow has 15 minutes. */
const maxWaitForRunMs = 5 * 60_000

/**
 * Loads the lab and queries the state of its hosts. Throws a FailureError if it fails before contacting them. With
 * `isPatient`, a fault gets time to pass, which includes waiting for a run that is changing the hosts.
 */
export async function queryLabStatus(
  options: StatusCommandOptions,
  terminal: TerminalOutput,
  probesGroups = false,
  transport = sshTransport,
  isPatient = false,
): Promise<QueriedLabStatus> {
  const { folder, renderers, rendering } = await loadLab(options.lab, withoutWarnings(terminal), { isLenient: true })
  const history = await openGitHistory(folder, renderers, terminal)
  refuseUnknownHostNames(rendering, options.host, '--host')
  const connect = await createLabConnector(rendering, options, transport)
  const readSecrets = () => tryReadSecrets(folder, rendering)
  const { clock } = transport
  const timing = { clock, isPatient }
  const query = () =>
    queryLabDriftStatus(rendering, options.host, connect, history, probesGroups, renderers, readSecrets, timing)

  const first = await query()
  if (!isPatient || !hasFaultDuringRun(first)) return first
  return await pollUntil(clock, {
    awaited: 'the run that is changing the hosts to end',
    poll: query,
    isDone: (status) => !hasFaultDuringRun(status),
    deadline: clock.now() + maxWaitForRunMs,
    pauseMs: 10_000,
  })
}

/** A run restarts services, and a host keeps its old probes until its step is confirmed. */
function hasFaultDuringRun({ faults, hosts }: QueriedLabStatus): boolean {
  return faults !== undefined && Object.values(hosts).some(({ lease }) => lease !== null && lease.leftSeconds > 0)
}

/** `status` needs no age key, but uses one to identify a backup key that is not deployed yet. */
async function tryReadSecrets(lab: string, { secrets }: LabRendering): ReturnType<SecretsReader> {
  const { loadSopsSecrets } = await import('../lib/secrets/sources.ts')
  return await loadSopsSecrets(lab, secrets).catch(nullForFailure)
}
