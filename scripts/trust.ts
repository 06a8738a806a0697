/** `quorate trust`: shows the SSH host keys, and pins those that the user has verified on the hosts' consoles. */
import { resolve } from 'node:path'
import { sortKeysDeep } from './lib/bundle/canonical.ts'
import { requireRendering } from './lib/bundle/load-lab.ts'
import { loadRenderers } from './lib/definition/load-renderers.ts'
import { loadKeyScanner, knownHostsPath, parseKnownHostsFile } from './lib/deployment/trust/access.ts'
import { scanHostKeys, compareHostKeys, hostPinStatus } from './lib/deployment/trust/host-keys.ts'
import { openKnownHostsFile } from './lib/deployment/trust/known-hosts-file.ts'
import { parseTrustRequest, type TrustArguments } from './lib/deployment/trust/trust-request.ts'
import { pinHostKeys } from './lib/deployment/trust/pin-host-keys.ts'
import { mergeSshRoutes } from './lib/deployment/ssh/routes.ts'
import type { ExitCode } from './lib/failure.ts'
import { buildTrustDocument, formatHostKeyReport } from './lib/review/text/host-keys-text.ts'
import { findRepoRoot } from './lib/roots.ts'
import type { Terminal } from './cli/terminal.ts'
import type { HostCommandOptions } from './cli/options.ts'

export type TrustOptions = HostCommandOptions & TrustArguments

/**
 * Returns 0 if every requested host is pinned, and 4 if a key still has to be verified. On any error, throws a
 * FailureError and pins nothing.
 */
export async function trust(options: TrustOptions, terminal: Terminal, access = loadKeyScanner): Promise<ExitCode> {
  const lab = resolve(options.lab)
  const repoRoot = findRepoRoot(lab)
  const report = { note: (text: string) => terminal.note(text), colour: terminal.colour, warnings: false }
  const rendering = await requireRendering(lab, repoRoot, await loadRenderers(repoRoot), report)
  const request = await parseTrustRequest(options, rendering)
  const file = knownHostsPath({ ...options, lab })
  const pins = await openKnownHostsFile(file)
  const pinnedBefore = parseKnownHostsFile(pins.text, file)
  const readKeys = await access(
    mergeSshRoutes(rendering, {}),
    pinnedBefore,
    { ...options, lab },
    process.env['SSH_AUTH_SOCK'],
  )
  const presented = await scanHostKeys(rendering, request.hosts, readKeys)
  const change = pinHostKeys(request, presented, pins.text, pinnedBefore)
  if (change.text !== pins.text) await pins.replace(change.text)
  const pinnedAfter = parseKnownHostsFile(change.text, file)
  const keys = [...presented].map(([host, entry]) => compareHostKeys(host, entry, pinnedAfter))
  const document = buildTrustDocument(rendering.lab, keys, change)
  terminal.out(options.json ? `${JSON.stringify(sortKeysDeep(document), null, 2)}\n` : formatHostKeyReport(document))
  return keys.every((entry) => hostPinStatus(entry) === 'pinned') ? 0 : 4
}
