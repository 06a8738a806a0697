/** Each host's commit, and its relation to the checkout. Uses the real git. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { openCheckout } from '../../../scripts/cli/git-history.ts'
import { refuseStaleGitCheckout } from '../../../scripts/lib/deploy/refusals/outdated-checkout.ts'
import type { HostFacts } from '../../../scripts/lib/hosts/state/facts.ts'
import { readHostCommits } from '../../../scripts/lib/hosts/state/host-commits.ts'
import { suiteWithRepository, type TemporaryRepository } from '../../bundle/temporary-repository.ts'
import { renderSmallLab } from '../../deployment/labs/small-lab.ts'
import { assertRefused, expectFailure } from '../../tools/assert-refused.ts'
import { outdatedCheckout } from '../../tools/fake-checkout.ts'

const test = suiteWithRepository("the hosts' commits")

const hostAt = (host: string, commit: string | null, at = '', more: object = {}) =>
  ({ host, manifest: null, deployed: { commit, at, ...more } }) as HostFacts

const open = async ({ folder }: TemporaryRepository) => (await openCheckout(join(folder, 'lab'), [])).checkout

test('every commit has one relation to the checkout, and an unknown one counts as newer', async ({ repository }) => {
  const { git } = repository
  const behind = await repository.commit({ 'lab/a': '1' })
  git('switch', '-c', 'merged')
  const squashed = await repository.commit({ 'lab/a': '2' })
  const other = await repository.commit({ 'lab/a': 'never merged' })
  git('switch', 'main')
  await repository.commit({ 'lab/a': 'draft' })
  await repository.commit({ 'lab/a': '2' })
  const same = await repository.commit({ 'lab/a': '3' })
  // A revert has the files of an ancestor.
  const ahead = await repository.commit({ 'lab/a': '2' })
  git('reset', '--hard', same)

  const expected = { same, behind, squashed, ahead, 'other-branch': other, unknown: 'f'.repeat(40) }
  const facts = [...Object.entries(expected).map(([host, commit]) => hostAt(host, commit)), hostAt('text', '--all')]
  const commits = readHostCommits([...facts, hostAt('new', null)], await open(repository))
  for (const host of Object.keys(expected)) assert.is(await commits.relationTo(host), host)
  assert.is(await commits.relationTo('new'), null)
  const newer = (await commits.listNewerHosts()).map(({ host }) => host)
  assert.equal(newer, ['ahead', 'other-branch', 'unknown', 'text'])

  writeFileSync(join(repository.folder, '.git/shallow'), `${same}\n`)
  assert.is(await readHostCommits(facts, await open(repository)).relationTo('behind'), 'unknown')
})

test("a half-deployed host keeps its last commit, and a stopped guest's is the one that it has missed", () => {
  const stopped = { ...hostAt('stopped', 'a', '2027-01'), missed: { commit: 'c', digest: '', at: '2027-03' } }
  const partway = hostAt('partway', null, '2027-04', { lastCommit: 'a' })
  const commits = readHostCommits([hostAt('whole', 'b', '2027-02'), stopped, partway])

  const hosts = ['whole', 'stopped', 'partway', 'absent']
  assert.equal(
    hosts.map((host) => [commits.commitOf(host), commits.exactCommitOf(host)]),
    [
      ['b', 'b'],
      ['c', 'a'],
      ['a', null],
      [null, null],
    ],
  )
  assert.is(commits.newest, 'c')
})

test('the hosts overrule a ref that is missing or older, but not a newer one', async ({ repository }) => {
  const first = await repository.commit({ 'lab/a': '1' })
  const second = await repository.commit({ 'lab/a': '2' })
  const third = await repository.commit({ 'lab/a': '3' })
  const facts = [hostAt('n1', first, '2027-01'), hostAt('n2', second, '2027-02')]
  const ask = async () => {
    const commits = readHostCommits(facts, await open(repository))
    return [await commits.listCommitsAfterRef(), await commits.findExpectedCommit()]
  }

  assert.equal(await ask(), [[second, first], second])
  repository.git('update-ref', 'refs/quorate/deployed', first)
  assert.equal(await ask(), [[second], second])
  repository.git('update-ref', 'refs/quorate/deployed', third)
  assert.equal(await ask(), [[], third])
})

test('a run that may roll back one host is still refused for another', async () => {
  const facts = new Map(['n1', 'n2'].map((host) => [host, hostAt(host, 'b'.repeat(40))]))
  const request = { target: renderSmallLab({ body: 'one' }), apply: true, report: () => {}, checkout: outdatedCheckout }

  await assertRefused(refuseStaleGitCheckout(facts, { ...request, mayRollBack: ['n1'] }), 'hosts-ahead', ['n2 is at'])
  await refuseStaleGitCheckout(facts, { ...request, mayRollBack: ['n1', 'n2'] })
})

test('the advice is to merge if the hosts are at a branch, and to pull if the origin has their commit', async ({
  repository,
}) => {
  const start = await repository.commit({ 'lab/a': '1' })
  const later = await repository.commit({ 'lab/a': '2' })
  repository.git('reset', '--hard', start)
  const request = {
    target: renderSmallLab({ body: 'one' }),
    apply: true,
    report: () => {},
    checkout: await open(repository),
  }
  const advise = async (originCommit: string) => {
    const commitSource = { isHead: true, branch: { name: 'main', main: 'main', isMain: true, originCommit } }
    const facts = new Map([['n1', hostAt('n1', later)]])
    return (await expectFailure(() => refuseStaleGitCheckout(facts, { ...request, commitSource }))).failure.next
  }

  assert.match(await advise(start), /^merge the branch/)
  assert.match(await advise(later), /^run "git pull"/)
})

test.run()
