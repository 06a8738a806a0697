/** `quorate peer`: prints the WireGuard profiles with which one device connects to the lab. */
import { resolve, dirname, sep, join } from 'node:path'
import { existsSync, readFileSync, realpathSync, lstatSync, mkdirSync, writeFileSync } from 'node:fs'
import type { ClientProfile } from '../../renderers/renderer.ts'
import { formatDidYouMean } from '../../renderers/shared/did-you-mean.ts'
import { sortKeysDeep } from '../lib/bundle/canonical.ts'
import { sanitizeForDisplay } from '../../renderers/shared/display-value.ts'
import { usageError, failed, FailureError, type ExitCode } from '../lib/failure.ts'
import { sshTransport, type HostTransport } from '../cli/host-transport.ts'
import type { HostCommandOptions } from '../cli/options.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import { printJson } from '../cli/print-result.ts'
import { unique } from '../../renderers/shared/collections.ts'
import { isX25519Key } from '../lib/bundle/text.ts'
import { createSecretSource, loadSopsSecrets } from '../lib/secrets/sources.ts'
import { publicKeyFromFingerprint } from '../lib/bundle/host-generated-keys.ts'
import type { HostConfigBundle, LabRendering } from '../lib/bundle/rendering.ts'
import { fillPlaceholders } from '../lib/bundle/fill-placeholders.ts'
import { mergeSshRoutes } from '../lib/ssh/routes.ts'
import { inspectHostsConcurrently } from '../lib/hosts/state/survey.ts'
import type { SshAccessOptions } from '../lib/ssh/trust/access.ts'
import { withHosts } from '../lib/hosts/hosts.ts'
import { loadLab, withoutWarnings } from '../cli/load-lab.ts'

export interface PeerCommandOptions extends HostCommandOptions {
  /** The peer's name. */
  readonly positionals: readonly string[]
  /** Empty means all nodes. */
  readonly host: readonly string[]
  readonly privateKey?: string
  readonly out?: string
}

const privateKeyPlaceholder = 'YOUR_PRIVATE_KEY'

