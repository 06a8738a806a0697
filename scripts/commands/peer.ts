/** `quorate peer`: prints the WireGuard profiles with which one device connects to the lab. */
import { resolve } from 'node:path'
import type { ClientProfile } from '../../renderers/renderer.ts'
import { formatDidYouMeanHelp } from '../../renderers/shared/did-you-mean.ts'
import { sortKeysDeep } from '../lib/bundle/canonical.ts'
import { loadValidLabOrThrow } from '../lib/bundle/load-lab.ts'
import { loadServiceRenderers } from '../lib/definition/load-renderers.ts'
import { sanitizeForDisplay } from '../lib/definition/display-value.ts'
import { usageError, type ExitCode } from '../lib/failure.ts'
import { findRepoRoot } from '../lib/roots.ts'
import { sshConnectorAndClock } from '../cli/host-transport.ts'
import type { HostCommandOptions } from '../cli/options.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import { readNodePublicKeys } from '../cli/peer/node-keys.ts'
import { readDevicePrivateKey } from '../cli/peer/private-key.ts'
import { writeProfileFiles, type FilledProfile } from '../cli/peer/profile-files.ts'
import { printJson } from '../cli/print-result.ts'
import { unique } from '../../renderers/shared/collections.ts'

export interface PeerProfilesCommandOptions extends HostCommandOptions {
  /** The peer's name. */
  readonly positionals: readonly string[]
  /** Empty means all nodes. */
  readonly host: readonly string[]
  readonly privateKey?: string
  readonly out?: string
}

const privateKeyPlaceholder = 'YOUR_PRIVATE_KEY'

/** Returns 4 if the key of a node is unknown. The profiles for the other nodes are still printed. */
export async function runPeerProfilesCommand(
  options: PeerProfilesCommandOptions,
  terminal: TerminalOutput,
  transport = sshConnectorAndClock,
): Promise<ExitCode> {
  const folder = resolve(options.lab)
  const repoRoot = findRepoRoot(folder)
  const renderers = await loadServiceRenderers(repoRoot)
  const report = {
    note: (text: string) => terminal.note(text),
    colour: terminal.colour,
    wrapColumns: terminal.wrapColumns,
    warnings: false,
  }
  const { lab, rendering } = await loadValidLabOrThrow(folder, repoRoot, renderers, report)
  const wanted = selectProfiles(
    renderers.flatMap((renderer) => renderer.clientProfiles?.(lab) ?? []),
    options,
  )
  const privateKey = readDevicePrivateKey(options, wanted[0]!, repoRoot)
  const { keys, missing } = await readNodePublicKeys(wanted, rendering, { ...options, lab: folder }, transport)
  const filled = wanted.flatMap((profile) => fillProfile(profile, keys.get(profile.node), privateKey) ?? [])
  const profiles = options.out === undefined ? filled : writeProfileFiles(options.out, filled)
  if (options.json) {
    const document = { format: 1, lab: lab.name, peer: options.positionals[0], profiles, missing }
    printJson(terminal, sortKeysDeep(document))
  } else if (options.out === undefined) terminal.out(profiles.map(({ text }) => text).join('\n'))
  else terminal.out(profiles.map(({ file }) => `${file}\n`).join(''))
  for (const { node, reason } of missing)
    terminal.note(`there is no profile for ${node}: ${sanitizeForDisplay(reason)}\n`)
  if (privateKey === null && profiles.length > 0)
    terminal.note(`replace ${privateKeyPlaceholder} with the device's private key, outside the repository\n`)
  return missing.length === 0 ? 0 : 4
}

function selectProfiles(
  all: readonly ClientProfile[],
  { positionals: [name = ''], host: nodes }: PeerProfilesCommandOptions,
): readonly ClientProfile[] {
  const own = all.filter(({ client }) => client === name)
  if (own.length === 0) {
    const names = unique(all.map(({ client }) => client))
    const next =
      names.length === 0
        ? 'add it under "peers:" in services/wireguard.yaml'
        : formatDidYouMeanHelp(name, names, 'peer')
    throw usageError('unknown-name', 'peer', { what: `the lab has no peer "${name}"`, next })
  }
  const known = own.map(({ node }) => node)
  const unknown = nodes.find((node) => !known.includes(node))
  if (unknown !== undefined)
    throw usageError('unknown-host', '--host', {
      what: `"${unknown}" is not a node of the lab`,
      next: formatDidYouMeanHelp(unknown, known, 'node'),
    })
  return own.filter(({ node }) => nodes.length === 0 || nodes.includes(node))
}

function fillProfile(
  { node, text }: ClientProfile,
  nodeKey: string | undefined,
  privateKey: string | null,
): FilledProfile | null {
  if (nodeKey === undefined) return null
  const withNodeKey = text.map((piece) => (typeof piece === 'string' ? piece : nodeKey)).join('')
  return { node, file: null, text: withNodeKey.replace(privateKeyPlaceholder, privateKey ?? privateKeyPlaceholder) }
}
