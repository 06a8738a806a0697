/** The dry run, the refusals and the outcome of deployments with operations, on simulated hosts. */
import { execFileSync } from 'node:child_process'
import { appendFileSync, mkdirSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import type { DeployOutcome } from '../../../scripts/lib/engine/outcome.ts'
import { FailureError } from '../../../scripts/lib/failure.ts'
import { addPredictedDuration } from '../../../scripts/lib/review/predict-duration.ts'
import { formatDeploymentOutcome } from '../../../scripts/lib/review/text/outcome-text.ts'
import { assertContract } from '../../contracts/contract.ts'
import { planChange } from '../../rollout/lab.ts'
import { useAndClose } from '../../tools/closing.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import {
  hostFilePath,
  readHostFile,
  startDeployedBench,
  startTestBench,
  type TestBench,
} from '../../deployment/bench.ts'
import { recordChangingCalls } from '../changing-calls.ts'
import { customItemFiles } from '../../deployment/labs/custom-items.ts'
import { guestLabYaml, renderGuestLab } from '../../deployment/labs/guest-lab.ts'
import { renderSmallLab, webRenderer } from '../../deployment/labs/small-lab.ts'
import { uninstallSimulatedPackage } from '../../deployment/without-package.ts'

const container = 'type: lxc\nvmid: 110\nnode: pve1\naddresses: { public: 192.0.2.110 }\ncreate: {}\n'
const closedPort = { 'lab.yaml': guestLabYaml.replace('network: public', 'network: public, port: 2222') }
const renamed = { 'guests/wiki.yaml': null, 'guests/docs.yaml': container }
const withoutFiles = { 'services/hosts.yaml': null, 'guests/wiki.yaml': container }
const withVm = (create: string) =>
  renderGuestLab({
    'services/hosts.yaml': null,
    'guests/wiki.yaml': null,
    'guests/nas.yaml': `type: vm\nvmid: 120\nnode: pve1\nos: other\naddresses: { public: 192.0.2.120 }\ncreate: { image: 'local:import/nas.qcow2', ${create} }\n`,
  })

function writeHostFile(bench: TestBench, host: string, path: string, text: string): void {
  mkdirSync(dirname(hostFilePath(bench, host, path)), { recursive: true })
  writeFileSync(hostFilePath(bench, host, path), text)
}

const listOperations = ({ operations = [] }: DeployOutcome) =>
  operations.filter(({ routine }) => routine !== true).map(({ id, when, outcome }) => `${id} ${when} ${outcome}`)

test('a guest is not renamed if the run is refused, and the dry run gives the same refusals', () => {
  const started = startTestBench(renderGuestLab(withoutFiles), 20, renderers, {
    proxmox: 'clustered',
    uncreatedGuests: ['wiki'],
  })
  return useAndClose(started, async (bench) => {
    await expectSuccess(bench.deploy(renderGuestLab(withoutFiles)))
    const { connect, calls } = recordChangingCalls(bench.connect)
    const target = renderGuestLab({ ...withoutFiles, ...renamed, ...closedPort })
    const request = { connect, relocatesGuests: true }
    const planned = await bench.deploy(target, { ...request, apply: false })
    const refused = await bench.deploy(target, request)
    assert.equal([refused.failure?.code, refused.failure?.now], ['ssh-lockout', 'nothing was changed on any host'])
    assert.equal(calls, [])
    assert.equal(listOperations(refused), ['relocate-guest:docs before-rollout not-started'])
    assert.equal([planned.refusals, planned.operations], [refused.refusals, refused.operations])
    assert.match(readHostFile(bench, 'pve1', 'etc/pve/nodes/pve1/lxc/110.conf'), 'hostname: wiki')
  })
})

test('the outcome says whether a guest without steps was created, and --backup-first sees all of its disks', () => {
  const nas = withVm('disks: { scsi1: { disk: 100GiB } }')
  return useAndClose(
    startTestBench(nas, 20, renderers, { proxmox: 'clustered', uncreatedGuests: ['nas'] }),
    async (bench) => {
      writeHostFile(bench, 'pve1', 'var/lib/vz/import/nas.qcow2', '')
      const planned = await bench.deploy(nas, { apply: false })
      assert.match(formatDeploymentOutcome(planned, false), /1 operation would run[^]*nas: create on pve1\n/)
      const created = await expectSuccess(bench.deploy(nas))
      assert.equal(created.hosts['nas'], { outcome: 'applied', detail: 'created on pve1' })

      const grown = withVm('disks: { scsi1: { disk: 200GiB } }')
      for (const apply of [false, true])
        assert.is((await bench.deploy(grown, { apply, backupFirst: true })).failure?.code, 'backup-job-missing')
    },
  )
})

