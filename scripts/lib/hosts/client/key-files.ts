/** Reads and edits a host's authorized_keys files with key-files.sh. Lines have one character per byte. */
import { canonicalJson } from '../../bundle/canonical.ts'
import { malformedReplyError } from '../call-errors.ts'
import { requireCommandSuccess } from '../command-runner.ts'
import type { CommandResult } from '../probe-failure.ts'
import type { SshKeyRecord } from '../state/ssh-key-record.ts'
import script from './key-files.sh'

/** Runs a command as root on a host, over SSH or through its node. */
export interface HostShell {
  readonly host: string
  run(argv: readonly string[]): Promise<CommandResult>
}

export interface KeyFile {
  readonly user: string
  readonly path: string
  /** Whether sshd is configured to read it. */
  readonly isRead: boolean
  /** Whether it is in /etc/pve, which the nodes of a cluster share. */
  readonly isShared: boolean
  /** Empty if the file does not exist. */
  readonly lines: readonly string[]
}

export interface KeyLine {
  readonly user: string
  readonly path: string
  readonly line: string
}

export interface HostKeyFiles {
  /** The requested accounts that exist. */
  readonly accounts: readonly string[]
  readonly files: readonly KeyFile[]
  /** The public key with which a Proxmox VE node logs in to the others. */
  readonly nodeKey: string | null
  /** The lines that deployments have removed. */
  readonly saved: readonly KeyLine[]
}

/** They are made in this order, so a line is saved before it is removed. */
export interface KeyFileEdits {
  /** Replaces the saved lines. */
  readonly saved?: readonly KeyLine[]
  readonly add?: readonly KeyLine[]
  readonly remove?: readonly KeyLine[]
  readonly record?: SshKeyRecord
}

/** It has the user, the path and the line, separated by tabs. `quorate release` keeps this folder. */
const savedLinesName = 'adopted/revoked-ssh-keys'
export const savedKeyLinesPath = `/var/lib/quorate/${savedLinesName}`

const toCommand = (...args: readonly string[]) => ['sh', '-c', script.text, 'key-files', ...args]
const encode = (text: string) => Buffer.from(text, 'latin1').toString('base64')
const decode = (field = '-') => (field === '-' ? '' : Buffer.from(field, 'base64').toString('latin1'))

/** Decodes a line for a message. The account's owner may have put anything in it. */
export function toText(line: string): string {
  return Buffer.from(line, 'latin1')
    .toString()
    .replaceAll(/\p{Cc}/gu, ' ')
}

export async function readKeyFiles({ host, run }: HostShell, users: readonly string[]): Promise<HostKeyFiles> {
  const output = requireCommandSuccess(host, 'reading the authorized SSH keys', await run(toCommand('read', ...users)))
  const rows = output.split('\n').map((line) => line.split(' '))
  if (!rows.some(([kind]) => kind === 'end')) throw malformedReplyError(host, 'the list of key files is truncated')
  const readText = (name: string) => decode(rows.find(([kind]) => kind === name)?.[1])

  const files: KeyFile[] = []
  for (const [kind, user = '', use, place, path, content] of rows) {
    if (kind !== 'file') continue
    const lines = decode(content).split('\n').filter(Boolean)
    files.push({ user, path: decode(path), isRead: use === 'read', isShared: place === 'shared', lines })
  }

  const saved: KeyLine[] = []
  for (const row of readText('saved').split('\n')) {
    const [user = '', path = '', ...rest] = row.split('\t')
    if (rest.length > 0) saved.push({ user, path, line: rest.join('\t') })
  }
  const accounts = rows.flatMap(([kind, user = '']) => (kind === 'account' ? [user] : []))
  return { accounts, files, nodeKey: readText('node-key').trim() || null, saved }
}

/** Repeating an edit changes nothing. */
export async function editKeyFiles({ host, run }: HostShell, edits: KeyFileEdits): Promise<void> {
  const { saved, add = [], remove = [], record } = edits
  const args: string[] = []
  if (saved !== undefined) {
    const rows = saved.map(({ user, path, line }) => `${user}\t${path}\t${line}\n`)
    args.push(...formatStore(savedLinesName, encode(rows.join(''))))
  }
  for (const { user, path, line } of add) args.push('add', user, encode(path), encode(line))
  for (const { user, path, line } of remove) args.push('remove', user, encode(path), encode(line))
  if (record !== undefined)
    args.push(...formatStore('ssh-keys.json', Buffer.from(`${canonicalJson(record)}\n`).toString('base64')))
  if (args.length === 0) return

  requireCommandSuccess(host, 'changing the authorized SSH keys', await run(toCommand('edit', ...args)))
}

/** Linux limits the length of one argument. */
function formatStore(name: string, content: string): readonly string[] {
  const pieces = content.match(/.{1,60000}/g) ?? []
  return ['store', name, String(pieces.length), ...pieces]
}