/** Returns 4 if the key of a node is unknown. The profiles for the other nodes are still printed. */
export async function runPeerCommand(
  options: PeerCommandOptions,
  terminal: TerminalOutput,
  transport = sshTransport,
): Promise<ExitCode> {
  const { folder, repoRoot, renderers, lab, rendering } = await loadLab(options.lab, withoutWarnings(terminal))
  const all = renderers.flatMap((renderer) => renderer.clientProfiles?.(lab) ?? [])
  const wanted = selectProfiles(all, options)
  const privateKey = readDevicePrivateKey(options, wanted[0]!, repoRoot)
  const { keys, missing } = await readNodePublicKeys(wanted, rendering, { ...options, lab: folder }, transport)
  const filled: FilledProfile[] = []
  for (const { node, text: pieces } of wanted) {
    if (!keys.has(node)) continue
    const text = pieces.map((piece) => (typeof piece === 'string' ? piece : keys.get(node))).join('')
    filled.push({ node, file: null, text: text.replace(privateKeyPlaceholder, privateKey ?? privateKeyPlaceholder) })
  }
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

function selectProfiles(all: readonly ClientProfile[], options: PeerCommandOptions): readonly ClientProfile[] {
  const [name = ''] = options.positionals
  const own = all.filter(({ client }) => client === name)
  if (own.length === 0) {
    const names = unique(all.map(({ client }) => client))
    const next =
      names.length === 0 ? 'add it under "peers:" in services/wireguard.yaml' : formatDidYouMean(name, names, 'peer')
    throw usageError('unknown-name', 'peer', { what: `the lab has no peer "${name}"`, next })
  }
  const known = own.map(({ node }) => node)
  for (const node of options.host) {
    if (known.includes(node)) continue
    const next = formatDidYouMean(node, known, 'node')
    throw usageError('unknown-host', '--host', { what: `"${node}" is not a node of the lab`, next })
  }
  return own.filter(({ node }) => options.host.length === 0 || options.host.includes(node))
}

/** Returns null without --private-key. Throws a FailureError (exit 2) unless the key is that of the profile's device. */
function readDevicePrivateKey(
  { privateKey: file, out }: PeerCommandOptions,
  { client, publicKey }: ClientProfile,
  repoRoot: string,
): string | null {
  if (file === undefined) return null
  if (isX25519Key(file)) {
    const what = 'the option takes the name of a file, but was given a key'
    throw usageError('usage', '--private-key', { what, next: 'save the key in a file outside the repository' })
  }
  const key = readKeyFile(file)
  refuseInsideRepository(file, '--private-key', repoRoot)
  if (out !== undefined) refuseInsideRepository(out, '--out', repoRoot)
  if (createSecretSource(() => key).value(client, 'x25519-key-pair', 'public') === publicKey) return key
  const next = `use the file from which  wg pubkey  prints ${publicKey}`
  throw usageError('usage', '--private-key', { what: `${file} does not contain the private key of ${client}`, next })
}

function readKeyFile(file: string): string {
  try {
    return readFileSync(file, 'utf8').trim()
  } catch (error) {
    const what = `${file} cannot be read (${(error as NodeJS.ErrnoException).code})`
    throw usageError('file-unreadable', '--private-key', { what, next: 'name the file that  wg genkey  wrote' })
  }
}

function refuseInsideRepository(path: string, option: string, repoRoot: string): void {
  if (!`${resolveNearestExisting(resolve(path))}${sep}`.startsWith(`${realpathSync(repoRoot)}${sep}`)) return
  const what = `${path} is inside the repository, where a private key could be committed`
  throw usageError('unsafe-path', option, { what, next: `use a path outside ${repoRoot}` })
}

/** Follows symbolic links. */
function resolveNearestExisting(path: string): string {
  return existsSync(path) ? realpathSync(path) : resolveNearestExisting(dirname(path))
}

export interface NodePublicKeys {
  /** By node. */
  readonly keys: ReadonlyMap<string, string>
  readonly missing: readonly { readonly node: string; readonly reason: string }[]
}

/** Keys that the nodes generate are read over SSH, and keys that are secrets of the lab are decrypted. */
async function readNodePublicKeys(
  profiles: readonly ClientProfile[],
  rendering: LabRendering,
  options: SshAccessOptions,
  { connect, clock }: HostTransport,
): Promise<NodePublicKeys> {
  if (profiles.every(({ nodeKey }) => nodeKey.madeOn === undefined)) return decryptKeys(profiles, options.lab)
  const nodes = profiles.map(({ node }) => node)
  const routes = mergeSshRoutes(rendering, {})
  const access = { connect: await connect(routes, options), clock }
  const { facts, unreachable } = await withHosts(routes, access, ({ session }) =>
    inspectHostsConcurrently(session, { ...rendering, hosts: {} }, nodes),
  )
  const keys = new Map<string, string>()
  const missing = []
  for (const { node, nodeKey } of profiles) {
    const key = findDeployedPublicKey(facts.get(node)?.manifest ?? null, nodeKey.secret)
    const reason = unreachable.has(node)
      ? `${unreachable.get(node)}. When it responds, run this command again with  --host ${node}`
      : 'it has no key for peers yet. Run  quorate deploy --apply  first'
    if (key === null) missing.push({ node, reason })
    else keys.set(node, key)
  }
  return { keys, missing }
}

async function decryptKeys(profiles: readonly ClientProfile[], labFolder: string): Promise<NodePublicKeys> {
  const declared = profiles.map(({ nodeKey: { secret, kind } }) => [secret, { kind, fingerprint: '' }] as const)
  const secrets = await loadSopsSecrets(labFolder, Object.fromEntries(declared))
  const keys = new Map<string, string>()
  for (const { node, nodeKey } of profiles) keys.set(node, fillPlaceholders([nodeKey], secrets, {}))
  return { keys, missing: [] }
}

/** The manifest has the key that the interface uses. A newer key takes effect only when a deployment accepts it. */
function findDeployedPublicKey(manifest: HostConfigBundle | null, id: string): string | null {
  const files = manifest?.parts.flatMap((part) => part.files) ?? []
  const key = publicKeyFromFingerprint(files.find(({ secrets }) => Object.hasOwn(secrets, id))?.secrets[id] ?? '')
  return key !== null && isX25519Key(key) ? key : null
}

export interface FilledProfile {
  readonly node: string
  /** Null if the profile was not written to a file. */
  readonly file: string | null
  /** Null if it was, because it may contain a private key. */
  readonly text: string | null
}

/** Only the owner can read the files. Throws a FailureError (exit 2) before writing any file if one of them exists. */
export function writeProfileFiles(folder: string, profiles: readonly FilledProfile[]): readonly FilledProfile[] {
  const files = profiles.map(({ node, text }) => ({ node, text, file: join(folder, `${node}.conf`) }))
  try {
    const existing = files.find(({ file }) => lstatSync(file, { throwIfNoEntry: false }) !== undefined)
    if (existing !== undefined) {
      const what = `${existing.file} already exists`
      const next = "choose another folder; an old profile may have the only copy of the device's private key"
      throw failed('folder-not-empty', '--out', { what, now: 'no file was written', next, exit: 2 })
    }
    mkdirSync(folder, { recursive: true, mode: 0o700 })
    for (const { file, text } of files) writeFileSync(file, text ?? '', { flag: 'wx', mode: 0o600 })
  } catch (error) {
    if (error instanceof FailureError) throw error
    const what = `the profiles cannot be written to ${folder} (${(error as NodeJS.ErrnoException).code})`
    const next = 'choose a folder that you can write to'
    throw failed('file-unwritable', '--out', { what, now: 'the folder may have some of them', next, exit: 2 })
  }
  return files.map(({ node, file }) => ({ node, file, text: null }))
}