test('the dry run and the plan of two commits give the same estimate for a new guest; a real run gives none', () => {
  const [before, after] = [renderGuestLab({ 'guests/wiki.yaml': null }), renderGuestLab()]
  return useAndClose(
    startTestBench(after, 20, renderers, { proxmox: 'clustered', uncreatedGuests: ['wiki'] }),
    async (bench) => {
      assert.is((await expectSuccess(bench.deploy(before))).estimate, undefined)
      const planned = await expectSuccess(bench.deploy(after, { apply: false }))
      assertContract('outcome', planned)
      assert.equal(planned.estimate?.plus, [{ kind: 'template-download', subject: 'debian-13-standard' }])
      const predicted = addPredictedDuration(planChange(before, after, { last: [] }, renderers), {
        before,
        after,
        renderers,
      })
      assert.equal(predicted.kind === 'rollout' && predicted.estimate, planned.estimate)
      assert.equal(bench.events.findLast((event) => event.kind === 'planned')?.estimate, planned.estimate)
    },
  )
})

test('a guest whose creation failed is not reported as up to date', () => {
  const nas = withVm('options: { bogus: 1 }')
  return useAndClose(
    startTestBench(nas, 20, renderers, { proxmox: 'clustered', uncreatedGuests: ['nas'] }),
    async (bench) => {
      writeHostFile(bench, 'pve1', 'var/lib/vz/import/nas.qcow2', '')
      const failed = await bench.deploy(nas)
      assert.is(failed.failure?.code, 'guest-create-failed')
      assert.equal(failed.hosts['nas'], { outcome: 'unchanged', detail: 'not created completely', behind: true })
    },
  )
})

const installer = `type: vm\nvmid: 130\nnode: pve1\nos: other\naddresses: { public: 192.0.2.130 }\ncreate: { iso: { url: 'https://example.org/a.iso', sha256: ${'a'.repeat(64)} } }\n`
const withoutIsoContent = 'dir: local\n\tpath /var/lib/vz\n\tcontent import,vztmpl\n'

test('the dry run reports every obstacle to new guests, and the run changes nothing', () => {
  const nas = `type: vm\nvmid: 120\nnode: pve1\naddresses: { public: 192.0.2.120 }\ncreate: { image: 'local:import/nas.qcow2' }\n`
  const lab = renderGuestLab({ 'guests/nas.yaml': nas, 'guests/router.yaml': installer })
  const options = { proxmox: 'clustered', uncreatedGuests: ['nas', 'router', 'wiki'] } as const
  return useAndClose(startTestBench(lab, 20, renderers, options), async (bench) => {
    const image = 'run/sim/api/nodes/pve1/storage/local/content/local:import/nas.qcow2.json'
    writeHostFile(bench, 'pve1', image, `{ "size": ${2 ** 40} }`)
    writeHostFile(bench, 'pve1', 'run/volumes/local-lvm.vm-110-disk-0', 'data')
    writeHostFile(bench, 'pve1', 'etc/pve/storage.cfg', withoutIsoContent)
    const { connect, calls } = recordChangingCalls(bench.connect)
    for (const apply of [false, true])
      assert.equal(
        (await bench.deploy(lab, { apply, connect })).refusals?.map(({ code, where }) => `${code} ${where}`),
        ['guest-create-failed nas', 'guest-create-failed router', 'guest-conflict wiki'],
      )
    assert.equal(calls, [])
  })
})

test('a missing storage that the steps may provide is checked only after the steps', () => {
  const withStorage = (content: string) =>
    renderGuestLab({
      'services/hosts.yaml': null,
      'services/proxmox.yaml': `version: 9\nstorage: { more: { dir: /srv, content: [${content}] } }\n`,
      'guests/wiki.yaml': null,
      'guests/router.yaml': installer,
      ...customItemFiles({
        prepare: { hosts: ['pve1'], files: { '/etc/prepare': 'a\n' }, onChange: [{ run: ['true'] }] },
      }),
    })
  const lab = withStorage('vztmpl')
  return useAndClose(
    startTestBench(lab, 20, renderers, { proxmox: 'clustered', uncreatedGuests: ['router'] }),
    async (bench) => {
      writeHostFile(bench, 'pve1', 'etc/pve/storage.cfg', withoutIsoContent)
      const planned = await expectSuccess(bench.deploy(lab, { apply: false }))
      assert.match(planned.unchecked?.join() ?? '', /content type iso; pve1 has .*, but the steps may resolve that/)
      const { failure } = await bench.deploy(lab)
      assert.equal([failure?.code, failure?.now.includes('nothing was changed')], ['guest-create-failed', false])
      await expectSuccess(bench.deploy(withStorage('vztmpl, iso')))
    },
  )
})

