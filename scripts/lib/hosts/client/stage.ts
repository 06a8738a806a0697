/**
 * Uploads a generation (a new version of a host's files), which the host verifies and syncs to disk. No file is moved
 * into place yet.
 */
import { join } from 'node:path/posix'
import type { HostAction, RollbackScope } from '../../../../renderers/renderer.ts'
import type { ManagedFolder } from '../../../../renderers/shared/model/part.ts'
import { setScriptTimeoutFactor, fullHostShellScript } from '../../host-script/host-script.ts'
import type { TabSeparatedFields } from '../script-call.ts'
import { callVerb } from '../protocol/call.ts'
import type { Session } from '../session.ts'
import { encodeArgv } from '../encode-command.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import type { SftpFileUpload } from '../../ssh/remote.ts'
import { sha256 } from '../../bundle/canonical.ts'
import type { GenerationRef } from './generation.ts'

/** The files and actions to upload to one host for one step. */
export interface FileStagingRequest extends GenerationRef {
  readonly files: readonly StagedFile[]
  readonly actions: readonly HostAction[]
  readonly actionNotes?: ActionNotes
  /** The running state that the host saves before the step. */
  readonly rollback?: RollbackScope
  /**
   * The earlier, confirmed generations (versions of the host's files) that this one rolls back, oldest first. The host
   * also restores the running state that those generations changed.
   */
  readonly undoneGenerations?: readonly string[]
  /** The VMIDs of the guests that their action reboots even without pending changes, to get a new DHCP lease. */
  readonly renewedVmids?: readonly number[]
  /** Folders that are created before any action runs, and are never removed. */
  readonly folders?: readonly string[]
  /** The folders that the lab describes, parents first. They are created before the files. */
  readonly managedFolders?: readonly StagedFolder[]
  /** Actions to run if a rollback had to restore a file of kind "copy", which is a local copy of a pmxcfs file. */
  readonly copyRestoreActions: readonly HostAction[]
  /**
   * Set if several hosts change together (lockstep). The actions in `preActions` run before the files change on any host.
   */
  readonly lockstep?: { readonly preActions: readonly HostAction[] }
  readonly origins?: readonly FileOrigin[]
  readonly unitTracking?: UnitTracking
  /** Files whose old content is kept permanently, such as those that were edited by hand after their deployment. */
  readonly unmanaged?: readonly string[]
  /** What the host records when the change is confirmed. Null for a host that only gets a rollback timer. */
  readonly record: HostDeploymentRecord | null
}

/** See host-script/folders.sh. */
export interface StagedFolder extends ManagedFolder {
  readonly base: string
  /** Whether a folder that exists already gets the owner and the mode. */
  readonly setsAccess: boolean
  readonly createsParents: boolean
}

/** What decides how a failed action is handled. The numbers are indexes in `actions`. */
export interface ActionNotes {
  /** The step may break SSH access or a network. */
  readonly isEssential: boolean
  /** The actions that the deployed commit does not run when its files change. */
  readonly added: readonly number[]
  /** The actions that only the deployed commit asks for. The step goes on if they fail. */
  readonly retired: readonly number[]
  /** In a rollback of confirmed steps, the custom actions of the commit that is restored. The step goes on if they fail. */
  readonly restored: readonly number[]
  /** The commands of the deployed commit that a rollback runs, each after the action that replaced it. */
  readonly replaced: readonly { readonly after: number; readonly action: HostAction }[]
  /** The commands that remove a new item. A rollback runs them last, if the action `after` had started. */
  readonly cleanup?: ActionNotes['replaced']
  /** The units that the step stops because no item uses them. */
  readonly stoppedUnits?: readonly string[]
}

/** What a host remembers about a user's essential file. See host-script/file-origins.sh. */
export interface FileOrigin {
  readonly path: string
  readonly origin: 'created' | 'left' | 'none'
  /** The hash of the file before the step, or "absent". */
  readonly hash: string
}

/** The units of custom items. See host-script/unit-origins.sh. */
export interface UnitTracking {
  /** The host records whether they were enabled before. */
  readonly track: readonly string[]
  /** No item uses them any more. */
  readonly untrack: readonly string[]
}

export interface HostDeploymentRecord {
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
  readonly expectedHash: string
  /** Other programs also write to this file. A rollback preserves what they wrote in the meantime. */
  readonly isCoManaged?: true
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
  | {
      readonly op: 'keep'
      readonly hash: string
      readonly renderHash: string
      /** A generation. The file gets the hash that was recorded before it, and its content is not checked. */
      readonly recordedBefore?: string
    }
  | { readonly op: 'remove' }
  /** A local copy that pmxcfs writes itself. quorate does not install it, but restores it in a rollback. */
  | {
      readonly op: 'copy'
      /** The expected hash, or null if only the host that writes the original knows it. */
      readonly hash: string | null
      /** The path of the original on pmxcfs. */
      readonly originalPath: string
      readonly serial: { readonly prefix: string; readonly onRevert: number }
    }
)

const stageTimeoutMs = 60_000

/**
 * Uploads a new version of the host's files without installing it. After a FailureError no file has been installed, and
 * the next run discards the upload.
 */
