/** `quorate trust`: shows the SSH host keys, and pins those that the user has verified on the hosts' consoles. */
import { sortKeysDeep } from '../lib/bundle/canonical.ts'
import { createKeyScannerFromCliOptions, knownHostsPath, parseKnownHostsFile } from '../lib/ssh/trust/access.ts'
import { listHostsToPin, scanHostKeys, compareHostKeys, classifyHostKeyPinStatus } from '../lib/ssh/trust/host-keys.ts'
import { openKnownHostsFile } from '../lib/ssh/trust/known-hosts-file.ts'
import { parseHostKeyTrustRequest, type TrustCommandArguments } from '../lib/ssh/trust/trust-request.ts'
import { pinHostKeys } from '../lib/ssh/trust/pin-host-keys.ts'
import { mergeSshRoutes } from '../lib/ssh/routes.ts'
import type { ExitCode } from '../lib/failure.ts'
import { buildHostKeyTrustJsonOutput, formatHostKeyReport } from '../lib/review/text/host-keys-text.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import { printResult } from '../cli/print-result.ts'
import type { HostCommandOptions } from '../cli/options.ts'
import { loadLab, withoutWarnings } from '../cli/load-lab.ts'

export type TrustCommandOptions = HostCommandOptions & TrustCommandArguments

/**
 * Returns 0 if every requested host is pinned, and 4 if a key still has to be verified. On any error, throws a
 * FailureError and pins nothing.
 */
export async function runTrustCommand(
  options: TrustCommandOptions,
  terminal: TerminalOutput,
  access = createKeyScannerFromCliOptions,
): Promise<ExitCode> {
  const { folder: lab, rendering } = await loadLab(options.lab, withoutWarnings(terminal))
  const request = await parseHostKeyTrustRequest(options, rendering)
  const file = knownHostsPath({ ...options, lab })
  const pins = await openKnownHostsFile(file)
  const pinnedBefore = parseKnownHostsFile(pins.text, file)
  const routes = mergeSshRoutes(rendering, {})
  const readKeys = await access(routes, pinnedBefore, { ...options, lab }, process.env['SSH_AUTH_SOCK'])
  const presented = await scanHostKeys(listHostsToPin(rendering), request.hosts, readKeys)
  const change = pinHostKeys(request, presented, pins.text, pinnedBefore)
  if (change.text !== pins.text) await pins.replace(change.text)
  const pinnedAfter = parseKnownHostsFile(change.text, file)
  const keys = [...presented].map(([host, entry]) => compareHostKeys(host, entry, pinnedAfter))
  const document = buildHostKeyTrustJsonOutput(rendering.lab, keys, change)
  const isSettled = (entry: (typeof keys)[number]) => {
    const status = classifyHostKeyPinStatus(entry)
    return status === 'pinned' || (status !== 'changed' && request.optional.includes(entry.host))
  }
  const exit = keys.every(isSettled) ? 0 : 4
  return printResult(terminal, options.json && sortKeysDeep(document), () => formatHostKeyReport(document), exit)
}
