/** Reads the configuration of running hosts, each with a single read-only SSH command. */
import { createHash } from 'node:crypto'
import { isUtf8 } from 'node:buffer'
import pLimit from 'p-limit'
import type { ImportReader, Renderer, PerHost, RunningHostFile, RunningHost } from '../../../renderers/renderer.ts'
import type { SshRoute } from '../bundle/rendering.ts'
import { rootShellCommand, type SshHostConnector, type RemoteHostConnection } from '../ssh/remote.ts'
import { queryWithoutLab } from '../ssh/too-slow.ts'
import { isSafeFilePath } from '../bundle/file-rules.ts'
import { formatHostScriptCall, decodeBase64Text } from '../hosts/script-call.ts'
import { failed } from '../failure.ts'
import { unique, sortedEntries } from '../../../renderers/shared/collections.ts'
import script from './read-host.sh'

export interface ServiceImportReader {
  readonly serviceName: string
  readonly reader: ImportReader
}

export interface ScannedHost extends RunningHost {
  /** The host's own name without a domain, which is also its name in Proxmox VE. Absent if unknown. */
  readonly hostName?: string
  /** Files that exist but could not be read, with the reason. */
  readonly unreadableFiles: readonly { readonly path: string; readonly why: string }[]
}

export const cephConfigPaths = ['/etc/pve/ceph.conf', '/etc/ceph/ceph.conf'] as const

const maxConcurrentHosts = 16

/** Loads the reader of every renderer that supports importing. */
export async function loadImportReaders(renderers: readonly Renderer[]): Promise<readonly ServiceImportReader[]> {
  const loaded = renderers.map(async (renderer) =>
    renderer.reader === undefined ? [] : [{ serviceName: renderer.service, reader: await renderer.reader() }],
  )
  return (await Promise.all(loaded)).flat()
}

/**
 * Reads from each host the files that the services' import readers request. Returns the hosts sorted by name. Throws a
 * FailureError for the first host that cannot be read.
 */
export async function scanHostsForImport(
  routes: PerHost<SshRoute>,
  connect: SshHostConnector,
  readers: readonly ServiceImportReader[],
): Promise<readonly ScannedHost[]> {
  const paths = unique(readers.flatMap(({ reader }) => reader.paths)).toSorted()
  const needs = [...readers.flatMap(({ reader }) => reader.needs ?? []), ...cephConfigPaths]
  const scan = async (name: string, route: SshRoute) => {
    const remote = await connect(name, route)
    return await scanHost(name, remote, { paths, needs }).finally(() => remote.close())
  }
  const limit = pLimit(maxConcurrentHosts)
  const scans = sortedEntries(routes).map(([name, route]) => limit(() => queryWithoutLab(() => scan(name, route))))
  return await Promise.all(scans)
}

/** `paths` are the globs of the files to read. `needs` are only tested for existence. */
type ScanRequest = Readonly<Record<'paths' | 'needs', readonly string[]>>

async function scanHost(name: string, remote: RemoteHostConnection, request: ScanRequest): Promise<ScannedHost> {
  const { paths, needs } = request
  const invalid = paths.find((pattern) => !/^(\/[A-Za-z0-9._@:+*-]+)+$/.test(pattern) || pattern.includes('/..'))
  if (invalid !== undefined) throw new Error(`${JSON.stringify(invalid)} is not a valid path pattern`)
  const input = [...paths.map((pattern) => ['path', pattern]), ...needs.map((path) => ['needs', path])]
  const stdin = `${script.text}\n${formatHostScriptCall('read', [], input)}`
  const { stdout, exit } = await remote.exec(rootShellCommand(remote.endpoint), stdin, 60_000)
  const lines = stdout.split('\n').filter((line) => line !== '')
  const records = lines.slice(0, -1).map((line) => line.split('\t'))
  // Paths in the host's response must be validated, because they become local file names.
  const isRequested = (path: string) => isSafeFilePath(path) && matchesAnyGlob(paths, path)
  if (lines.at(-1) !== 'end' || records.some(([kind, path = '']) => kind === 'file' && !isRequested(path)))
    throw failed('malformed-reply', name, {
      what: `the response from ${name} is incomplete or malformed (${exit === null ? 'killed by a signal' : `exit ${exit}`})`,
      now: 'nothing was changed on the host, and nothing was written locally',
      next: 'make sure that the SSH user can run sh, stat and base64 on the host, then try again',
    })
  return parseRecords(name, records)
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
    if (!isUtf8(bytes) || bytes.includes(0)) unread.push({ path, why: 'it is not a text file' })
    else files[path] = { mode: mode.padStart(4, '0'), owner, text: bytes.toString() }
  }
  const distribution = recordsOfKind('distribution')[0]?.[1]
  const hostName = recordsOfKind('hostname')[0]?.[1]
  return {
    name,
    ...(hostName !== undefined && { hostName }),
    platform: recordsOfKind('proxmox').length > 0 ? 'proxmox' : 'debian',
    debian: /^[\w./-]+$/.exec(recordsOfKind('debian')[0]?.[1] ?? '')?.[0].replace(/^-$/, '') ?? '',
    ...(distribution !== undefined && { distribution }),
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

/** Matches as the host's shell does. "*" matches any part of a name, except a leading dot. */
export function matchesAnyGlob(patterns: readonly string[], path: string): boolean {
  const names = path.split('/')
  return patterns.some((pattern) => {
    const parts = pattern.split('/')
    return parts.length === names.length && parts.every((part, index) => matchesSegment(part, names[index] ?? ''))
  })
}

function matchesSegment(pattern: string, name: string): boolean {
  if (!pattern.includes('*')) return pattern === name
  if (name.startsWith('.') && !pattern.startsWith('.')) return false
  const source = pattern.split('*').map((part) => part.replaceAll(/[.+]/g, String.raw`\$&`))
  return new RegExp(`^${source.join('.*')}$`).test(name)
}
