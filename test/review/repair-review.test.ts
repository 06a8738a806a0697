/** The review of a pull request that reverts or corrects a base which was never deployed. */
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { compareLabForReview } from '../../scripts/cli/review-comparison.ts'
import { buildWorkingTreeReview } from '../../scripts/cli/working-tree-review.ts'
import { reviewCommentBody } from '../../scripts/lib/review/markdown/review-comment.ts'
import { formatReviewVerdict } from '../../scripts/lib/review/verdict.ts'
import { runPlanCommand } from '../../scripts/commands/plan.ts'
import { suiteWithRepository, type TemporaryRepository } from '../bundle/temporary-repository.ts'
import { recordingTerminal } from '../tools/recording-terminal.ts'

const test = suiteWithRepository('the review of a repair')

const wiki = (disk: number) => ({
  'lab/guests/wiki.yaml': `type: lxc\nvmid: 110\nnode: a\nmemory: 1GiB\nbackup: daily\naddresses: { lan: 192.0.2.110 }\ncreate: { disk: ${disk}GiB, storage: local-lvm }\n`,
})
const proxmox = (days: number, storage = '') => ({
  'lab/services/proxmox.yaml': `version: 9\nstorage: { nas: { dir: /mnt/nas, content: [backup] }${storage} }\nbackups: { storage: nas, keep: { days: ${days} } }\n`,
})
const swappiness = (value: number) => ({
  'lab/services/sysctl.yaml': `values: { nodes: { vm.swappiness: ${value} } }\n`,
})
const invalid = { 'lab/services/sysctl.yaml': 'misspelt: 1\n' }
const lab = {
  'lab/lab.yaml': 'name: home\nplatform: proxmox\ndebian: 13\nmanagement: { network: lan }\n',
  'lab/networks.yaml': 'lan: { carrier: physical, subnets: [192.0.2.0/24], bridge: vmbr0 }\n',
  'lab/nodes/a.yaml': 'id: 1\naddresses: { lan: { port: eno1, address: 192.0.2.7/24, gateway: 192.0.2.1 } }\n',
  ...wiki(8),
  ...proxmox(7),
  ...swappiness(10),
}

type Files = Readonly<Record<string, string>>

async function commitAs(repository: TemporaryRepository, ref: 'deployed' | 'unfinished', files: Files) {
  const commit = await repository.commit(files)
  repository.git('update-ref', `refs/quorate/${ref}`, commit)
  return commit
}

/** Reviews these files as a pull request against HEAD. */
async function review(repository: TemporaryRepository, files: Files) {
  await repository.write(files)
  const built = await buildWorkingTreeReview(join(repository.folder, 'lab'), 'HEAD', recordingTerminal().terminal)
  const body = reviewCommentBody({ ...built, head: null, artifact: null }, null)
  return { headline: formatReviewVerdict(built), body, from: built.changes?.base, plan: built.plan }
}

async function findCompared({ folder }: TemporaryRepository) {
  const { sides } = await compareLabForReview({ lab: join(folder, 'lab') }, recordingTerminal().terminal)
  return sides.base.commit
}

test('a fix for errors in the base is compared with the last valid commit, also without a ref', async ({
  repository,
}) => {
  await repository.commit(lab)
  const valid = await repository.commit(proxmox(30))
  await repository.commit(invalid)
  await repository.commit(proxmox(7))
  const { headline, from } = await review(repository, swappiness(20))
  assert.is(from, valid)
  assert.match(headline, /^⚠️ Deletes older backups on nas\. .*Fixes the errors in the base\./)
})

test('if no commit is valid, the fix is compared with an empty lab', async ({ repository }) => {
  await repository.commit({ ...lab, ...invalid })
  assert.match((await review(repository, lab)).headline, /^⚠️ .*Creates wiki\..* Fixes the errors in the base\./)
})

test('a revert shows no risk for what never reached the hosts, but lists it as a possibility', async ({
  repository,
}) => {
  const deployed = await commitAs(repository, 'deployed', lab)
  const failed = await commitAs(repository, 'unfinished', proxmox(7, ', spare: { dir: /srv/spare, content: [iso] }'))
  const { headline, body, from } = await review(repository, lab)
  assert.is(from, deployed)
  assert.is(
    headline,
    '⚠️ Restores the deployed configuration. Reverts 1 undeployed commit. Has other effects on hosts that already got the base.',
  )
  assert.match(body, new RegExp(`if hosts are at ${failed.slice(0, 7)}.*\n  .*spare`))
})

test('a correction to a smaller disk passes, and a local plan has the same steps', async ({ repository }) => {
  await commitAs(repository, 'deployed', lab)
  await commitAs(repository, 'unfinished', wiki(1600))
  const { headline, plan } = await review(repository, wiki(16))
  assert.match(headline, /^⚠️ .*wiki.* Includes 1 earlier commit\./)
  assert.not.match(headline, 'held')
  const { printed, terminal } = recordingTerminal()
  assert.is(await runPlanCommand({ lab: join(repository.folder, 'lab'), format: 'json', json: true }, terminal), 0)
  assert.equal(JSON.parse(printed.out), plan)
  assert.match((await review(repository, wiki(4))).headline, /^❌ .*not safe/)
})

test('a correction passes after a first deployment that failed', async ({ repository }) => {
  await commitAs(repository, 'unfinished', { ...lab, ...wiki(1600) })
  assert.match((await review(repository, wiki(16))).headline, /^⚠️ .*Creates wiki\./)
})

test('a loss is named even if it happens only on hosts that are ahead of the ref', async ({ repository }) => {
  await commitAs(repository, 'deployed', lab)
  await repository.commit(proxmox(30))
  assert.match(
    (await review(repository, lab)).headline,
    /^⚠️ .* Loses data on hosts that already got the base: Deletes older backups on nas\.$/,
  )
})

test('a change that is refused only from the deployed commit gets a warning', async ({ repository }) => {
  await commitAs(repository, 'deployed', lab)
  const base = await repository.commit(wiki(2))
  const { headline, from } = await review(repository, wiki(4))
  assert.is(from, base)
  assert.match(headline, /^⚠️ .* May be refused, unless the base is deployed first\./)
})

test('a ref that is far behind is ignored, unless a deployment has failed', async ({ repository }) => {
  const deployed = await commitAs(repository, 'deployed', lab)
  let base = deployed
  for (let value = 11; value < 22; value += 1) base = await repository.commit(swappiness(value))
  await repository.write(swappiness(30))
  assert.is(await findCompared(repository), base)
  repository.git('update-ref', 'refs/quorate/unfinished', base)
  assert.is(await findCompared(repository), deployed)
})

test('an unrelated change is compared with its base, and the main branch with the deployed commit', async ({
  repository,
}) => {
  const deployed = await commitAs(repository, 'deployed', lab)
  const base = await repository.commit(swappiness(20))
  assert.is(await findCompared(repository), deployed)
  await repository.write(wiki(16))
  assert.is(await findCompared(repository), base)
  repository.git('switch', '--quiet', '-c', 'change')
  await repository.commit({})
  assert.is(await findCompared(repository), base)
})

test.run()
