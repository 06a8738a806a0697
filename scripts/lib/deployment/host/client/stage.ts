/** Uploads a generation, which the host verifies and syncs to disk. No file is moved into place yet. */
import { createHash } from 'node:crypto'
import { join } from 'node:path/posix'
import type { HostAction, RollbackScope } from '../../../../../renderers/renderer.ts'
import { hostScript } from '../../host-script/host-script.ts'
import type { LineFields } from '../script-call.ts'
import { call } from '../protocol/call.ts'
import type { Session } from '../session.ts'
import { encodeCommandFields } from '../encode-command.ts'
import type { GenerationRef } from './generation.ts'

/** One generation on one host. */
export interface StageRequest extends GenerationRef {
  readonly files: readonly StagedFile[]
  readonly acts: readonly HostAction[]
  /** The running state that the host saves before the step. */
  readonly rollback?: RollbackScope
  /** Confirmed generations that this one rolls back, oldest first. The host also restores the running state that they changed. */
  readonly undoes?: readonly string[]
  /** Folders that are created before any action runs, and are never removed. */
  readonly made?: readonly string[]
  /** Actions to run if a "copy" file had to be restored. */
  readonly copied: readonly HostAction[]
  /** Set if the hosts change in lockstep. `first` runs before the files change on any host. */
  readonly inTurn?: { readonly first: readonly HostAction[] }
  /** Files that were edited by hand after their deployment. Their content is kept permanently. */
  readonly unmanaged?: readonly string[]
  /** What the host records when the generation is confirmed. Null for a host that is only armed. */
  readonly record: HostRecord | null
}

export interface HostRecord {
  /** The host's new manifest.json. */
  readonly manifest: string
  /** The host's new "deployed" file, with commit, rollout and time. */
  readonly deployed: string
}

export type StagedFile = {
  readonly path: string
  readonly mode: string
  readonly owner: string
  readonly store: 'disk' | 'pmxcfs'
  /** SHA-256 of the current content, "absent" or "other". The host refuses if it finds anything else. */
  readonly expect: string
  /** Other programs also write to this file. A rollback preserves what they wrote in the meantime. */
  readonly amongOthers?: true
  /** The text of a shared file before the step. */
  readonly before?: string
} & (
  | {
      readonly op: 'put'
      readonly hash: string
      /** "-" if the host no longer needs to track the file. */
      readonly renderHash: string
      /**
       * The content, or its location on the host: "GENERATION/old/INDEX", "keys/ID.pem" for a key generated there, or
       * "live" for the current file.
       */
      readonly source: Buffer | string
      /**
       * For a file with a serial number that may only increase: the text before the number, and the number that a
       * rollback writes with the old content.
       */
      readonly serial: { readonly prefix: string; readonly onRevert: number } | null
    }
  | { readonly op: 'keep'; readonly hash: string; readonly renderHash: string }
  | { readonly op: 'remove' }
  /** A local copy that pmxcfs writes itself. quorate does not install it, but restores it in a rollback. */
  | {
      readonly op: 'copy'
      /** The expected hash, or null if only the host that writes the original knows it. */
      readonly hash: string | null
      /** The path of the original on pmxcfs. */
      readonly of: string
      readonly serial: { readonly prefix: string; readonly onRevert: number }
    }
)

const stageTimeoutMs = 60_000

/**
 * Uploads and stages a generation. If it throws a FailureError, no file was installed and the next run discards the
 * upload.
 */
export async function stageGeneration(session: Session, request: StageRequest): Promise<void> {
  const { host, generation } = request
  const folder = (await call(session, host, 'open', { args: [generation], timeoutMs: stageTimeoutMs })).folder.path
  const isGenerationFolder = folder.endsWith(`/var/lib/quorate/generations/${generation}`)
  if (!isGenerationFolder && folder !== `/run/quorate-upload-${generation}`) {
    throw new Error(`${host} returned the unexpected folder "${folder}" for generation ${generation}`)
  }
  const { record } = request
  const written = record === null ? {} : { 'manifest.json': record.manifest, deployed: record.deployed }
  const extra = { 'host.sh': hostScript, ...written }
  const uploads = [
    ...Object.entries(extra).map(([name, content]) => ({ path: join(folder, name), content: Buffer.from(content) })),
    ...request.files.flatMap((file, index) =>
      file.op === 'put' && typeof file.source !== 'string'
        ? [{ path: join(folder, 'new', String(index)), content: file.source }]
        : [],
    ),
  ]
  await session.put(host, uploads, stageTimeoutMs)
  const sums = Object.entries(extra).map(([name, content]) => ['sum', name, sha256(content)])
  const actionLines = [
    ...request.acts.map((act) => actionLine('act', act)),
    ...request.copied.map((act) => actionLine('copied', act)),
  ]
  const { inTurn } = request
  const lockstepLines =
    inTurn === undefined ? [] : [['lockstep'], ...inTurn.first.map((act) => actionLine('first', act))]
  const folderLines = (request.made ?? []).map((path) => ['made', path])
  const unmanaged = (request.unmanaged ?? []).map((path) => ['strange', path])
  const sharedFileLines = request.files.flatMap(({ path, amongOthers }) =>
    amongOthers === true ? [['among', path]] : [],
  )
  const lines = [
    ...request.files.map(fileLine),
    ...lockstepLines,
    ...folderLines,
    ...actionLines,
    ...stateLines(request),
    ...unmanaged,
    ...sharedFileLines,
    ...sums,
  ]
  await call(session, host, 'stage', { args: [generation], input: lines, timeoutMs: stageTimeoutMs })
}

/** An action as the argument vector that the host runs. */
function actionLine(kind: 'act' | 'copied' | 'first', act: HostAction): LineFields {
  return 'run' in act ? [kind, ...encodeCommandFields(act.run)] : [kind, 'systemctl', act.do, act.unit]
}

function stateLines({ rollback = {}, undoes = [] }: StageRequest): readonly LineFields[] {
  const { state = [], created = [], rerun } = rollback
  return [
    ...state.map((kind) => ['state', kind]),
    ...created.map(({ path, unit }) => ['state', 'file', path, unit]),
    ...(rerun === true ? [['rerun']] : []),
    ...undoes.map((generation) => ['undoes', generation]),
  ]
}

function fileLine(file: StagedFile, index: number): LineFields {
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
