/** Plans which lines are removed from which key file, and which come back. Pure. */
import {
  authorizedKeysFolder,
  describeSshKey,
  hasSshKey,
  parseAuthorizedKey,
} from '../../../../renderers/shared/ssh-keys.ts'
import { toText, type KeyLine } from '../../hosts/client/key-files.ts'
import type { SshKeyAssessment, TrackedLogin } from './assess.ts'
import { cloudInitPath, type HostSurvey, type SurveyedFile } from './survey.ts'

export interface HostEdits {
  readonly survey: HostSurvey
  /** The logins that are settled once the edits are made. */
  readonly logins: readonly TrackedLogin[]
  /** Includes the lines of a shared file. */
  readonly remove: readonly KeyLine[]
  /** Saved lines that a revert brings back. */
  readonly restore: readonly { readonly saved: KeyLine; readonly to: KeyLine | null }[]
  /** Lines that keep this host's other logins working. */
  readonly add: readonly KeyLine[]
  readonly warnings: readonly string[]
}

type Account = Pick<KeyLine, 'user'> & { readonly key: string }

const isLineOf = ({ user, line }: Pick<KeyLine, 'user' | 'line'>, logins: readonly Account[]): boolean =>
  logins.some((login) => login.user === user && hasSshKey([line], login.key))

export function planKeyEdits(
  assessment: SshKeyAssessment,
  due: readonly TrackedLogin[],
  surveys: readonly HostSurvey[],
): readonly HostEdits[] {
  const dueByHost = Map.groupBy(due, ({ host }) => host)
  const own = surveys.map((survey) => planOwnEdits(assessment, survey, dueByHost.get(survey.host.name) ?? []))
  return own
    .map((edits) => keepSharedKeys(assessment, edits, own))
    .map((edits) => passOnDeployerKey(edits, own))
    .map((edits) => warnAboutUnlistedCopies(assessment, edits, due))
}

function planOwnEdits(assessment: SshKeyAssessment, survey: HostSurvey, logins: readonly TrackedLogin[]): HostEdits {
  const { name } = survey.host
  const revoked = logins.filter(({ state }) => state === 'revoked')
  const remove: KeyLine[] = []
  const warnings: string[] = []
  for (const { user, path, isManaged, futureLines } of survey.files)
    for (const line of futureLines.filter((each) => isLineOf({ user, line: each }, revoked))) {
      if (!isManaged) remove.push({ user, path, line })
      else warnings.push(`${describeLogin(name, { user, line })}, because the lab's own file ${path} has it`)
    }

  const granted = logins.filter(({ state }) => state === 'granted')
  const stillRevoked = assessment.logins.filter(({ host, state }) => host === name && state === 'revoked')
  const restore = survey.saved
    .filter((saved) => isLineOf(saved, granted) && !isLineOf(saved, stillRevoked))
    .map((saved) => ({ saved, to: locateRestoredLine(assessment, survey, saved) }))
  return { survey, logins, remove, restore, add: [], warnings }
}

function describeLogin(host: string, { user, line }: Pick<KeyLine, 'user' | 'line'>): string {
  return `${user} can still log in to ${host} with the key ${describeSshKey(toText(line))}`
}

/** A line returns to the shared file only if no node is to stay without it. */
function locateRestoredLine({ logins }: SshKeyAssessment, survey: HostSurvey, saved: KeyLine): KeyLine | null {
  const file = survey.files.find(({ user, path }) => user === saved.user && path === saved.path)
  if (file === undefined || file.isManaged || file.path === cloudInitPath) return null
  if (file.path.startsWith(`${authorizedKeysFolder}/`)) return null
  if (!file.isShared) return saved

  const withheld = logins.filter(({ host, state }) => state !== 'granted' && survey.host.inheritsFrom.includes(host))
  if (!isLineOf(saved, withheld)) return saved
  const local = findLocalFile(survey, saved.user)
  return local === undefined ? null : { ...saved, path: local.path }
}

/** On Proxmox VE, that is authorized_keys2. */
function findLocalFile({ files }: HostSurvey, user: string): SurveyedFile | undefined {
  const isUsable = ({ path, isRead, isShared, isManaged }: SurveyedFile) =>
    isRead && !isShared && !isManaged && !path.startsWith(`${authorizedKeysFolder}/`)
  return files.find((file) => file.user === user && isUsable(file))
}

export function isSharedLine({ files }: HostSurvey, { user, path }: KeyLine): boolean {
  return files.some((file) => file.isShared && file.user === user && file.path === path)
}

