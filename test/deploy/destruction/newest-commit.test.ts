/** Which checkouts may destroy a guest. Uses the real git, and facts instead of hosts. */
import { utimes } from 'node:fs/promises'
import * as assert from 'uvu/assert'
import type { RenderedRevisionToDeploy } from '../../../scripts/lib/bundle/revisions/deploy-target.ts'
import { openGitRepository } from '../../../scripts/lib/bundle/revisions/git.ts'
import { planCommitRecords } from '../../../scripts/lib/deploy/commit-records.ts'
import { findReasonToWait } from '../../../scripts/lib/deploy/destruction/postponement.ts'
import { describeRevision, readGitRefs } from '../../../scripts/lib/deploy/git-refs.ts'
import type { PlanInput } from '../../../scripts/lib/engine/operation-kind.ts'
import { computeShortDigest } from '../../../scripts/lib/hosts/client/guest-files.ts'
import type { HostFacts } from '../../../scripts/lib/hosts/state/facts.ts'
import type { Rollout } from '../../../scripts/lib/rollout/rollout.ts'
import { suiteWithRepository, type TemporaryRepository } from '../../bundle/temporary-repository.ts'
import { renderGuestLab } from '../../deployment/labs/guest-lab.ts'
import { askReply, createScriptedHosts } from '../../deployment/scripted-hosts.ts'

const test = suiteWithRepository('the newest commit')

const target = renderGuestLab()
const file = 'lab/guests/mail.yaml'
const withKey = { [file]: 'destroy: mail\n' }
const withoutKey = { [file]: 'vmid: 130\n' }
const unknown = 'f'.repeat(40)

async function openRun({ folder }: TemporaryRepository, at?: string) {
  const git = (await openGitRepository(folder))!
  const commit = await git.resolve(at ?? 'HEAD')
  const revision = { git, commit, rendering: target, revisionRequest: { labPath: 'lab' } } as RenderedRevisionToDeploy
  return {
    ...describeRevision(await readGitRefs(`${folder}/lab`, revision, at)),
    commit,
    target,
    only: [],
    without: [],
  }
}

const nodeAt = (commit: string, more: object = {}) =>
  ({ host: 'pve1', pve: {}, generations: [], deployed: { commit, at: '' }, ...more }) as unknown as HostFacts

/** pve2 has no commit, so only pve1 can object. */
async function askToDestroy(run: object, node: HostFacts, guest: object = {}): Promise<string> {
  const facts = new Map([node, { ...node, host: 'pve2', deployed: null }].map((fact) => [fact.host, fact]))
  const input = { run, facts, state: null } as unknown as PlanInput
  return (await findReasonToWait(input, 'mail', { node: 'pve1', kind: 'due', ...guest })) ?? 'destroyed'
}

/** The node after a run that has recorded its commit there. */
async function record(run: Awaited<ReturnType<typeof openRun>>, node: HostFacts): Promise<HostFacts> {
  const { undoneCommits } = await planCommitRecords(run, [node], { waves: [] } as unknown as Rollout)
  return nodeAt(run.commit, { deployed: { commit: run.commit, undone: undoneCommits?.['pve1'] } })
}

test('a checkout of an older commit destroys nothing, with --at or without, and neither does its second run', async ({
  repository,
}) => {
  const old = await repository.commit(withKey)
  const kept = await repository.commit(withoutKey)
  assert.match(await askToDestroy(await openRun(repository, old), nodeAt(old)), 'not deploy the newest commit')

  repository.git('checkout', old)
  const run = await openRun(repository, 'HEAD')
  assert.is(await askToDestroy(run, nodeAt(old)), 'destroyed')
  assert.match(await askToDestroy(run, nodeAt(kept)), `pve1 is at ${kept.slice(0, 7)}`)
  assert.match(await askToDestroy(run, await record(run, nodeAt(kept))), `${kept.slice(0, 7)} has been deployed`)

  const failedRunRecord = JSON.stringify({ commit: kept, fence: 1, steps: [{ 'pve1:/etc/a': '' }] })
  assert.match(await askToDestroy(run, nodeAt(old, { failedRunRecord })), 'has been deployed')
  repository.git('update-ref', 'refs/quorate/deployed', kept)
  assert.match(await askToDestroy(await openRun(repository), nodeAt(old)), 'has been deployed')
})

test("an unknown commit keeps the guest until a later commit changes the guest's file", async ({ repository }) => {
  await repository.commit(withKey)
  const first = await openRun(repository)
  assert.match(await askToDestroy(first, nodeAt(unknown)), /pve1 is at fffffff.*git pull/)

  await repository.commit({ 'lab/guests/other.yaml': '' })
  const second = await openRun(repository)
  const node = await record(second, await record(first, nodeAt(unknown)))
  assert.match(await askToDestroy(second, node), 'commit any change to guests/mail.yaml')

  await repository.commit({ [file]: `# Confirmed.\n${withKey[file]}` })
  assert.is(await askToDestroy(await openRun(repository), node), 'destroyed')
})

