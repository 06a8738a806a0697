/**
 * Removes the copies of revoked SSH keys from the files that the lab does not manage, and brings them back after a
 * revert. That happens after the last step, so a rollback finds every copy in its place.
 */
import { isDeepStrictEqual } from 'node:util'
import { unique } from '../../../../renderers/shared/collections.ts'
import { describeSshKey, hasSshKey } from '../../../../renderers/shared/ssh-keys.ts'
import { inflect, joinWithAnd } from '../../../../renderers/shared/words.ts'
import { describeDroppedCloudInitLogin, listDroppedCloudInitLogins } from '../../bundle/guests/cloud-init-logins.ts'
import { readListedSshKeys } from '../../bundle/listed-ssh-keys.ts'
import type { DeployOperation, OperationKind } from '../../engine/operation-kind.ts'
import { listLeftOutHosts, mapStoppedGuests } from '../../engine/left-out.ts'
import { reportWarningsOnce, type DeploymentRun } from '../../engine/run.ts'
import { failed, FailureError, reasonOf, reworded } from '../../failure.ts'
import { editKeyFiles, savedKeyLinesPath, toText, type KeyLine } from '../../hosts/client/key-files.ts'
import { abbreviateHostList, isSelectedByOnly } from '../../hosts/host-selection.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'
import { isDiskFull } from '../../hosts/state/readiness.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { typicalTime } from '../../rollout/typical-times.ts'
import { readLeftOutHosts } from '../left-out-hosts.ts'
import { applyKeyEdits } from '../ssh-keys/apply-edits.ts'
import {
  assessSshKeys,
  isDue,
  markAsDone,
  selectOwnKeys,
  type ListedKeys,
  type SshKeyAssessment,
  type TrackedLogin,
} from '../ssh-keys/assess.ts'
import { refuseKeyLockouts } from '../ssh-keys/lockout.ts'
import { planKeyEdits, type HostEdits } from '../ssh-keys/plan-edits.ts'
import { describeRemainingCopies, listDeployedKeys, listMissingAccounts } from '../ssh-keys/report.ts'
import { openShell, surveyKeyFiles } from '../ssh-keys/survey.ts'
import { defineBookkeeping, defineOperation } from './define.ts'

export const sshKeys: OperationKind = {
  async plan({ run, facts, state, hasWork }) {
    if (!run.apply || !hasWork) warnAboutMissingAccounts(run, facts)
    warnAboutCloudInitKeys(run)
    const leftOut = await listKeysOfLeftOutHosts(run, facts)
    const deployed = [...listDeployedKeys(facts), ...leftOut]
    const isWholeLab = (run.cells ?? []).length === 0
    const assessment = assessSshKeys({ target: run.target, facts, deployed, isWholeLab })
    if (assessment === null) return []

    const { due, edits, errors } = await surveyAndPlan(run, facts, assessment)
    refuseKeyLockouts(run.target, edits)
    // The steps may start a guest, or repair a host.
    const isPossible = ({ host }: TrackedLogin) => hasWork || facts.has(host) || !errors.has(host)
    const possible = due.filter(isPossible)
    if (!run.apply || possible.length === 0) {
      const expected = due.filter(({ host }) => !errors.has(host))
      await reportKeyWarnings(run, facts, markAsDone(assessment, expected), edits, errors)
    }

    if (state === null) return []
    return [...planRecord(facts, assessment), ...(possible.length === 0 ? [] : [defineRemoval(assessment, edits)])]
  },
}

export function warnAboutMissingAccounts(run: DeploymentRun, facts: LabFacts): void {
  const warnings = listMissingAccounts(facts).map(({ host, problem }) => `${host}: ${problem}`)
  reportWarningsOnce(run, warnings)
}

function warnAboutCloudInitKeys(run: DeploymentRun): void {
  // Disposable VMs get no cloud-init data.
  if (run.target.isRehearsal === true) return
  const logins = listDroppedCloudInitLogins(run.previousGuests ?? [], run.target.guests)
  reportWarningsOnce(run, logins.map(describeDroppedCloudInitLogin))
}