const small = (body: string) => renderSmallLab({ body })

test('one run reports all refusals, and the first decides the exit code', () =>
  useAndClose(startDeployedBench(small('one'), 20, [webRenderer]), async (bench) => {
    writeHostFile(bench, 'n1', 'etc/network/interfaces.new', '')
    appendFileSync(hostFilePath(bench, 'n2'), 'edited\n')
    const request = { override: ['n3:/etc/web/web.conf'], reviewed: '0'.repeat(64) }
    for (const apply of [false, true]) {
      const outcome = await bench.deploy(small('two'), { ...request, apply })
      assert.equal(
        outcome.refusals?.map(({ code, exit }) => `${code} ${exit}`),
        ['network-change-pending 4', 'nothing-to-override 2', 'files-drifted 4', 'rollout-not-reviewed 4'],
      )
      assert.equal([outcome.exit, outcome.failure?.code, outcome.rollout], [4, 'network-change-pending', null])
      assert.is(formatDeploymentOutcome(outcome, apply).match(/^also refused:$/gm)?.length, 3)
    }
  }))

test('if a host is unreachable, no other refusal is reported', () =>
  useAndClose(startDeployedBench(small('one'), 20, [webRenderer]), async (bench) => {
    const unreachable = new FailureError({ code: 'host-unreachable', what: 'down', where: 'n3', now: '', next: '' }, 4)
    const connect: TestBench['connect'] = (host, ...route) =>
      host === 'n3' ? Promise.reject(unreachable) : bench.connect(host, ...route)
    const { refusals } = await bench.deploy(small('two'), { connect, apply: false })
    assert.equal(
      refusals?.map(({ code }) => code),
      ['host-unreachable'],
    )
  }))

test('a failed task leaves the steps applied, and the failure lists the other operations that were done', () => {
  const lab = { ...renderSmallLab({ body: 'one' }, {}, ['n1']), packages: 'install' } as const
  const task = { title: 'warming the cache', status: ['false'], run: ['false'], retry: ['false'], help: 'look at it' }
  const n1 = { ...lab.hosts['n1']!, parts: lab.hosts['n1']!.parts.map((part) => ({ ...part, task })) }
  return useAndClose(startTestBench(lab, 20, [webRenderer]), async (bench) => {
    uninstallSimulatedPackage(bench.lab.folder('n1'), 'web')
    const planned = await bench.deploy({ ...lab, hosts: { n1 } }, { apply: false })
    assert.match(planned.unchecked?.join('\n') ?? '', 'n1: what apt would change')
    const outcome = await bench.deploy({ ...lab, hosts: { n1 } })
    assert.equal(listOperations(planned), [
      'packages:n1 before-rollout not-started',
      'tasks:services after-rollout not-started',
    ])
    assert.equal(listOperations(outcome), ['packages:n1 before-rollout done', 'tasks:services after-rollout failed'])
    assert.equal([outcome.failure?.code, outcome.hosts['n1']?.outcome], ['task-failed', 'applied'])
    assert.match(outcome.failure?.now ?? '', /^all files are deployed.*not undone: installed web \(n1\)$/)
  })
})

test('a run has nothing to do after a guest has failed over to a replica with an older fencing number', () => {
  const lab = renderGuestLab({ 'guests/wiki.yaml': container })
  return useAndClose(
    startTestBench(lab, 20, renderers, { proxmox: 'clustered', uncreatedGuests: ['wiki'] }),
    async (bench) => {
      await expectSuccess(bench.deploy(lab))
      const env = {
        PATH: `${hostFilePath(bench, 'pve1', '../.lab/bin')}:/usr/bin:/bin`,
        QUORATE_ROOT: bench.lab.folder('pve1'),
      }
      execFileSync('pct', ['migrate', '110', 'pve2', '--restart'], { env })
      await bench.lab.clock.sleep(20_000)
      writeHostFile(bench, 'wiki', 'var/lib/quorate/fence', '0 old\n')
      const { connect, calls } = recordChangingCalls(bench.connect)
      await expectSuccess(bench.deploy(lab, { connect }))
      assert.equal(
        [calls, bench.events.at(-1)],
        [[], { kind: 'done', detail: 'nothing to do, so nothing was written' }],
      )
    },
  )
})

test.run()