/** A node that does not lose a key gets its own copy of the line that another node removes from the shared file. */
function keepSharedKeys({ logins }: SshKeyAssessment, edits: HostEdits, all: readonly HostEdits[]): HostEdits {
  const { survey } = edits
  const { name } = survey.host
  if (survey.cluster === null) return edits
  const peers = all.filter((other) => other.survey.cluster === survey.cluster)
  const leaving = new Set(
    peers.flatMap((peer) => peer.remove.filter((each) => isSharedLine(peer.survey, each)).map(({ line }) => line)),
  )
  const revoked = logins.filter(({ host, state }) => host === name && state === 'revoked')

  const add: KeyLine[] = []
  const warnings = [...edits.warnings]
  for (const { user, lines } of survey.files.filter(({ isShared, isRead }) => isShared && isRead))
    for (const line of lines.filter((each) => leaving.has(each) && !isLineOf({ user, line: each }, revoked))) {
      const local = survey.files.filter((file) => file.user === user && file.isRead && !file.isShared)
      if (local.some(({ futureLines }) => hasSshKey(futureLines, line))) continue
      const path = findLocalFile(survey, user)?.path
      if (path !== undefined) add.push({ user, path, line })
      else
        warnings.push(
          `${name} loses the key ${describeSshKey(toText(line))} too, because it has no key file of its own`,
        )
    }
  return { ...edits, add, warnings }
}

/** Returns the lines that let `user` log in once the steps have run and the edits are made. */
export function listFutureLines({ survey, remove, restore, add }: HostEdits, user: string): readonly string[] {
  const lines: string[] = []
  const added = [...add, ...restore.flatMap(({ to }) => to ?? [])]
  for (const file of survey.files.filter((each) => each.user === user && each.isRead)) {
    const select = (edits: readonly KeyLine[]) =>
      edits.filter((each) => each.user === user && each.path === file.path).map(({ line }) => line)
    const removed = select(remove)
    lines.push(...file.futureLines.filter((line) => !removed.includes(line)), ...select(added))
  }
  return lines
}

/** Whether the line has one of these keys, without an option that could keep it from opening a shell. */
export function isUsableLineOf(keys: readonly string[], line: string): boolean {
  return keys.includes(parseUsableKey(line)?.data ?? '')
}

export function parseUsableKey(line: string): ReturnType<typeof parseAuthorizedKey> {
  const key = parseAuthorizedKey(line)
  return key === null || /(?:^|,)(?:command=|from=|expiry-time=|cert-authority)/i.test(key.options) ? null : key
}

/**
 * If the lab replaces the deployer's key, the new one takes the place of the old one in the file that new guests copy,
 * and in the guests that have only inherited keys. quorate could not log in to those guests otherwise.
 */
function passOnDeployerKey(edits: HostEdits, all: readonly HostEdits[]): HostEdits {
  const { host, files, cluster, guest, deployerKeys } = edits.survey
  const user = host.loginUser
  const removed = edits.remove.find((each) => each.user === user && each.path.endsWith('/.ssh/authorized_keys'))
  if (removed === undefined || (cluster === null && guest === undefined)) return edits

  const isKept = (line: string) => !edits.remove.some((each) => each.line === line)
  const inFile = files.find((file) => file.user === user && file.path === removed.path)?.lines.filter(isKept) ?? []
  const remaining = cluster === null ? listFutureLines(edits, user) : inFile
  if (remaining.some((line) => deployerKeys.includes(parseAuthorizedKey(line)?.data ?? ''))) return edits

  const node = all.find(({ survey }) => survey.host.name === (guest?.node ?? host.name))
  const candidates = node === undefined ? [] : listFutureLines(node, node.survey.host.loginUser)
  const line = candidates.find(
    (each) => isUsableLineOf(deployerKeys, each) && !isLineOf({ user, line: each }, edits.logins),
  )
  return line === undefined ? edits : { ...edits, add: [...edits.add, { ...removed, line }] }
}

/** The lab has never given the key to this node, so it is the owner's to remove. */
function warnAboutUnlistedCopies(
  assessment: SshKeyAssessment,
  edits: HostEdits,
  due: readonly TrackedLogin[],
): HostEdits {
  const { host, files, deployerKeys } = edits.survey
  const isListed = (key: string) =>
    [...assessment.hosts.values()].some(({ keys }) => hasSshKey(Object.values(keys).flat(), key))
  const tracked = assessment.logins.filter((login) => login.host === host.name)
  const gone = due.filter(({ state, key }) => state === 'revoked' && host.kind === 'node' && !isListed(key))

  const warnings = [...edits.warnings]
  for (const { user, path, futureLines } of files.filter(({ isRead }) => isRead))
    for (const line of futureLines) {
      if (!isLineOf({ user, line }, gone) || isLineOf({ user, line }, tracked)) continue
      if (isUsableLineOf(deployerKeys, line)) continue
      const next = `if that is not intended, remove it from ${path}`
      warnings.push(`${describeLogin(host.name, { user, line })}, which the lab has never listed there; ${next}`)
    }
  return { ...edits, warnings }
}
