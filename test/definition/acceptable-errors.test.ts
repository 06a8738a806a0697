/** An error that a lab can accept stops a new commit, but not the review or the deployment of an earlier one. */
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { parse, stringify } from 'yaml'
import { runCheckCommand } from '../../scripts/commands/check.ts'
import { compareLabWithBaseRevision } from '../../scripts/lib/bundle/revisions/compare-with-base.ts'
import { loadRevisionToDeploy } from '../../scripts/lib/bundle/revisions/deploy-target.ts'
import { suiteWithRepository } from '../bundle/temporary-repository.ts'
import { buildSmallLab, listLabProblems } from '../renderers/small-lab.ts'
import { recordingTerminal } from '../tools/recording-terminal.ts'
import { buildLanLab } from './base-labs.ts'

const test = suiteWithRepository('acceptable errors')

const values = {
  ...buildLanLab({ name: 'home', platform: 'proxmox', gateway: '192.0.2.1' }),
  'services/custom.yaml': { app: { hosts: ['pve1'], layer: 'monitoring', files: ['/etc/app.conf'] } },
}
const ownFile = 'lab/files/pve1/etc/app.conf'
const withError = {
  ...Object.fromEntries(Object.entries(values).map(([path, value]) => [`lab/${path}`, stringify(value)])),
  [ownFile]: 'password = kq83hdPw4711\n',
}
const quiet = { note: () => {}, colour: false }

async function check(folder: string) {
  const { printed, terminal } = recordingTerminal()
  const exit = await runCheckCommand({ lab: join(folder, 'lab'), json: true }, terminal)
  const { problems } = JSON.parse(printed.out) as { problems: { rule: string; severity: string; help: string }[] }
  return { exit, problem: problems.find(({ rule }) => rule === 'secret-in-file') }
}

test('check fails until lab.yaml has the entry that the help shows', async ({ repository }) => {
  await repository.write(withError)
  const { exit, problem } = await check(repository.folder)
  assert.equal([exit, problem?.severity], [1, 'error'])

  const entry: unknown = parse(/\{ rule: .*?\}/.exec(problem!.help)![0])
  const settings = parse(await repository.read('lab/lab.yaml')) as object
  await repository.write({ 'lab/lab.yaml': stringify({ ...settings, acceptWarnings: [entry] }) })
  assert.equal(await check(repository.folder), { exit: 0, problem: undefined })
})

test('the commit that fixes the error is compared with its base, and can be rolled back', async ({ repository }) => {
  const lab = join(repository.folder, 'lab')
  const deployAt = (at: string) =>
    loadRevisionToDeploy({ lab, at, apply: true }, quiet).then(
      ({ commit }) => commit,
      (error: Error) => error.message,
    )
  const earlier = await repository.commit(withError)
  assert.match(await deployAt('HEAD'), 'the lab has 1 error')

  await repository.commit({ [ownFile]: 'port = 80\n' })
  const { changes } = await compareLabWithBaseRevision({ lab, base: earlier }, quiet)
  assert.equal(
    changes.map(({ path }) => path),
    ['/etc/app.conf'],
  )
  assert.is(await deployAt(earlier), earlier)
})

test('an error that cannot be accepted says so if lab.yaml tries to', () => {
  const listHelp = (...patches: string[]) => listLabProblems(buildSmallLab(...patches)).map(({ help }) => help)
  const resolver = (servers: string) => `services/resolver.yaml: { hosts: [all], servers: [${servers}] }`
  const entry = 'lab.yaml: { acceptWarnings: [{ rule: resolvers-all-of-lab, subject: resolver, reason: Ours }] }'

  assert.not.match(listHelp(resolver('10.9.0.20')).join(), 'acceptWarnings')
  assert.match(
    listHelp(resolver('10.9.0.20'), entry).join(),
    /^add an external DNS server.*\. This error cannot be accepted, so remove its entry from "acceptWarnings"/,
  )
  assert.equal(listHelp(resolver('10.9.0.20, 198.51.100.53')), [])
})

test.run()
