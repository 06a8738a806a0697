/** Uploads a generation, which the host verifies and syncs to disk. No file is moved into place yet. */
import { createHash } from 'node:crypto'
import { join } from 'node:path/posix'
import type { Act, Rollback } from '../../../../../renderers/renderer.ts'
import { hostScript } from '../../host-script/host-script.ts'
import type { Fields } from '../host-side.ts'
import { call } from '../protocol/call.ts'
import type { Session } from '../session.ts'
import { fieldsOf } from '../words.ts'
import type { GenerationRef } from './generation.ts'

/** One generation on one host. */
export interface Stage extends GenerationRef {
  readonly files: readonly StagedFile[]
  readonly acts: readonly Act[]
  /** The running state that the host saves before the step. */
  readonly rollback?: Rollback
  /** Confirmed generations that this one rolls back, oldest first. The host also restores the running state that they changed. */
  readonly undoes?: readonly string[]
  /** Folders that are made before anything is told, and stay. */
  readonly made?: readonly string[]
  /** What is told where a copy had to be put back. */
  readonly copied: readonly Act[]
  /** Where hosts change in turn: what is told before anybody's files change. */
  readonly inTurn?: { readonly first: readonly Act[] }
  /** Paths of files that somebody edited since they were deployed: their bytes are kept for good. */
  readonly unmanaged?: readonly string[]
  /** What is written down on the host once it is confirmed; null on one that is only armed. */
  readonly record: HostRecord | null
}

export interface HostRecord {
  /** What the host will hold, as its manifest.json. */
  readonly manifest: string
  /** Commit, rollout and time, as its "deployed". */
  readonly deployed: string
}

export type StagedFile = {
  readonly path: string
  readonly mode: string
  readonly owner: string
  readonly store: 'disk' | 'pmxcfs'
  /** SHA-256 of the bytes there now, "absent", or "other". The host refuses when it finds anything else. */
  readonly expect: string
  /** Others write in it too: what they have written since stays when it is taken back. */
  readonly amongOthers?: true
  /** The text of such a file before the step. */
  readonly before?: string
} & (
  | {
      readonly op: 'put'
      readonly hash: string
      /** "-": the host need not know it any more. */
      readonly renderHash: string
      /** The bytes, or where the host has them: "GENERATION/old/INDEX", "keys/ID.pem" for a key that was made there, or "live": what is in place. */
      readonly source: Buffer | string
      /** Of a number that may only rise: what stands before it, and the number under which a revert puts the old content back. */
      readonly serial: { readonly prefix: string; readonly onRevert: number } | null
    }
  | { readonly op: 'keep'; readonly hash: string; readonly renderHash: string }
  | { readonly op: 'remove' }
  /** What pmxcfs lays by itself: nothing is put in place, but it is put back. */
  | {
      readonly op: 'copy'
      /** What it will be; null where only the host that writes knows. */
      readonly hash: string | null
      /** The path on pmxcfs that it is a copy of. */
      readonly of: string
      readonly serial: { readonly prefix: string; readonly onRevert: number }
    }
)

const stageMs = 60_000

/** Uploads and stages. Throws a FailureError; then nothing is in place, and the next run discards what was sent. */
export async function stage(session: Session, wanted: Stage): Promise<void> {
  const { host, generation } = wanted
  const folder = (await call(session, host, 'open', { args: [generation], timeoutMs: stageMs })).folder.path
  const isOwn = folder.endsWith(`/var/lib/quorate/generations/${generation}`)
  if (!isOwn && folder !== `/run/quorate-upload-${generation}`) {
    throw new Error(`${host} names "${folder}" as the folder of generation ${generation}`)
  }
  const { record } = wanted
  const written = record === null ? {} : { 'manifest.json': record.manifest, deployed: record.deployed }
  const extra = { 'host.sh': hostScript, ...written }
  const uploads = [
    ...Object.entries(extra).map(([name, content]) => ({ path: join(folder, name), content: Buffer.from(content) })),
    ...wanted.files.flatMap((file, index) =>
      file.op === 'put' && typeof file.source !== 'string'
        ? [{ path: join(folder, 'new', String(index)), content: file.source }]
        : [],
    ),
  ]
  await session.put(host, uploads, stageMs)
  const sums = Object.entries(extra).map(([name, content]) => ['sum', name, sha256(content)])
  const told = [...wanted.acts.map((act) => actLine('act', act)), ...wanted.copied.map((act) => actLine('copied', act))]
  const { inTurn } = wanted
  const turn = inTurn === undefined ? [] : [['lockstep'], ...inTurn.first.map((act) => actLine('first', act))]
  const made = (wanted.made ?? []).map((path) => ['made', path])
  const unmanaged = (wanted.unmanaged ?? []).map((path) => ['strange', path])
  const among = wanted.files.flatMap(({ path, amongOthers }) => (amongOthers === true ? [['among', path]] : []))
  const lines = [
    ...wanted.files.map(fileLine),
    ...turn,
    ...made,
    ...told,
    ...stateLines(wanted),
    ...unmanaged,
    ...among,
    ...sums,
  ]
  await call(session, host, 'stage', { args: [generation], input: lines, timeoutMs: stageMs })
}

/** An act as the argument vector that the host runs. */
function actLine(kind: 'act' | 'copied' | 'first', act: Act): Fields {
  return 'run' in act ? [kind, ...fieldsOf(act.run)] : [kind, 'systemctl', act.do, act.unit]
}

function stateLines({ rollback = {}, undoes = [] }: Stage): readonly Fields[] {
  const { state = [], created = [], rerun } = rollback
  return [
    ...state.map((kind) => ['state', kind]),
    ...created.map(({ path, unit }) => ['state', 'file', path, unit]),
    ...(rerun === true ? [['rerun']] : []),
    ...undoes.map((generation) => ['undoes', generation]),
  ]
}

function fileLine(file: StagedFile, index: number): Fields {
  const serial = file.op === 'put' || file.op === 'copy' ? file.serial : null
  const source = file.op === 'put' ? file.source : file.op === 'copy' ? file.of : null
  return [
    'file',
    String(index),
    file.op,
    file.path,
    file.mode,
    file.owner,
    file.store,
    file.op === 'remove' ? '-' : (file.hash ?? '-'),
    file.expect,
    'renderHash' in file ? file.renderHash : '-',
    serial === null ? '-' : serial.prefix,
    serial === null ? '-' : String(serial.onRevert),
    typeof source === 'string' ? source : '-',
  ]
}

function sha256(content: string): string {
  return createHash('sha256').update(content).digest('hex')
}
