/** Whose keys are to be looked at or pinned, from the words of a command line. */
import { readFile } from 'node:fs/promises'
import type { Rendering } from '../../bundle/rendering.ts'
import { wrongUsage } from '../../failure.ts'
import { pinsIn } from './access.ts'
import { confirmedIn, confirmedInFile, fingerprintIn, type Confirmed } from './fingerprints.ts'
import type { KnownHosts } from '../ssh/known-hosts.ts'
import { refuseUnknownHosts } from '../../bundle/unknown-hosts.ts'
import { hostsToAsk } from '../state/survey.ts'

export interface TrustWords {
  /** HOST or HOST=FINGERPRINT; none: every host that is deployed to. */
  readonly words: readonly string[]
  /** That of the one host that is named. */
  readonly fingerprint?: string
  /** A file with a host and its fingerprint on each line. */
  readonly confirmed?: string
  /** Somebody's own known_hosts. */
  readonly from?: string
  /** Hosts whose pinned keys may be forgotten for others. */
  readonly replace: readonly string[]
}

export interface TrustRequest {
  readonly hosts: readonly string[]
  readonly confirmed: Confirmed
  readonly from: { readonly known: KnownHosts; readonly file: string } | null
  readonly replace: readonly string[]
}

/** Throws a FailureError (exit 2) for words that do not go together. */
export async function trustRequest(given: TrustWords, rendering: Rendering): Promise<TrustRequest> {
  const { words, fingerprint, confirmed: list, from: file, replace } = given
  const named = confirmedIn(words)
  const listed = list === undefined ? new Map() : confirmedInFile(await textOf(list), list)
  const single = fingerprint === undefined ? new Map() : singleOf(fingerprint, words)
  const confirmed: Confirmed = new Map([...listed, ...named.confirmed, ...single])
  const asked = [...new Set([...named.hosts, ...confirmed.keys()])]
  refuseUnknownHosts(rendering, asked, 'quorate trust')
  refuseUnknownHosts(rendering, replace, '--replace')
  const from = file === undefined ? null : { known: pinsIn(await textOf(file), file), file }
  const bare = [...(confirmed.size === 0 ? [] : asked), ...replace].find((host) => !confirmed.has(host))
  if (bare !== undefined && from === null)
    throw wrongUsage(
      'usage',
      `no fingerprint was given for ${bare}`,
      bare,
      `name it as ${bare}=SHA256:…, or leave ${bare} out`,
    )
  // Of a guest that a deployment makes its node tells the keys.
  const pinned = hostsToAsk(rendering).filter((host) => rendering.hosts[host]?.way.guest === undefined)
  return { hosts: asked.length > 0 ? asked : pinned, confirmed, from, replace }
}

function singleOf(fingerprint: string, words: readonly string[]): Confirmed {
  const [host] = words
  if (host !== undefined && words.length === 1 && !host.includes('='))
    return new Map([[host, [fingerprintIn(fingerprint, '--fingerprint')]]])
  const next = 'name that host alone; for several at once: quorate trust HOST=SHA256:… HOST=SHA256:…'
  throw wrongUsage('usage', 'a fingerprint is that of one host', '--fingerprint', next)
}

async function textOf(file: string): Promise<string> {
  return await readFile(file, 'latin1').catch((error: unknown) => {
    const why = error instanceof Error ? error.message : String(error)
    throw wrongUsage('file-unreadable', `the file cannot be read: ${why}`, file, 'name a file that you may read')
  })
}