async function listKeysOfLeftOutHosts(run: DeploymentRun, facts: LabFacts): Promise<ListedKeys> {
  return [...(await readLeftOutHosts(run, facts))].map(([host, deployed]) => [host, readListedSshKeys(deployed)])
}

async function surveyAndPlan(run: DeploymentRun, facts: LabFacts, assessment: SshKeyAssessment) {
  // A command for the VMID of a replaced guest would run in somebody else's guest.
  const replaced = (run.progress.replacedGuests?.inLab ?? []).map(({ name }) => name)
  const skipped = new Set([...listLeftOutHosts(run), ...replaced])
  const isIncluded = (host: string) => isSelectedByOnly(run, host) && !skipped.has(host)
  const due = assessment.logins.filter((login) => isDue(login) && isIncluded(login.host))
  if (due.length === 0) return { due, edits: [], errors: new Map<string, string>() }

  const { hosts, errors } = await surveyKeyFiles(run, facts, assessment, due)
  return { due, edits: planKeyEdits(assessment, due, [...hosts.values()]), errors }
}

async function reportKeyWarnings(
  run: DeploymentRun,
  facts: LabFacts,
  { logins }: SshKeyAssessment,
  edits: readonly HostEdits[],
  errors: ReadonlyMap<string, string>,
): Promise<void> {
  const leftOut = await listKeysOfLeftOutHosts(run, facts)
  const deployed = [...listDeployedKeys(facts, mapStoppedGuests(run.progress)), ...leftOut]
  const remaining = describeRemainingCopies(logins, deployed, errors).map(({ problem }) => problem)
  reportWarningsOnce(run, [...edits.flatMap(({ warnings }) => warnings), ...remaining])
}

function listRecordingNodes(facts: LabFacts, { hosts }: SshKeyAssessment): readonly string[] {
  const nodes = [...facts.values()].filter((fact) => hosts.get(fact.host)?.kind === 'node' && !isDiskFull(fact))
  return nodes.map(({ host }) => host)
}

async function writeRecords(run: DeploymentRun, nodes: readonly string[], { keys }: SshKeyAssessment): Promise<void> {
  const record = { format: 1, fence: run.session.fence, keys } as const
  await mapConcurrently(nodes, (node) => editKeyFiles(openShell(run, node), { record }))
}

/** Comes before the steps, because a run that is killed after them would otherwise forget what they have revoked. */
function planRecord(facts: LabFacts, assessment: SshKeyAssessment): readonly DeployOperation[] {
  const isOutdated = (node: string) => !isDeepStrictEqual(facts.get(node)?.sshKeys?.record?.keys ?? [], assessment.keys)
  const nodes = listRecordingNodes(facts, assessment).filter(isOutdated)
  if (nodes.length === 0) return []
  const record = defineBookkeeping('record-ssh-keys', 'all hosts', {
    title: 'record which SSH keys are revoked',
    done: 'recorded which SSH keys are revoked',
    when: 'before-rollout',
    run: ({ run }) => writeRecords(run, nodes, assessment),
  })
  return [record]
}

const listRestored = ({ restore }: HostEdits): readonly KeyLine[] => restore.flatMap(({ to }) => to ?? [])
const lineSelectors = [({ remove }: HostEdits) => remove, listRestored, ({ add }: HostEdits) => add]
const hasEdits = (edits: HostEdits): boolean => lineSelectors.some((selectLines) => selectLines(edits).length > 0)

