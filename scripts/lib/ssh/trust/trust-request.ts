/** Determines from the command line which hosts' keys to show or pin. */
import { readFile } from 'node:fs/promises'
import type { LabRendering } from '../../bundle/rendering.ts'
import { usageError } from '../../failure.ts'
import { parseSshKeyFingerprint, type KnownHosts } from '../known-hosts.ts'
import { refuseOtherGuestNames, refuseUnknownHostNames, hostsToInspect } from '../../bundle/select-hosts.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { parseKnownHostsFile } from './access.ts'

export interface TrustCommandArguments {
  /** Each is HOST or HOST=FINGERPRINT. Empty means all hosts that are deployed to. */
  readonly positionals: readonly string[]
  /** The fingerprint of the single host in `positionals`. */
  readonly fingerprint?: string
  /** The path of a file with a host and its fingerprint on each line. */
  readonly confirmed?: string
  /** The path of the user's own known_hosts. */
  readonly from?: string
  /** Hosts whose pinned keys may be replaced. */
  readonly replace: readonly string[]
}

/** The fingerprints of each host, in the order given. */
export type ConfirmedFingerprints = ReadonlyMap<string, readonly string[]>

export type UserKnownHosts = { readonly known: KnownHosts; readonly file: string }

export interface HostKeyTrustRequest {
  readonly hosts: readonly string[]
  /** The hosts in `hosts` that need no pin: the quorum device, unless the user named it. */
  readonly optional: readonly string[]
  readonly confirmed: ConfirmedFingerprints
  readonly from: UserKnownHosts | null
  readonly replace: readonly string[]
}

/** Throws a FailureError (exit 2) for an invalid combination of arguments. */
export async function parseHostKeyTrustRequest(
  given: TrustCommandArguments,
  rendering: LabRendering,
): Promise<HostKeyTrustRequest> {
  const { positionals, fingerprint, confirmed: list, from: file, replace } = given
  const named = parseFingerprintArgs(positionals)
  const listed = list === undefined ? new Map() : parseFingerprintFile(await readTextFile(list), list)
  const single = fingerprint === undefined ? new Map() : singleHostFingerprint(fingerprint, positionals)
  const confirmed: ConfirmedFingerprints = new Map([...listed, ...named.confirmed, ...single])
  const requested = unique([...named.hosts, ...confirmed.keys()])
  const device = rendering.quorumDevice?.host
  const exceptDevice = (names: readonly string[]) => names.filter((name) => name !== device)
  refuseUnknownHostNames(rendering, exceptDevice(requested), 'quorate trust')
  refuseUnknownHostNames(rendering, exceptDevice(replace), '--replace')
  refuseOtherGuestNames(rendering, [...requested, ...replace], 'quorate trust')
  const from = file === undefined ? null : { known: parseKnownHostsFile(await readTextFile(file), file), file }
  const unconfirmed = [...(confirmed.size === 0 ? [] : requested), ...replace].find((host) => !confirmed.has(host))
  if (unconfirmed !== undefined && from === null)
    throw usageError('usage', unconfirmed, {
      what: `no fingerprint was given for ${unconfirmed}`,
      next: `write ${unconfirmed}=SHA256:…, or omit ${unconfirmed}`,
    })
  // A guest that quorate creates needs no pin, because its node reports its keys.
  const needingPins = hostsToInspect(rendering).filter((host) => rendering.hosts[host]?.way.guest === undefined)
  const optional = device === undefined || requested.length > 0 || needingPins.includes(device) ? [] : [device]
  return { hosts: requested.length > 0 ? requested : [...needingPins, ...optional], optional, confirmed, from, replace }
}

function singleHostFingerprint(fingerprint: string, args: readonly string[]): ConfirmedFingerprints {
  const [host] = args
  if (host !== undefined && args.length === 1 && !host.includes('='))
    return new Map([[host, [parseSshKeyFingerprint(fingerprint, '--fingerprint')]]])
  const next = 'specify exactly one host; for several hosts: quorate trust HOST=SHA256:… HOST=SHA256:…'
  throw usageError('usage', '--fingerprint', { what: '--fingerprint applies to exactly one host', next })
}

async function readTextFile(file: string): Promise<string> {
  return await readFile(file, 'latin1').catch((error: Error) => {
    const what = `the file cannot be read: ${error.message}`
    throw usageError('file-unreadable', file, { what, next: 'specify a readable file' })
  })
}

/** Each argument is HOST or HOST=FINGERPRINT. Returns all named hosts and their fingerprints. */
export function parseFingerprintArgs(args: readonly string[]): Pick<HostKeyTrustRequest, 'hosts' | 'confirmed'> {
  const hosts = new Set<string>()
  const confirmed = new Map<string, string[]>()
  for (const arg of args) {
    const [, host = '', text] = /^([^=]*)(?:=(.*))?$/s.exec(arg) ?? []
    hosts.add(host)
    if (text !== undefined) addFingerprint(confirmed, host, parseSshKeyFingerprint(text, arg))
  }
  return { hosts: [...hosts], confirmed }
}

/**
 * Each line has a host name followed by a fingerprint or the full ssh-keygen output. Empty lines and lines that start
 * with "#" are skipped.
 */
export function parseFingerprintFile(text: string, file: string): ConfirmedFingerprints {
  const confirmed = new Map<string, string[]>()
  for (const [index, untrimmed] of text.split(/\r?\n/).entries()) {
    const line = untrimmed.trim()
    if (line === '' || line.startsWith('#')) continue
    addFingerprint(confirmed, line.split(/[\s=]/)[0] ?? '', parseSshKeyFingerprint(line, `${file}:${index + 1}`))
  }
  return confirmed
}

function addFingerprint(confirmed: Map<string, string[]>, host: string, fingerprint: string): void {
  confirmed.set(host, unique([...(confirmed.get(host) ?? []), fingerprint]))
}
