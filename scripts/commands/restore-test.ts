/**
 * `quorate restore-test`: restores each guest's latest backup next to the original, tests the restored guest and
 * removes it.
 */
import { resolve } from 'node:path'
import { runsProxmox } from '../../renderers/renderer.ts'
import { findBackupInterval } from '../../renderers/shared/model/backups.ts'
import { openGuestNameHistory } from '../cli/git-history.ts'
import { openLab, type ProcedureOptions } from '../cli/open-lab.ts'
import { sanitizeForDisplay } from '../../renderers/shared/display-value.ts'
import { runRestoreTest, type RestoreTestResult } from '../lib/procedures/restore-test/restore-test.ts'
import { findStopReason, type StopReason } from '../lib/hosts/stop.ts'
import { refuseUnknownHostNames } from '../lib/bundle/select-hosts.ts'
import { failed, type ExitCode } from '../lib/failure.ts'
import { sshTransport } from '../cli/host-transport.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import { printResult } from '../cli/print-result.ts'
import { parseTimeLimit, type TimeLimitOptions } from '../cli/options.ts'
import { estimateRestoreAndStart } from '../lib/procedures/restore/recovery.ts'
import { formatDurationLines } from '../lib/review/text/duration-text.ts'
import { addDurations, typicalTime, type DurationEstimate } from '../lib/rollout/typical-times.ts'
import { formatRestoreResult } from '../lib/review/text/restore-test-text.ts'

/** `positionals` names the guests, and defaults to all that the lab backs up. Returns 4 if any test fails. */
export async function runRestoreTestCommand(
  options: ProcedureOptions & TimeLimitOptions & { readonly positionals: readonly string[] },
  terminal: TerminalOutput,
  transport = sshTransport,
): Promise<ExitCode> {
  const { positionals, apply } = options
  const limit = { ...options, clock: transport.clock, ...parseTimeLimit(options, transport.clock) }
  const { lab, onHosts, ...work } = await openLab('restore-test', options, terminal, transport)
  refuseUnknownHostNames(work.target, positionals, 'quorate restore-test')
  const hosts = Object.values(lab.hosts).filter((host) =>
    positionals.length === 0 ? findBackupInterval(lab, host) !== undefined : positionals.includes(host.name),
  )
  const node = hosts.find(({ guest }) => guest === null)
  if (hosts.length === 0 || node !== undefined) {
    const what = node === undefined ? 'the lab backs up no guest' : `${node.name} is a node, not a guest`
    throw failed('usage', 'quorate restore-test', { what, now: 'nothing was restored', next: 'name a guest', exit: 2 })
  }
  const guests: RestoreTestResult[] = []
  await onHosts(async (inspected) => {
    const nodes = [...inspected.facts.keys()].filter((name) => runsProxmox(work.target.hosts[name]))
    const search = { nodes, ...openGuestNameHistory(resolve(options.lab)) }
    const request = { ...inspected, ...work, ...search, apply }
    for (const host of hosts) {
      const stop = findStopReason(limit)
      guests.push(stop === null ? await runRestoreTest(request, host) : untestedResult(host.name, stop))
    }
  })
  const estimate = apply ? undefined : estimateTests(guests.filter(({ failure }) => failure === null))
  const lines = [...guests.flatMap(formatRestoreResult), ...formatDurationLines(estimate)]
  const document = { format: 1, lab: lab.name, guests, estimate }
  const exit = guests.every(({ failure }) => failure === null) ? 0 : 4
  return printResult(terminal, options.json && document, () => `${lines.map(sanitizeForDisplay).join('\n')}\n`, exit)
}

function estimateTests(guests: readonly RestoreTestResult[]): DurationEstimate {
  return addDurations(guests.flatMap(({ guest }) => [estimateRestoreAndStart(guest), typicalTime('stopGuests')]))
}

function untestedResult(guest: string, reason: StopReason): RestoreTestResult {
  const next = `run "quorate restore-test ${guest} --apply"`
  const failure = { ...reason, where: guest, now: 'its backup was not tested', next }
  return { guest, backup: null, passed: [], failure }
}
