/** What a plan leaves out without --verbose, and what it must never leave out. */
import { cp } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { emptyLabDesiredState } from '../../scripts/lib/bundle/render.ts'
import { formatRolloutPlan } from '../../scripts/lib/review/text/rollout-text.ts'
import type { Rollout, Step } from '../../scripts/lib/rollout/rollout.ts'
import { quoratePackageRoot } from '../../scripts/lib/roots.ts'
import { runCli } from '../../scripts/quorate.ts'
import { createTemporaryRepository } from '../bundle/temporary-repository.ts'
import { expectRollout, planChange, threeNodeRendering } from '../rollout/lab.ts'
import { applyMergePatch } from '../settings/lab-files.ts'
import { plainCliHooks, recordingTerminal } from '../tools/recording-terminal.ts'
import { docker, everydayLab, planEdit } from './everyday-lab.ts'
import { renderExample } from './labs.ts'

const options = { columns: 100, from: null, to: null, lines: () => null }
const format = (rollout: Rollout, columns = 100) =>
  formatRolloutPlan({ kind: 'rollout', rollout }, { ...options, columns })
const rolling = expectRollout(threeNodeRendering(), threeNodeRendering({ interfaces: 'new' }))

test('the plan for a new container in the benchmark lab fits on a screen, and --verbose unfolds it', async () => {
  const repository = await createTemporaryRepository()
  const lab = join(repository.folder, 'lab')
  const plan = async (...args: readonly string[]) => {
    const { printed, terminal } = recordingTerminal({ columns: 120 })
    assert.is(await runCli(['plan', '--lab', lab, ...args], terminal, plainCliHooks), 0, printed.note)
    return printed.out
  }
  try {
    await cp(join(quoratePackageRoot, 'docs/examples/benchmark'), lab, { recursive: true })
    await repository.commit({})
    await repository.write({
      'lab/guests/wiki.yaml': 'type: lxc\nvmid: 180\nnode: pve1\naddresses: { services: 10.0.1.80 }\ncreate: {}\n',
    })
    const text = await plan()
    assert.ok(text.trimEnd().split('\n').length <= 25, text)
    assert.match(text, /^steps [\d,– ]+: set up wiki \(firewall, .*sshd\)$/m)
    assert.not.match(text, 'changed last')
    assert.match(await plan('--verbose'), /sshd on wiki[^]*changed last/)
    assert.is(await plan('--json', '--verbose'), await plan('--json'))
  } finally {
    await repository.remove()
  }
})

test('identical steps share a row with their total time, their votes and every interruption', () => {
  assert.match(format(rolling), 'steps 1–3: interfaces on pve2, pve3, pve1, one at a time (9 s)')
  for (const text of [format(rolling), format(rolling, 400)]) {
    assert.is(text.match(/ifreload -a/g)?.length, 1)
    assert.equal(text.match(/pve\d(?=: corosync)/g), ['pve2', 'pve3', 'pve1'])
    for (const part of ['one at a time', '3 → 2   none to spare', 'the cluster loses quorum']) assert.match(text, part)
  }
})

test('a step that leaves fewer votes than the others keeps its own row', () => {
  const loseQuorum = (step: Step): Step =>
    step.id === 3 ? { ...step, groups: step.groups.map((group) => ({ ...group, during: 1, margin: -1 })) } : step
  const text = format({ ...rolling, waves: rolling.waves.map((wave) => wave.map(loseQuorum)) })
  assert.match(text, /^step 3: interfaces on pve1[^]*1 too few[^]*NOT safe/m)
})

test('a step that interrupts something is not folded into the setup of a new guest', () => {
  const text = format({ ...rolling, makes: [{ host: 'pve1', what: 'a container' }] })
  assert.match(text, 'pve1: corosync')
  assert.not.match(text, 'set up')
})

test('the reasons for the order are left out, but not the forming of a cluster or a reboot', async () => {
  const after = await renderExample((text) => text)
  const plan = planChange(emptyLabDesiredState(after.lab), after, {}, renderers)
  for (const reason of ['goes to pve1 first', 'after less critical services', 'shared by all its hosts']) {
    assert.match(formatRolloutPlan(plan, { ...options, verbose: true }), reason)
    assert.not.match(formatRolloutPlan(plan, options), reason)
  }
  assert.match(formatRolloutPlan(plan, options), 'form a cluster')
  const { result } = planEdit(everydayLab, applyMergePatch(everydayLab, { [docker]: { memory: '8GiB' } }))
  assert.match(formatRolloutPlan(result, options), 'docker will reboot')
})

test.run()
