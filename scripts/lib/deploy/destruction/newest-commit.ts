/**
 * Only the newest commit may destroy a guest, because a later one may have kept it. Files tell nothing about that,
 * because a destruction need not change any.
 */
import { isNewer, type Checkout } from '../../bundle/revisions/checkout.ts'
import { unshallowAdvice } from '../../bundle/revisions/git.ts'
import type { DeploymentRun } from '../../engine/run.ts'
import { findLastFailedDeployment } from '../../hosts/open-work/list.ts'
import type { LabFacts, UndoneCommit } from '../../hosts/state/facts.ts'
import { listGuestVmids } from '../../bundle/guests/guest-vmids.ts'
import { collectGuestFilesHeaders, listGuestsWithRecordedFiles, readGuestFiles } from '../../hosts/state/guest-files.ts'
import { describeNewerHosts, readHostCommits, type HostCommitRecords } from '../../hosts/state/host-commits.ts'
import { listUndoneCommits } from '../commit-records.ts'

type CommitRun = Pick<DeploymentRun, 'checkout' | 'session' | 'target'>

/** Why a guest is not destroyed yet. */
export interface ReasonToWait {
  readonly why: string
  readonly next: string
}

/** Null if neither a host nor a git ref knows of a commit that may be newer than the run's. */
export async function findNewerCommit(run: CommitRun, facts: LabFacts, guest: string): Promise<ReasonToWait | null> {
  const { checkout } = run
  const absent = await readAbsentGuests(run, facts)
  const unknown = absent.find(({ deployed }) => deployed === null)?.host
  if (unknown !== undefined)
    return { why: `the nodes cannot tell the commit of ${unknown}`, next: `deploy again while ${unknown} answers` }

  const records = [...facts.values(), ...absent]
  const newer = await readHostCommits(records, checkout).listNewerHosts()
  if (newer.length > 0) return { why: describeNewerHosts(newer), next: await adviseToUpdate(checkout) }
  if (checkout === undefined) return null

  const file = `guests/${guest}.yaml`
  const failed = findLastFailedDeployment([...facts.values()])?.commit ?? null
  // No host records a commit that changed none of its files, but the refs of the clone that deployed it do.
  const ref = checkout.unfinished ?? checkout.deployed
  const laterRef = ref !== null && (await checkout.relate(ref)) === 'ahead' ? ref : null
  for (const fact of facts.values())
    for (const undone of await listUndoneCommits(fact, [failed, laterRef], checkout)) {
      if (await isConfirmedSince(checkout, undone, file)) continue
      const why = `${undone.commit.slice(0, 7)} has been deployed, which is not in the history of this checkout and may keep ${guest}`
      const confirm = `if that commit is no longer wanted, commit any change to ${file}, such as a comment, and deploy`
      return { why, next: `${await adviseToUpdate(checkout)}; ${confirm}` }
    }
  return null
}

/** The nodes know the commits of the guests that are stopped or left out of the run. `deployed` is null if that record is unreadable. */
async function readAbsentGuests({ session, target }: CommitRun, facts: LabFacts): Promise<HostCommitRecords[]> {
  const absent = listGuestsWithRecordedFiles(facts, target).filter((name) => !facts.has(name))
  const files = await readGuestFiles(session, target, facts, absent)
  const headers = collectGuestFilesHeaders(facts)
  const vmids = listGuestVmids(target)

  return absent.map((host) => {
    const record = files.get(host)
    const missed = headers.get(vmids.get(host) ?? 0)?.missed
    const deployed = record === undefined ? null : { commit: record.commit, at: '' }
    return { host, deployed, ...(missed !== undefined && { missed }) }
  })
}

/** An undone commit cannot have reverted a later version of the guest's file. */
async function isConfirmedSince(checkout: Checkout, { commit, by }: UndoneCommit, file: string): Promise<boolean> {
  if ((await checkout.relate(commit)) !== 'unknown') return await checkout.hasChangedFile(file, commit)
  return !isNewer(await checkout.relate(by)) && (await checkout.hasChangedFile(file, by))
}

async function adviseToUpdate(checkout: Checkout | undefined): Promise<string> {
  if (checkout === undefined) return "deploy from a clone of the lab's repository"
  return (await checkout.isShallow()) ? `${unshallowAdvice} and deploy again` : 'run "git pull" and deploy again'
}
