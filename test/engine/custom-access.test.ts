/** Custom files that control access, and their removal, on simulated hosts. */
import { appendFileSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { describeLeftoverFiles } from '../../scripts/lib/analysis/leftover-effects.ts'
import { listRenderedFileChanges } from '../../scripts/lib/bundle/compare.ts'
import { buildFileDiffs } from '../../scripts/lib/bundle/diff.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import { queryLabDriftStatus } from '../../scripts/lib/procedures/status/drift.ts'
import type { DeployOutcome } from '../../scripts/lib/engine/outcome.ts'
import type { DeployRequest } from '../../scripts/lib/engine/request.ts'
import { summarizeFileChangeCounts, summarizeFileDiff } from '../../scripts/lib/review/changes-summary.ts'
import { deployOutcomeMarkdownBlocks } from '../../scripts/lib/review/markdown/outcome-markdown.ts'
import { formatDeploymentOutcome } from '../../scripts/lib/review/text/outcome-text.ts'
import { planRollout } from '../../scripts/lib/rollout/plan.ts'
import type { Rollout } from '../../scripts/lib/rollout/rollout.ts'
import { startTestBench, type TestBench } from '../deployment/bench.ts'
import { failingItem, customItemFiles, type CustomItems } from '../deployment/labs/custom-items.ts'
import { renderDebianLab } from '../definition/base-labs.ts'
import type { LabValues } from '../settings/lab-files.ts'

const dropIn = '/etc/ssh/sshd_config.d/40-lab.conf'
const modprobe = '/etc/modprobe.d/lab.conf'
const sshdFile = { [dropIn]: 'MaxAuthTries 4\n' }
const page = { '/etc/page': 'a page\n' }
const sshd = { one: { files: sshdFile } }

function render(items: CustomItems, more: LabValues = {}): LabRendering {
  return renderDebianLab(1, customItemFiles(items), more)
}

function review(from: CustomItems, to: CustomItems): Rollout {
  const [before, after] = [render(from), render(to)]
  const result = planRollout(before, after, listRenderedFileChanges(before, after), renderers, { last: [] })
  if (result.kind === 'refused') throw new Error(JSON.stringify(result))
  return result.rollout
}

let bench: TestBench
const at = (path: string) => join(bench.lab.folder('n1'), path)
const read = (path: string) => readFileSync(at(path), 'utf8')
const countReloads = () => read('/run/sim/journal').split('Reloaded ssh.service').length - 1
const troubles = async () => (await queryLabDriftStatus(render({}), [], bench.connect)).hosts['n1']?.troubles ?? []

function write(path: string, text: string): void {
  mkdirSync(dirname(at(path)), { recursive: true })
  writeFileSync(at(path), text)
}

async function deploy(items: CustomItems, exit = 0, more: Partial<DeployRequest> = {}): Promise<DeployOutcome> {
  const outcome = await bench.deploy(render(items), more)
  assert.is(outcome.exit, exit, JSON.stringify(outcome.failure))
  return outcome
}

test.before.each(async () => {
  bench = await startTestBench(render({}), 20, renderers)
  write('/run/sim/units/ssh.service', 'ActiveState=active\n')
})
test.after.each(() => bench.close())

test('an invalid sshd file is not installed, and another invalid file only prevents the reload', async () => {
  const { failure } = await deploy({ one: { files: { [dropIn]: '# embedded: refuse\n' } } }, 3)
  assert.is(failure?.code, 'validation-failed')
  write('/etc/ssh/sshd_config.d/10-other.conf', '# embedded: refuse\n')
  await deploy(sshd)
  assert.is(countReloads(), 0)
  assert.ok(bench.events.some((event) => event.kind === 'warning' && event.detail.includes('not loaded')))
})

test('a step fails if sshd rejects the files only once they are installed', async () => {
  const onChange = [{ run: ['sh', '-c', `echo '# embedded: refuse' >${at('/etc/ssh/sshd_config')}`] }]
  const { failure } = await deploy({ one: { files: sshdFile, onChange } }, 3)
  assert.match(failure?.what ?? '', 'sshd -t rejects the new configuration')
})

test('a file that quorate created is archived and removed, also after it changed items or its removal was rolled back', async () => {
  await deploy(sshd)
  await deploy({ two: { files: sshdFile } })
  assert.is(countReloads(), 1)
  await deploy({ last: failingItem }, 3)
  assert.is(read(dropIn), sshdFile[dropIn])
  assert.is(countReloads(), 3)
  assert.is((await deploy({})).left, undefined)
  assert.not.ok(existsSync(at(dropIn)))
  assert.is(countReloads(), 4)
  assert.is(read(bench.events.findLast((event) => event.kind === 'kept')?.backupPath ?? ''), sshdFile[dropIn])
})

test('removing a manually edited file is refused, but a manually deleted one does not block the run', async () => {
  await deploy(sshd)
  appendFileSync(at(dropIn), 'X11Forwarding no\n')
  assert.is((await deploy({}, 4)).failure?.code, 'files-drifted')
  rmSync(at(dropIn))
  await deploy({})
})

test('an adopted file that leaves the lab stays on the host, and the reviewed plan is still accepted', async () => {
  write(dropIn, 'MaxAuthTries 9\n')
  await deploy(sshd, 0, { adopt: true })
  const outcome = await deploy({}, 0, { reviewed: review(sshd, {}).digest })
  assert.ok(existsSync(at(dropIn)))
  for (const text of [formatDeploymentOutcome(outcome, true), deployOutcomeMarkdownBlocks(outcome, '').join('')])
    assert.match(text, `still in effect on n1. To remove it, run: rm ${dropIn} && sshd -t`)
})

test('without origin records a sudo rule is still removed, and status lists other leftovers until deleted or managed', async () => {
  await deploy({
    one: { files: { ...page, [modprobe]: 'blacklist pcspkr\n' } },
    two: { files: { ...sshdFile, '/etc/sudoers.d/anna': 'anna ALL=ALL\n' } },
  })
  for (const name of ['created', 'copy']) rmSync(at(`/var/lib/quorate/${name}`), { recursive: true })
  write('/var/lib/quorate/manifest.json', read('/var/lib/quorate/manifest.json').replaceAll(/"removal":"\w+",/g, ''))
  await deploy({ one: { files: page } })
  assert.not.ok(existsSync(at('/etc/sudoers.d/anna')))
  assert.equal(
    (await troubles()).map((text) => text.split(' ')[0]),
    [modprobe, dropIn],
  )
  rmSync(at(modprobe))
  await deploy({ one: { files: { ...page, ...sshdFile } } })
  assert.equal(await troubles(), [])
})

test("a step that ends root's login from a peer is rolled back, unless that login did not work before", async () => {
  const cluster = {
    'nodes/n2.yaml': 'id: 2\naddresses: { public: { port: eno1, address: 192.0.2.12/24 } }\n',
    'services/corosync.yaml': 'cluster: small\nlinks: [public]\n',
  }
  await bench.close()
  bench = await startTestBench(render({}, cluster), 20, renderers, { configured: true })
  write('/etc/ssh/ssh_host_rsa_key.pub', 'ssh-rsa HOST\n')
  write('/root/.ssh/authorized_keys2', 'ssh-rsa PEER\n')
  write('/../n2/root/.ssh/known_hosts', '192.0.2.11 ssh-rsa HOST\n')
  for (const name of ['id_rsa', 'id_rsa.pub']) write(`/../n2/root/.ssh/${name}`, 'ssh-rsa PEER\n')
  // The ssh test double ignores sshd's settings.
  const onChange = [{ run: ['rm', '-f', at('/root/.ssh/authorized_keys2')] }]
  const target = render({ one: { files: sshdFile, onChange } }, cluster)
  const { failure } = await bench.deploy(target)
  assert.match(failure?.what ?? '', 'root can no longer log in to n1 from n2', JSON.stringify(failure))
  assert.is((await bench.deploy(target)).exit, 0)
})

test('the review says which files remain in effect, and never advises deleting a system file', () => {
  const files = { ...sshdFile, [modprobe]: 'blacklist pcspkr\n', '/etc/fstab': '# empty\n' }
  const effects = describeLeftoverFiles(review({ one: { files } }, {}).waves.flat(), String)
  assert.equal(
    effects.map(({ kind, subject, detail }) => [kind, subject, detail.includes(`rm ${subject}`)]),
    [
      ['file-left', '/etc/fstab', false],
      ['file-left', modprobe, true],
      ['file-removed', dropIn, true],
    ],
  )
})

test('the review does not count a file that remains in effect as removed', () => {
  const [before, after] = [render({ one: { files: { ...page, [modprobe]: 'blacklist pcspkr\n' } } }), render({})]
  const diffs = buildFileDiffs(before, after, listRenderedFileChanges(before, after))
  assert.is(summarizeFileChangeCounts(diffs), '2 files on 1 host: 1 removed, 1 no longer managed')
  assert.equal(diffs.map(summarizeFileDiff), ['no longer managed', 'removed, 1 line'])
})

test.run()
