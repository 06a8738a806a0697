/** `quorate drift`: compares the hosts with what was last deployed to them. Needs no secrets. */
import { sortKeysDeep } from './lib/bundle/canonical.ts'
import type { LabStatus } from './lib/deployment/drift.ts'
import type { ExitCode } from './lib/failure.ts'
import { formatDriftReport } from './lib/review/text/lab-state-text.ts'
import { queryLabState, type StatusOptions } from './status.ts'
import type { Terminal } from './cli/terminal.ts'

/** Returns 0 if every file is as deployed, 1 if there is drift, and 4 if a host is unreachable. */
export async function drift(options: StatusOptions, terminal: Terminal): Promise<ExitCode> {
  const state = await queryLabState(options, terminal)
  terminal.out(
    options.json ? `${JSON.stringify(sortKeysDeep(driftDocument(state)), null, 2)}\n` : formatDriftReport(state),
  )
  const states = Object.values(state.hosts)
  if (states.some(({ drift: files, behind }) => files.length > 0 || behind !== undefined)) return 1
  return states.every(({ reachable }) => reachable) ? 0 : 4
}

/** Builds the --json output. */
export function driftDocument({ format, lab, hosts }: LabStatus) {
  const entries = Object.entries(hosts).map(([host, { reachable, why, commit, behind, drift: files }]) => [
    host,
    { reachable, why, commit, drift: files, ...(behind === undefined ? {} : { behind }) },
  ])
  return { format, lab, hosts: Object.fromEntries(entries) as Record<string, unknown> }
}
