/** `quorate trust`: shows the SSH host keys, and pins those that the user has verified on the hosts' consoles. */
import { resolve } from 'node:path'
import { sortKeysDeep } from '../lib/bundle/canonical.ts'
import { renderLabOrThrow } from '../lib/bundle/load-lab.ts'
import { loadServiceRenderers } from '../lib/definition/load-renderers.ts'
import { createKeyScannerFromCliOptions, knownHostsPath, parseKnownHostsFile } from '../lib/ssh/trust/access.ts'
import {
  listHostsToPin,
  scanHostKeys,
  compareScannedWithPinnedKeys,
  classifyHostKeyPinStatus,
} from '../lib/ssh/trust/host-keys.ts'
import { openKnownHostsFile } from '../lib/ssh/trust/known-hosts-file.ts'
import { parseHostKeyTrustRequest, type TrustCommandArguments } from '../lib/ssh/trust/trust-request.ts'
import { pinHostKeys } from '../lib/ssh/trust/pin-host-keys.ts'
import { mergeOldAndNewSshRoutes } from '../lib/ssh/routes.ts'
import type { ExitCode } from '../lib/failure.ts'
import { buildHostKeyTrustJsonOutput, formatHostKeyReport } from '../lib/review/text/host-keys-text.ts'
import { findRepoRoot } from '../lib/roots.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import { printResult } from '../cli/print-result.ts'
import type { HostCommandOptions } from '../cli/options.ts'

export type TrustHostKeysCommandOptions = HostCommandOptions & TrustCommandArguments

/**
 * Returns 0 if every requested host is pinned, and 4 if a key still has to be verified. On any error, throws a
 * FailureError and pins nothing.
 */
export async function runTrustHostKeysCommand(
  options: TrustHostKeysCommandOptions,
  terminal: TerminalOutput,
  access = createKeyScannerFromCliOptions,
): Promise<ExitCode> {
  const lab = resolve(options.lab)
  const repoRoot = findRepoRoot(lab)
  const report = {
    note: (text: string) => terminal.note(text),
    colour: terminal.colour,
    wrapColumns: terminal.wrapColumns,
    warnings: false,
  }
  const rendering = await renderLabOrThrow(lab, repoRoot, await loadServiceRenderers(repoRoot), report)
  const request = await parseHostKeyTrustRequest(options, rendering)
  const file = knownHostsPath({ ...options, lab })
  const pins = await openKnownHostsFile(file)
  const pinnedBefore = parseKnownHostsFile(pins.text, file)
  const readKeys = await access(
    mergeOldAndNewSshRoutes(rendering, {}),
    pinnedBefore,
    { ...options, lab },
    process.env['SSH_AUTH_SOCK'],
  )
  const presented = await scanHostKeys(listHostsToPin(rendering), request.hosts, readKeys)
  const change = pinHostKeys(request, presented, pins.text, pinnedBefore)
  if (change.text !== pins.text) await pins.replace(change.text)
  const pinnedAfter = parseKnownHostsFile(change.text, file)
  const keys = [...presented].map(([host, entry]) => compareScannedWithPinnedKeys(host, entry, pinnedAfter))
  const document = buildHostKeyTrustJsonOutput(rendering.lab, keys, change)
  const isSettled = (entry: (typeof keys)[number]) => {
    const status = classifyHostKeyPinStatus(entry)
    return status === 'pinned' || (status !== 'changed' && request.optional.includes(entry.host))
  }
  const exit = keys.every(isSettled) ? 0 : 4
  return printResult(terminal, options.json && sortKeysDeep(document), () => formatHostKeyReport(document), exit)
}