test('only an up-to-date main branch destroys, also after a squash merge', async ({ repository }) => {
  const { git } = repository
  const start = await repository.commit(withoutKey)
  git('update-ref', 'refs/remotes/origin/main', start)
  git('switch', '-c', 'retire')
  const branch = await repository.commit(withKey)
  assert.match(await askToDestroy(await openRun(repository, 'HEAD'), nodeAt(start)), 'retire is not the main branch')

  git('switch', 'main')
  git('merge', '--squash', 'retire')
  git('commit', '-m', 'Squashed')
  const run = await openRun(repository)
  assert.is(await askToDestroy(run, nodeAt(branch)), 'destroyed')
  assert.match(await askToDestroy({ ...run, cells: ['pve1'] }, nodeAt(branch)), '--cells')

  git('update-ref', 'refs/remotes/origin/main', await repository.commit(withoutKey))
  git('reset', '--hard', 'HEAD^')
  assert.match(await askToDestroy(await openRun(repository), nodeAt(start)), 'origin/main has commits')
  git('switch', '--detach')
  assert.is(await askToDestroy(await openRun(repository), nodeAt(start)), 'destroyed')
})

test('the commit of a guest that is not part of the run counts too', async ({ repository }) => {
  const head = await repository.commit(withKey)
  const run = await openRun(repository)
  const askWithGuestAt = (commit: string, digest = computeShortDigest({ commit })) => {
    const stdout = `\n==> quorate/files/110\nheader\n${JSON.stringify({ commit })}\n`
    const { session } = createScriptedHosts({ ask: askReply({ stdout }) }, ['pve1'])
    return askToDestroy({ ...run, session }, nodeAt(head, { guestFiles: [{ vmid: 110, digest }] }))
  }

  assert.is(await askWithGuestAt(head), 'destroyed')
  assert.match(await askWithGuestAt(unknown), 'wiki is at fffffff')
  assert.match(await askWithGuestAt(head, 'damaged'), 'cannot tell the commit of wiki')
})

test('the nodes record a commit that changes no file if it takes "destroy" back', async ({ repository }) => {
  const isRecorded = async (node: HostFacts) => {
    const plan = await planCommitRecords(await openRun(repository), [node], { waves: [] } as unknown as Rollout)
    return plan.staleRecords?.has('pve1')
  }
  const start = await repository.commit(withoutKey)
  await repository.commit({ [file]: `# A comment.\n${withoutKey[file]}` })
  assert.is(await isRecorded(nodeAt(start)), false)

  await repository.commit(withKey)
  await repository.commit(withoutKey)
  assert.is(await isRecorded(nodeAt(start)), true)
  assert.is(await isRecorded(nodeAt(start, { destructions: [{ node: null, record: { name: 'mail' } }] })), false)
})

/** A clone at the commit that destroys the guest. */
async function cloneToLaptop(repository: TemporaryRepository) {
  const node = nodeAt(await repository.commit({ ...withKey, '.gitignore': 'laptop\n' }))
  const folder = `${repository.folder}/laptop`
  repository.git('clone', '.', folder)
  return {
    folder,
    git: (...args: readonly string[]) => repository.git('-C', folder, ...args),
    ask: async (guest?: object) => askToDestroy(await openRun({ ...repository, folder }), node, guest),
  }
}

test('a revert that is pushed keeps the guest, although it is neither fetched nor deployed', async ({ repository }) => {
  const laptop = await cloneToLaptop(repository)
  assert.is(await laptop.ask(), 'destroyed')

  await repository.commit(withoutKey)
  assert.match(await laptop.ask(), /origin\/main has commits that this checkout lacks.*git pull/)
  assert.match(await laptop.ask({ backupStorage: 'nas' }), 'origin/main has commits')

  await repository.commit(withKey)
  laptop.git('pull', '--ff-only')
  laptop.git('commit', '--allow-empty', '-m', 'not pushed')
  assert.is(await laptop.ask(), 'destroyed')
})

test('if the origin does not answer, a guest without a final backup needs a recent fetch', async ({ repository }) => {
  const laptop = await cloneToLaptop(repository)
  const disconnect = () => laptop.git('remote', 'set-url', 'origin', `${laptop.folder}/missing`)
  disconnect()
  assert.match(await laptop.ask(), /cannot ask the origin.*git pull/)
  assert.is(await laptop.ask({ backupStorage: 'nas' }), 'destroyed')
  assert.throws(() => laptop.git('fetch'))
  assert.match(await laptop.ask(), 'cannot ask the origin')

  laptop.git('remote', 'set-url', 'origin', repository.folder)
  laptop.git('pull', '--ff-only')
  disconnect()
  assert.is(await laptop.ask(), 'destroyed')
  await utimes(`${laptop.folder}/.git/FETCH_HEAD`, 0, 0)
  assert.match(await laptop.ask(), 'cannot ask the origin')
})

test.run()