function describeEdits(all: readonly HostEdits[], verbs: readonly [string, string, string]): string {
  // A copy may have another comment than the key in the lab.
  const listed = unique(all.flatMap(({ logins }) => logins.map(({ key }) => key)))
  const nameKey = ({ line }: KeyLine) => describeSshKey(listed.find((key) => hasSshKey([line], key)) ?? toText(line))

  const clauses: string[] = []
  for (const [index, selectLines] of lineSelectors.entries()) {
    const listHosts = (key: string) =>
      all
        .filter((edits) => selectLines(edits).some((line) => nameKey(line) === key))
        .map(({ survey }) => survey.host.name)
    const keys = unique(all.flatMap(selectLines).map(nameKey))
    for (const same of Map.groupBy(keys, (key) => listHosts(key).join()).values()) {
      const copies = `copies of the SSH ${inflect(same, 'key')} ${joinWithAnd(same)}`
      clauses.push(`${verbs[index]} ${copies} on ${abbreviateHostList(listHosts(same[0]!))}`)
    }
  }
  return clauses.join('; ')
}

function defineRemoval(assessment: SshKeyAssessment, planned: readonly HostEdits[]): DeployOperation {
  const hosts = planned.filter(hasEdits).map(({ survey }) => survey.host.name)
  return defineOperation('ssh-keys', 'all hosts', {
    title: describeEdits(planned, ['remove', 'bring back', 'add']) || 'look for copies of revoked SSH keys',
    done: 'updated the copies of SSH keys',
    notDone: 'copies of SSH keys not updated',
    hosts,
    isRoutine: hosts.length === 0,
    when: 'after-rollout',
    duration: typicalTime('hostCommands'),
    async run({ run, state }) {
      const changed = (await updateCopies(run, state.facts, assessment)).filter(hasEdits)
      if (changed.length === 0) return 'nothing-to-do'
      const saved = changed.some(({ remove }) => remove.length > 0) ? `; saved in ${savedKeyLinesPath}` : ''
      const done = describeEdits(changed, ['removed', 'brought back', 'added']) + saved
      return { done, hosts: changed.map(({ survey }) => survey.host.name) }
    },
  })
}

const afterSteps = 'all files are deployed, but copies of the revoked SSH keys still work there'

/** Reads the files again, because the steps may have changed them and created guests. Returns the edits that were made. */
async function updateCopies(run: DeploymentRun, facts: LabFacts, planned: SshKeyAssessment): Promise<HostEdits[]> {
  const { due, edits, errors: unread } = await surveyAndPlan(run, facts, planned)
  try {
    refuseKeyLockouts(run.target, edits)
  } catch (error) {
    throw error instanceof FailureError ? reworded(error, { now: afterSteps }) : error
  }

  const errors = new Map([...unread, ...(await applyKeyEdits(run.session, edits))])
  const listDone = () => edits.filter(({ survey }) => !errors.has(survey.host.name))
  const listSettled = () => listDone().flatMap(({ logins }) => logins)
  const expected = markAsDone(planned, listSettled())
  const guests = listDone().filter(({ survey }) => survey.host.kind === 'guest')
  await mapConcurrently(guests, async ({ survey: { host, shell } }) => {
    const record = { format: 1, fence: run.session.fence, keys: selectOwnKeys(expected, host.name) } as const
    await editKeyFiles(shell, { record }).catch((error: unknown) => void errors.set(host.name, reasonOf(error)))
  })

  const assessment = markAsDone(planned, listSettled())
  await writeRecords(run, listRecordingNodes(facts, assessment), assessment)
  await reportKeyWarnings(run, facts, assessment, edits, errors)

  // A guest that the run has not inspected may be stopped, which is no failure.
  const mustAnswer = (host: string) => facts.has(host) && due.some((login) => login.host === host)
  const failures = [...errors].filter(([host]) => !unread.has(host) || mustAnswer(host))
  if (failures.length === 0) return listDone()
  const what = failures.map(([host, error]) => `${host}: ${error}`).join('; ')
  const next = 'fix the reported error, and deploy again; /etc/pve is read-only without a quorum'
  throw failed('task-failed', failures.map(([host]) => host).join(', '), { what, now: afterSteps, next })
}
