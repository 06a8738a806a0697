/** One running host, as its files tell: one exec that only reads. */
import { createHash } from 'node:crypto'
import type { RunningFile, RunningHost } from '../../../renderers/renderer.ts'
import { isLegalPath } from '../bundle/file-rules.ts'
import { callText, text } from '../deployment/host/host-side.ts'
import type { Remote } from '../deployment/ssh/remote.ts'
import { rootShell } from '../deployment/ssh/root-shell.ts'
import { FailureError } from '../failure.ts'
import { matches } from './pattern.ts'
import script from './read-host.sh'

export interface FoundHost extends RunningHost {
  /** What was there and could not be read, and why. */
  readonly unread: readonly { readonly path: string; readonly why: string }[]
}

/** `patterns`: absolute paths, with "*" for any part of a name. `needs`: paths of which it is asked whether they are there. Throws a FailureError where the host is lost, or its answer broke off. */
export async function runningHost(
  name: string,
  remote: Remote,
  patterns: readonly string[],
  needs: readonly string[],
): Promise<FoundHost> {
  const wanted = [...new Set(patterns)].toSorted()
  const stranger = wanted.find((pattern) => !/^(\/[A-Za-z0-9._@:+*-]+)+$/.test(pattern) || pattern.includes('/..'))
  if (stranger !== undefined) throw new Error(`${JSON.stringify(stranger)} is no pattern of a path`)
  const input = [...wanted.map((pattern) => ['path', pattern]), ...needs.map((path) => ['needs', path])]
  const asked = `${script.text}\n${callText('read', [], input)}`
  const { stdout, exit } = await remote.exec(rootShell(remote.entry), asked, 60_000)
  const lines = stdout.split('\n').filter((line) => line !== '')
  if (lines.pop() !== 'end') throw brokeOff(name, exit)
  const records = lines.map((line) => line.split('\t'))
  const others = records.filter(([kind, path = '']) => kind === 'file' && !isAsked(path, wanted))
  if (others.length > 0) throw brokeOff(name, exit)
  return hostOf(name, records)
}

/** What a host answers becomes names of files here. */
function isAsked(path: string, patterns: readonly string[]): boolean {
  return isLegalPath(path) && patterns.some((pattern) => matches(pattern, path))
}

function hostOf(name: string, records: readonly (readonly string[])[]): FoundHost {
  const all = (kind: string) => records.filter((record) => record[0] === kind)
  const packaged = new Set(all('packaged').map(([, path, sum]) => `${path} ${sum}`))
  const files: Record<string, RunningFile> = {}
  const unread = all('unread').map(([, path, why = '']) => ({ path: text(path), why: reasons[why] ?? 'is not known' }))
  for (const [, path = '', mode = '', owner = '', base64 = ''] of all('file')) {
    const bytes = Buffer.from(base64 === '-' ? '' : base64, 'base64')
    if (packaged.has(`${path} ${createHash('md5').update(bytes).digest('hex')}`)) continue
    const content = decoded(bytes)
    if (content === null) unread.push({ path, why: 'it is not text' })
    else files[path] = { mode: mode.padStart(4, '0'), owner, text: content }
  }
  return {
    name,
    platform: all('proxmox').length > 0 ? 'proxmox' : 'debian',
    debian: /^[\w./-]+$/.exec(all('debian')[0]?.[1] ?? '')?.[0].replace(/^-$/, '') ?? '',
    files,
    standing: all('address').map(([, link = '', address = '']) => ({ interface: link, address })),
    missing: all('missing').map(([, path = '']) => path),
    enabled: [...new Set(all('enabled').map(([, unit = '']) => unit))].toSorted(),
    unread: unread.toSorted((a, b) => (a.path < b.path ? -1 : 1)),
  }
}

const reasons: Readonly<Record<string, string>> = {
  name: 'its name has characters that are not allowed in a lab',
  link: 'it is a link: something else writes the file',
  size: 'it is too large for configuration',
  denied: 'this user may not read it',
}

function decoded(bytes: Uint8Array): string | null {
  try {
    const content = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes)
    return content.includes('\0') ? null : content
  } catch {
    return null
  }
}

function brokeOff(host: string, exit: number | null): FailureError {
  return new FailureError(
    {
      code: 'malformed-reply',
      what: `the answer of ${host} is incomplete or cannot be understood (exit ${exit ?? 'by a signal'})`,
      where: host,
      now: 'nothing was changed on it, and nothing was written here',
      next: 'run again; the user has to be able to run sh, stat and base64 there',
    },
    4,
  )
}
