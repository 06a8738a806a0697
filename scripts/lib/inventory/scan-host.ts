/** Reads the configuration of one running host with a single read-only SSH command. */
import { createHash } from 'node:crypto'
import type { RunningHostFile, RunningHost } from '../../../renderers/renderer.ts'
import { isSafeFilePath } from '../bundle/file-rules.ts'
import { formatHostScriptCall, decodeBase64Text } from '../hosts/script-call.ts'
import type { RemoteHostConnection } from '../ssh/remote.ts'
import { rootShellCommand } from '../ssh/root-shell.ts'
import { failed, type FailureError } from '../failure.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import { matchesPathGlob } from './path-glob.ts'
import script from './read-host.sh'

export interface ScannedHost extends RunningHost {
  /** Files that exist but could not be read, with the reason. */
  readonly unreadableFiles: readonly { readonly path: string; readonly why: string }[]
}

/**
 * `patterns` are absolute paths in which "*" matches any part of a name. `needs` are paths that are only tested for
 * existence.
 * Throws a FailureError if the connection is lost or the response is incomplete.
 */
export async function scanHostFiles(
  name: string,
  remote: RemoteHostConnection,
  patterns: readonly string[],
  needs: readonly string[],
): Promise<ScannedHost> {
  const wanted = unique(patterns).toSorted()
  const invalid = wanted.find((pattern) => !/^(\/[A-Za-z0-9._@:+*-]+)+$/.test(pattern) || pattern.includes('/..'))
  if (invalid !== undefined) throw new Error(`${JSON.stringify(invalid)} is not a valid path pattern`)
  const input = [...wanted.map((pattern) => ['path', pattern]), ...needs.map((path) => ['needs', path])]
  const request = `${script.text}\n${formatHostScriptCall('read', [], input)}`
  const { stdout, exit } = await remote.exec(rootShellCommand(remote.endpoint), request, 60_000)
  const lines = stdout.split('\n').filter((line) => line !== '')
  if (lines.pop() !== 'end') throw incompleteResponseError(name, exit)
  const records = lines.map((line) => line.split('\t'))
  const unexpected = records.filter(([kind, path = '']) => kind === 'file' && !isRequestedPath(path, wanted))
  if (unexpected.length > 0) throw incompleteResponseError(name, exit)
  return parseRecords(name, records)
}

/** Paths in the host's response must be validated, because they become local file names. */
function isRequestedPath(path: string, patterns: readonly string[]): boolean {
  return isSafeFilePath(path) && patterns.some((pattern) => matchesPathGlob(pattern, path))
}

function parseRecords(name: string, records: readonly (readonly string[])[]): ScannedHost {
  const recordsOfKind = (kind: string) => records.filter((record) => record[0] === kind)
  const packaged = new Set(recordsOfKind('packaged').map(([, path, sum]) => `${path} ${sum}`))
  const files: Record<string, RunningHostFile> = {}
  const unread = recordsOfKind('unread').map(([, path, why = '']) => ({
    path: decodeBase64Text(path),
    why: unreadReasons[why] ?? 'it could not be read',
  }))
  for (const [, path = '', mode = '', owner = '', base64 = ''] of recordsOfKind('file')) {
    const bytes = Buffer.from(base64 === '-' ? '' : base64, 'base64')
    if (packaged.has(`${path} ${createHash('md5').update(bytes).digest('hex')}`)) continue
    const content = decodeText(bytes)
    if (content === null) unread.push({ path, why: 'it is not a text file' })
    else files[path] = { mode: mode.padStart(4, '0'), owner, text: content }
  }
  const distribution = recordsOfKind('distribution')[0]?.[1]
  return {
    name,
    platform: recordsOfKind('proxmox').length > 0 ? 'proxmox' : 'debian',
    debian: /^[\w./-]+$/.exec(recordsOfKind('debian')[0]?.[1] ?? '')?.[0].replace(/^-$/, '') ?? '',
    ...(distribution === undefined ? {} : { distribution }),
    files,
    standing: recordsOfKind('address').map(([, link = '', address = '']) => ({ interface: link, address })),
    missing: recordsOfKind('missing').map(([, path = '']) => path),
    enabled: unique(recordsOfKind('enabled').map(([, unit = '']) => unit)).toSorted(),
    unreadableFiles: unread.toSorted((a, b) => (a.path < b.path ? -1 : 1)),
  }
}

const unreadReasons: Readonly<Record<string, string>> = {
  name: 'its name contains characters that are not allowed in a lab',
  link: 'it is a symlink to a file that another program manages',
  size: 'it is too large for a configuration file',
  denied: 'the SSH user is not allowed to read it',
}

function decodeText(bytes: Uint8Array): string | null {
  try {
    const content = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes)
    return content.includes('\0') ? null : content
  } catch {
    return null
  }
}

function incompleteResponseError(host: string, exit: number | null): FailureError {
  return failed('malformed-reply', host, {
    what: `the response from ${host} is incomplete or malformed (${exit === null ? 'killed by a signal' : `exit ${exit}`})`,
    now: 'nothing was changed on the host, and nothing was written locally',
    next: 'make sure that the SSH user can run sh, stat and base64 on the host, then try again',
  })
}
