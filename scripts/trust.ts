/** `quorate trust`: shows the hosts' keys, and pins those that a person has compared with the hosts' own consoles. */
import { resolve } from 'node:path'
import { sortedKeys } from './lib/bundle/canonical.ts'
import { requireRendering } from './lib/bundle/lab-rendering.ts'
import { loadRenderers } from './lib/definition/registry.ts'
import { keyAccess, pinFileOf, pinsIn } from './lib/deployment/trust/access.ts'
import { askForKeys, hostKeys, standingOf } from './lib/deployment/trust/host-keys.ts'
import { openPinFile } from './lib/deployment/trust/pin-file.ts'
import { trustRequest, type TrustWords } from './lib/deployment/trust/trust-request.ts'
import { pinHostKeys } from './lib/deployment/trust/pin-host-keys.ts'
import { waysTo } from './lib/deployment/ssh/addresses.ts'
import type { Exit } from './lib/failure.ts'
import { trustDocument, trustText } from './lib/review/text/host-keys-text.ts'
import { repoRootOf } from './lib/roots.ts'
import type { Terminal } from './cli/terminal.ts'
import type { HostOptions } from './cli/options.ts'

export type TrustOptions = HostOptions & TrustWords

/** 0: every host that was asked for is pinned; 4: a person has to compare first. Throws a FailureError, and pins nothing, where one thing is wrong. */
export async function trust(options: TrustOptions, terminal: Terminal, access = keyAccess): Promise<Exit> {
  const lab = resolve(options.lab)
  const repoRoot = repoRootOf(lab)
  const report = { note: (text: string) => terminal.note(text), colour: terminal.colour, warnings: false }
  const rendering = await requireRendering(lab, repoRoot, await loadRenderers(repoRoot), report)
  const request = await trustRequest(options, rendering)
  const file = pinFileOf({ ...options, lab })
  const pins = await openPinFile(file)
  const known = pinsIn(pins.text, file)
  const read = await access(waysTo(rendering, {}), known, { ...options, lab }, process.env['SSH_AUTH_SOCK'])
  const shown = await askForKeys(rendering, request.hosts, read)
  const change = pinHostKeys(request, shown, pins.text, known)
  if (change.text !== pins.text) await pins.replace(change.text)
  const now = pinsIn(change.text, file)
  const keys = [...shown].map(([host, each]) => hostKeys(host, each, now))
  const document = trustDocument(rendering.lab, keys, change)
  terminal.out(options.json ? `${JSON.stringify(sortedKeys(document), null, 2)}\n` : trustText(document))
  return keys.every((each) => standingOf(each) === 'pinned') ? 0 : 4
}
