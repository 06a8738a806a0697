/**
 * Helpers to test single refusals of the host script: prepare a host, make one call, then check the response and the
 * state of the host.
 */
import { existsSync, mkdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs'
import { dirname, join } from 'node:path'
import * as assert from 'uvu/assert'
import {
  uploadAndStageHostFiles,
  type FileStagingRequest,
  type StagedFile,
} from '../../../scripts/lib/hosts/client/stage.ts'
import {
  callFencedVerb,
  minimalManifest,
  contentSha256,
  suiteWithHost,
  type LocalHost,
} from '../../deployment/local-host.ts'
import { rawQuery } from '../../deployment/raw-calls.ts'

export type HostSetup = (host: LocalHost) => unknown

interface RefusalCase {
  readonly given?: readonly HostSetup[]
  /** The verb and its arguments, then the lines of input. Spaces separate the fields. */
  readonly call: string | readonly string[]
  /** For verbs that only read, and for tests of the fence itself. */
  readonly withoutFence?: true
  /** The code of the refusal and the start of its text. */
  readonly says: string
  /** What the call changes before it is refused. */
  readonly changes?: Partial<Snapshot>
}

interface Snapshot {
  /** The content of the managed file. */
  readonly content: string | null
  /** The state markers of generation g1. */
  readonly state: string
  readonly reloads: number
}

export const managedFilePath = '/etc/web/web.conf'
export const hostStateFolder = '/var/lib/quorate'
export const generationFolder = `${hostStateFolder}/generations/g1`

/** Returns a suite, and a function that adds one refusal test to it. */
export function refusalSuite(title: string) {
  const test = suiteWithHost(title, { [managedFilePath]: 'old\n' })
  const refuses = (name: string, { given = [], call: lines, withoutFence, says, changes }: RefusalCase) =>
    test(name, async ({ host }) => {
      for (const setUp of given) await setUp(host)
      const before = takeSnapshot(host)
      const [[verb = '', ...args] = [], ...input] = [lines].flat().map((line) => line.split(' '))
      const fence = withoutFence ? [] : [['fence', '1', 'token']]
      const { refused } = await rawQuery(host.session, 'host', verb, args, [...fence, ...input], 60_000)
      const actual = refused === null ? 'not refused' : `${refused.code}: ${refused.text.replaceAll(host.root, '')}`
      assert.ok(actual.startsWith(says), `expected "${says}", got "${actual}"`)
      assert.equal(takeSnapshot(host), { ...before, ...changes })
    })
  return { test, refuses }
}

function takeSnapshot(host: LocalHost): Snapshot {
  const markers = ['staged', 'armed', 'prepared', 'confirmed', 'done', 'reverting', 'reverted']
  return {
    content: host.read(managedFilePath),
    state: markers.filter((marker) => existsSync(join(host.root, generationFolder, marker))).join(),
    reloads: host.systemctlCalls().filter((line) => line === 'reload web.service').length,
  }
}

export const newStagedFile = {
  path: managedFilePath,
  mode: '0644',
  owner: 'root:root',
  store: 'disk',
  expectedHash: contentSha256('old\n'),
  op: 'put',
  hash: contentSha256('new\n'),
  renderHash: contentSha256('new\n'),
  source: Buffer.from('new\n'),
  serial: null,
} satisfies StagedFile

const oldHash = contentSha256('old\n')

/** Returns the input line that stages one file. */
export function stagedFileLine({
  op = 'put',
  at = managedFilePath,
  expect = oldHash,
  prefix = '-',
  from = '-',
}): string {
  const store = at.startsWith('/etc/pve/') ? 'pmxcfs' : 'disk'
  return `file 0 ${op} ${at} 0644 root:root ${store} ${oldHash} ${expect} ${oldHash} ${prefix} 1 ${from}`
}

/** Stages generation g1, which replaces the managed file and reloads web.service, unless `more` overrides that. */
export const givenStaged =
  (more: Partial<FileStagingRequest> = {}): HostSetup =>
  (host) =>
    uploadAndStageHostFiles(host.session, {
      host: 'host',
      generation: 'g1',
      files: [newStagedFile],
      actions: [{ unit: 'web.service', do: 'reload' }],
      copyRestoreActions: [],
      record: { manifest: minimalManifest, deployed: '{"commit":null}\n' },
      ...more,
    })

/** Makes a call that must succeed. */
export const givenCall =
  (verb: string, ...args: string[]): HostSetup =>
  (host) =>
    callFencedVerb(host, verb, ...args)

export const givenArmed = (more: Partial<FileStagingRequest> = {}) => [givenStaged(more), givenCall('arm', 'g1', '600')]
export const givenActivated = (more: Partial<FileStagingRequest> = {}) => [
  ...givenArmed(more),
  givenCall('activate', 'g1'),
]

export const givenFile =
  (at: string, content = ''): HostSetup =>
  (host) =>
    host.write(at, content)

/** Replaces a file with a folder, so that writing to it fails even for root. */
export const givenFolder =
  (at: string): HostSetup =>
  (host) => {
    rmSync(join(host.root, at), { force: true })
    mkdirSync(join(host.root, at), { recursive: true })
  }

/** Creates a file that can be opened, but to which every write fails. */
export const givenFullDisk =
  (at: string): HostSetup =>
  (host) => {
    mkdirSync(dirname(join(host.root, at)), { recursive: true })
    symlinkSync('/dev/full', join(host.root, at))
  }

/** Replaces a program with the body of a shell script. */
export const givenProgram =
  (name: string, body: string): HostSetup =>
  (host) =>
    host.replace(name, body)

/** Runs `commands` before a program whose arguments match the shell pattern. */
export const givenProgramHook =
  (name: string, pattern: string, commands: string): HostSetup =>
  (host) => {
    const double = join(host.root, '../bin', name)
    const usual = existsSync(double) ? readFileSync(double, 'utf8') : `exec /usr/bin/${name} "$@"`
    host.replace(name, `case "$*" in ${pattern}) ${commands} ;; esac\n${usual}`)
  }

/** Makes a program fail if its arguments match the shell pattern. */
export const givenFailingProgram = (name: string, pattern = '*') =>
  givenProgramHook(name, pattern, 'echo broken >&2; exit 1')

/** Makes the journal of g1 fail to sync when its last line is `line`. */
export const givenJournalSyncFailure = (line: string) =>
  givenProgramHook('sync', '*/journal', `[ "$(tail -n 1 "$1")" != '${line}' ] || exit 1`)
