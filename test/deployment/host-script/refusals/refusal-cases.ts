/** Tests of single refusals of the host script: prepare a host, make one call, and compare the answer and the host. */
import { existsSync, mkdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs'
import { dirname, join } from 'node:path'
import * as assert from 'uvu/assert'
import { stage, type Stage, type StagedFile } from '../../../../scripts/lib/deployment/host/client/stage.ts'
import { call, manifest, sha, suiteWithHost, type LocalHost } from '../../local-host.ts'
import { rawQuery } from '../../raw-calls.ts'

export type Setup = (host: LocalHost) => unknown

interface RefusalCase {
  readonly given?: readonly Setup[]
  /** The verb and its arguments, then the lines of input. Spaces separate the fields. */
  readonly call: string | readonly string[]
  /** For verbs that only read, and for tests of the fence itself. */
  readonly withoutFence?: true
  /** The code of the refusal and the beginning of its text. */
  readonly says: string
  /** What the call changes before it is refused. */
  readonly changes?: Partial<Snapshot>
}

interface Snapshot {
  /** Of the managed file. */
  readonly content: string | null
  /** Of generation g1. */
  readonly state: string
  readonly reloads: number
}

export const path = '/etc/web/web.conf'
export const stateFolder = '/var/lib/quorate'
export const generation = `${stateFolder}/generations/g1`

/** A suite with a function that adds one such test. */
export function refusalSuite(title: string) {
  const test = suiteWithHost(title, { [path]: 'old\n' })
  const refuses = (name: string, { given = [], call: lines, withoutFence, says, changes }: RefusalCase) =>
    test(name, async ({ host }) => {
      for (const setUp of given) await setUp(host)
      const before = snapshot(host)
      const [[verb = '', ...words] = [], ...input] = [lines].flat().map((line) => line.split(' '))
      const fence = withoutFence ? [] : [['fence', '1', 'token']]
      const { refused } = await rawQuery(host.session, 'host', verb, words, [...fence, ...input], 60_000)
      const answer = refused === null ? 'not refused' : `${refused.code}: ${refused.text.replaceAll(host.root, '')}`
      assert.ok(answer.startsWith(says), `expected "${says}", got "${answer}"`)
      assert.equal(snapshot(host), { ...before, ...changes })
    })
  return { test, refuses }
}

function snapshot(host: LocalHost): Snapshot {
  const markers = ['staged', 'armed', 'prepared', 'confirmed', 'done', 'reverting', 'reverted']
  return {
    content: host.read(path),
    state: markers.filter((marker) => existsSync(join(host.root, generation, marker))).join(),
    reloads: host.told().filter((line) => line === 'reload web.service').length,
  }
}

export const newFile = {
  path,
  mode: '0644',
  owner: 'root:root',
  store: 'disk',
  expect: sha('old\n'),
  op: 'put',
  hash: sha('new\n'),
  renderHash: sha('new\n'),
  source: Buffer.from('new\n'),
  serial: null,
} satisfies StagedFile

const old = sha('old\n')

/** The line of input that stages one file. */
export function fileLine({ op = 'put', at = path, expect = old, prefix = '-', from = '-' }): string {
  const store = at.startsWith('/etc/pve/') ? 'pmxcfs' : 'disk'
  return `file 0 ${op} ${at} 0644 root:root ${store} ${old} ${expect} ${old} ${prefix} 1 ${from}`
}

/** Generation g1 replaces the managed file and reloads web.service, unless `more` says otherwise. */
export const staged =
  (more: Partial<Stage> = {}): Setup =>
  (host) =>
    stage(host.session, {
      host: 'host',
      generation: 'g1',
      files: [newFile],
      acts: [{ unit: 'web.service', do: 'reload' }],
      copied: [],
      record: { manifest, deployed: '{"commit":null}\n' },
      ...more,
    })

/** A call that has to succeed. */
export const after =
  (verb: string, ...words: string[]): Setup =>
  (host) =>
    call(host, verb, ...words)

export const armed = (more: Partial<Stage> = {}) => [staged(more), after('arm', 'g1', '600')]
export const activated = (more: Partial<Stage> = {}) => [...armed(more), after('activate', 'g1')]

export const file =
  (at: string, content = ''): Setup =>
  (host) =>
    host.write(at, content)

/** Makes writing to a file fail, for root too. */
export const folderAt =
  (at: string): Setup =>
  (host) => {
    rmSync(join(host.root, at), { force: true })
    mkdirSync(join(host.root, at), { recursive: true })
  }

/** A file that can be opened, and to which every write fails. */
export const fullDiskAt =
  (at: string): Setup =>
  (host) => {
    mkdirSync(dirname(join(host.root, at)), { recursive: true })
    symlinkSync('/dev/full', join(host.root, at))
  }

/** Replaces a program with the body of a shell script. */
export const program =
  (name: string, body: string): Setup =>
  (host) =>
    host.replace(name, body)

/** Runs `commands` before a program whose arguments match the shell pattern. */
export const intercept =
  (name: string, pattern: string, commands: string): Setup =>
  (host) => {
    const double = join(host.root, '../bin', name)
    const usual = existsSync(double) ? readFileSync(double, 'utf8') : `exec /usr/bin/${name} "$@"`
    host.replace(name, `case "$*" in ${pattern}) ${commands} ;; esac\n${usual}`)
  }

/** Makes a program fail if its arguments match the shell pattern. */
export const failing = (name: string, pattern = '*') => intercept(name, pattern, 'echo broken >&2; exit 1')

/** Makes the journal of g1 fail to sync when its last line is `line`. */
export const journalFailsAt = (line: string) =>
  intercept('sync', '*/journal', `[ "$(tail -n 1 "$1")" != '${line}' ] || exit 1`)
