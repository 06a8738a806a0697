/** Guests are not created, backed up or restored if a precondition is unknown or unmet. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { assertRefused, assertFailure } from '../../tools/assert-refused.ts'
import type { GuestCreationPlan } from '../../../renderers/renderer.ts'
import { backUpGuest } from '../../../scripts/lib/proxmox/guests/back-up-guest.ts'
import { createAndStartGuest } from '../../../scripts/lib/proxmox/guests/create-guest.ts'
import type { HostCommandRunner } from '../../../scripts/lib/hosts/command-runner.ts'
import { runRestoreTest } from '../../../scripts/lib/procedures/restore-test/restore-test.ts'
import { collectChecks } from '../../../scripts/lib/hosts/operations/checks.ts'
import { newGuests } from '../../../scripts/lib/deploy/operation-kinds/new-guests.ts'
import type { DeployContext, PlanInput } from '../../../scripts/lib/engine/operation-kind.ts'
import type { RolloutState } from '../../../scripts/lib/engine/step/rollout-state.ts'
import { renderVariant } from '../../analysis/variant.ts'
import { renderSmallLab } from '../../deployment/labs/small-lab.ts'
import { instantClock } from '../../deployment/labs/fake-cluster.ts'
import { encodeBase64Text, refusalReply, createScriptedHosts } from '../../deployment/scripted-hosts.ts'

const wiki: GuestCreationPlan = {
  node: 'n1',
  tool: 'pct',
  vmid: 110,
  template: null,
  commands: [],
  needs: [],
  title: 'a wiki',
}

test('waiting for the creation of a guest fails after half an hour', () => {
  const hosts = createScriptedHosts({ made: [['making', 'running', '-']] }, ['n1', 'wiki'])
  return assertRefused(createAndStartGuest(hosts, 'wiki', wiki, true, new Set()), 'guest-create-timeout', [
    'n1',
    'wiki',
  ])
})

test('a new guest that does not answer stops the run', () => {
  const hosts = createScriptedHosts({ made: [['making', '0', '-']], probe: refusalReply('no shell') }, ['n1', 'wiki'])
  return assertRefused(createAndStartGuest(hosts, 'wiki', wiki, true, new Set()), 'guest-unreachable', ['wiki'])
})

async function checkAndCreateGuests(run: object, withoutSteps: RolloutState): Promise<void> {
  const context = {
    run: { target: withoutSteps.target, ...run, progress: {} },
    checks: collectChecks(),
    earlier: [],
    state: { ...withoutSteps, before: {}, rollout: { waves: [] } },
  } as unknown as PlanInput & DeployContext
  for (const operation of await newGuests.plan!(context)) {
    await operation.check?.()
    await operation.run(context, () => {})
  }
}

test('a guest is not created on a node that is left out of the run', async () => {
  const hosts = createScriptedHosts({}, ['n1', 'wiki'])
  const facts = new Map([['wiki', { host: 'wiki', isUncreated: true, managed: [] }]])
  const course = { facts, target: { hosts: {}, guests: { wiki } } } as unknown as RolloutState
  await assertRefused(checkAndCreateGuests({ ...hosts, only: [] }, course), 'node-excluded', ['n1', 'wiki'])
  assert.equal(hosts.verbs, [])
})

test('a new guest gets no files if its disk is full', () => {
  const hosts = createScriptedHosts(
    { ask: [['ended', '0', encodeBase64Text('[]'), '']], made: [['making', '0', '-']], inspect: [['free', '12']] },
    ['n1', 'wiki'],
  )
  const facts = new Map([
    ['n1', { host: 'n1' }],
    ['wiki', { host: 'wiki', isUncreated: true, managed: [] }],
  ])
  const course = {
    facts,
    target: { ...renderSmallLab({ body: 'one' }, {}, ['n1', 'wiki']), guests: { wiki } },
  } as unknown as RolloutState
  const run = { ...hosts, only: [], raiseFence: () => Promise.resolve() }
  return assertRefused(checkAndCreateGuests(run, course), 'host-disk-full', ['wiki', '12 KiB'])
})

const { lab, rendering } = await renderVariant()
const dns1 = { vmid: 101, type: 'lxc', node: 'pve1' }

/**
 * A read-only fake node. It responds with the entry of `answers` whose key is the first to match an argument of the
 * command.
 */
function nodeWith(answers: Readonly<Record<string, unknown>>): HostCommandRunner {
  return {
    query(_host, words) {
      const answer = Object.entries(answers).find(([word]) => words.includes(word))?.[1] ?? []
      return Promise.resolve({
        exit: 0,
        stdout: typeof answer === 'string' ? answer : JSON.stringify(answer),
        stderr: '',
      })
    },
    run: (_host, words) => assert.unreachable(`${words.join(' ')} was run`) as never,
  }
}

test('--backup-first is refused for a guest that no backup job covers', () => {
  const commands = nodeWith({ '/cluster/resources': [dns1], '/cluster/backup': [{ vmid: '102' }] })
  return assertRefused(backUpGuest(commands, 'pve1', 101), 'backup-job-missing', ['101'])
})

test('--backup-first uses the storage of the job that selects the guest by its pool', async () => {
  const jobs = [
    { pool: 'web', storage: 'other' },
    { pool: 'dns', storage: 'safe' },
  ]
  const calls: string[] = []
  const commands: HostCommandRunner = {
    ...nodeWith({ '/cluster/resources': [{ ...dns1, pool: 'dns' }], '/cluster/backup': jobs }),
    run(_host, words) {
      calls.push(words.slice(0, 4).join(' '))
      return Promise.resolve({ exit: 0, stdout: 'INFO: Finished Backup of VM 101 (00:00:01)', stderr: '' })
    },
  }
  await backUpGuest(commands, 'pve1', 101)
  assert.equal(calls, ['vzdump 101 --storage safe'])
})

async function whyNotRestored(answers: Readonly<Record<string, unknown>>) {
  const commands = nodeWith({ '/nodes/pve1/storage': [{ storage: 'local', content: 'backup' }], ...answers })
  const request = {
    commands,
    clock: instantClock(),
    target: rendering,
    apply: true,
    token: 'token',
    openWork: [],
    reportProgress() {},
  }
  return (await runRestoreTest(request, lab.hosts['dns1']!)).failure
}

test('a restore test fails for a guest that is on no node', async () => {
  assertFailure(await whyNotRestored({}), 'guest-missing', ['dns1'])
})

test('a restore test fails for a guest without a backup', async () => {
  assertFailure(await whyNotRestored({ '/cluster/resources': [dns1] }), 'backup-not-found', ['101'])
})

test('a backup whose disks have no size is not restored', async () => {
  const backup = {
    '--content': [{ volid: 'local:backup/ct/101' }],
    extractconfig: 'hostname: dns1\nrootfs: local:vm-101-disk-0\n',
  }
  const failure = await whyNotRestored({ '/cluster/resources': [dns1], ...backup })
  assertFailure(failure, 'backup-unusable', ['local:backup/ct/101'])
})

test.run()