export async function uploadAndStageHostFiles(session: Session, request: FileStagingRequest): Promise<void> {
  const { host, generation, record } = request
  const options = { args: [generation], timeoutMs: stageTimeoutMs }
  const opened = await callVerb(session, host, 'open', options)
  const folder = opened.folder.path
  const isGenerationFolder = folder.endsWith(`/var/lib/quorate/generations/${generation}`)
  if (!isGenerationFolder && folder !== `/run/quorate-upload-${generation}`)
    throw new Error(`${host} returned the unexpected folder "${folder}" for generation ${generation}`)
  const ownFiles = Object.entries({
    'host.sh': setScriptTimeoutFactor(fullHostShellScript, timeoutFactor(session, host)),
    ...(record !== null && { 'manifest.json': record.manifest, deployed: record.deployed }),
  }).map(([name, text]) => ({ name, text, hash: sha256(text) }))
  // The script is much larger than the other files of most steps, and the host can copy the one that it has.
  const uploads = ownFiles
    .filter(({ name, hash }) => name !== 'host.sh' || hash !== opened.script?.hash)
    .map(({ name, text }): SftpFileUpload => ({ path: join(folder, name), content: Buffer.from(text) }))
  for (const [index, file] of request.files.entries()) {
    if (file.op === 'put' && typeof file.source !== 'string')
      uploads.push({ path: join(folder, 'new', String(index)), content: file.source })
  }
  await session.put(host, uploads, stageTimeoutMs)
  const sums = ownFiles.map(({ name, hash }) => ['sum', name, hash])
  await callVerb(session, host, 'stage', { ...options, input: [...planLines(request), ...sums] })
}

function planLines(request: FileStagingRequest): readonly TabSeparatedFields[] {
  const { files, lockstep, folders = [], actionNotes, unmanaged = [], origins = [] } = request
  return [
    ...files.map(fileLine),
    ...(lockstep ? [['lockstep'], ...lockstep.preActions.map((action) => actionLine('first', action))] : []),
    ...(request.managedFolders ?? []).map(folderLine),
    ...folders.map((path) => ['made', path]),
    ...(request.renewedVmids ?? []).map((vmid) => ['renew', String(vmid)]),
    ...request.actions.map((action) => actionLine('act', action)),
    ...request.copyRestoreActions.map((action) => actionLine('copied', action)),
    ...(actionNotes ? actionNoteLines(actionNotes) : []),
    ...stateLines(request),
    ...unmanaged.map((path) => ['strange', path]),
    ...origins.map(originLine),
    ...(['track', 'untrack'] as const).flatMap(
      (kind) => request.unitTracking?.[kind].map((unit) => [kind, unit]) ?? [],
    ),
    ...files.filter(({ isCoManaged }) => isCoManaged).map(({ path }) => ['among', path]),
  ]
}

function folderLine({ path, base, owner = '-', mode = '-', ...folder }: StagedFolder): TabSeparatedFields {
  return [
    'folder',
    path,
    base,
    owner,
    mode,
    folder.setsAccess ? 'set' : 'keep',
    folder.createsParents ? 'create' : 'require',
  ]
}

/** An action as the argument vector that the host runs. */
function actionLine(kind: 'act' | 'copied' | 'first', action: HostAction): TabSeparatedFields {
  return 'run' in action ? [kind, ...encodeArgv(action.run)] : [kind, 'systemctl', action.do, action.unit]
}

function actionNoteLines(notes: ActionNotes): readonly TabSeparatedFields[] {
  return [
    ...notes.added.map((index) => ['new', `act ${index}`]),
    ...notes.retired.map((index) => ['optional', `act ${index}`, 'retired']),
    ...notes.restored.map((index) => ['optional', `act ${index}`, 'restored']),
    ...(['replaced', 'cleanup'] as const).flatMap((kind) =>
      (notes[kind] ?? []).map(({ after, action }) => [kind, `act ${after}`, ...actionLine('act', action).slice(1)]),
    ),
    ...(notes.stoppedUnits ?? []).map((unit) => ['stops', unit]),
    ...(notes.isEssential ? [['essential']] : []),
  ]
}

function originLine({ path, origin, hash }: FileOrigin): TabSeparatedFields {
  // A file name has at most 255 bytes.
  const marker = path.length > 200 ? sha256(path) : path.replaceAll('/', '%')
  return ['origin', origin, marker, path, hash]
}

function stateLines({ rollback = {}, undoneGenerations = [] }: FileStagingRequest): readonly TabSeparatedFields[] {
  const { state = [], created = [], nextBoot = [], rerun } = rollback
  return [
    ...state.map((kind) => ['state', kind]),
    ...created.map(({ path, unit }) => ['state', 'file', path, unit]),
    // Undoing a step also restores the running state, so it leaves nothing for the next boot.
    ...(undoneGenerations.length > 0 ? [] : nextBoot.map(({ subject }) => ['boot', subject])),
    ...(rerun === true ? [['rerun']] : []),
    ...undoneGenerations.map((generation) => ['undoes', generation]),
  ]
}

function fileLine(file: StagedFile, index: number): TabSeparatedFields {
  const { op, path, mode, owner, store, expectedHash } = file
  const hash = op === 'remove' ? '-' : (file.hash ?? '-')
  const hashes = [hash, expectedHash, 'renderHash' in file ? file.renderHash : '-']
  const serial = op === 'put' || op === 'copy' ? file.serial : null
  const serialFields = serial === null ? ['-', '-'] : [serial.prefix, String(serial.onRevert)]
  return ['file', String(index), op, path, mode, owner, store, ...hashes, ...serialFields, sourceField(file)]
}

function sourceField(file: StagedFile): string {
  if (file.op === 'copy') return file.originalPath
  if (file.op === 'keep') return file.recordedBefore ?? '-'
  return file.op === 'put' && typeof file.source === 'string' ? file.source : '-'
}

export function stagedText(file: StagedFile): string {
  return file.op === 'put' && typeof file.source !== 'string' ? file.source.toString('latin1') : ''
}
