/** The changing calls that each kind of operation sends to simulated hosts, compared with a recording. */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import type { DeployRequest } from '../../scripts/lib/engine/request.ts'
import { useAndClose } from '../tools/closing.ts'
import { assertGolden } from '../tools/golden.ts'
import { expectSuccess } from '../tools/succeeded.ts'
import { hostFilePath, startTestBench, type TestBench } from '../deployment/bench.ts'
import { answerParsers } from '../deployment/intercept-messages.ts'
import { renderGuestLab, formatContainer, storageLabFiles } from '../deployment/labs/guest-lab.ts'
import { startPairWithDevice, renderPair } from '../deployment/labs/quorum-device-lab.ts'
import { renderSmallLab, webRenderer } from '../deployment/labs/small-lab.ts'
import { uninstallSimulatedPackage } from '../deployment/without-package.ts'
import { recordChangingCalls, type ChangingCall } from './changing-calls.ts'

/** recorded-calls.test.ts has the details of steps, so only their activation is listed. */
const stepVerbs = new Set(['open', 'stage', 'discard', 'arm', 'confirm', 'settle', 'prune'])
const verbsWithStableInput = new Set([
  'task',
  'packages',
  'enable',
  'make',
  'seen',
  'relocations',
  'held',
  'cluster-device',
])

function formatCall({ verb, args, input }: ChangingCall): string {
  const lines = verbsWithStableInput.has(verb)
    ? input.filter(([key]) => !['script', 'own', 'fence'].includes(key ?? ''))
    : []
  return [[verb, ...args].join(' '), ...lines.map((fields) => fields.join(' | ').slice(0, 150))].join('\n  ')
}

/** Deploys, compares the calls with the golden file, and checks that the dry run before it sent none. */
async function assertRecorded(name: string, bench: TestBench, target: LabRendering, more: Partial<DeployRequest> = {}) {
  const { connect, calls } = recordChangingCalls(more.connect ?? bench.connect)
  const request = { ...more, connect, token: 'token' }
  await expectSuccess(bench.deployOnce(target, { ...request, apply: false }))
  assert.equal(calls, [])
  await expectSuccess(bench.deployOnce(target, request))
  const text = [...new Set(calls.map(({ host }) => host))]
    .toSorted()
    .flatMap((host) => [
      `# ${host}`,
      ...calls.filter((call) => call.host === host && !stepVerbs.has(call.verb)).map(formatCall),
      '',
    ])
  assertGolden(`hosts/golden/${name}.txt`, text.join('\n'))
}

function writeHostFile(bench: TestBench, host: string, path: string, text: string): void {
  mkdirSync(dirname(hostFilePath(bench, host, path)), { recursive: true })
  writeFileSync(hostFilePath(bench, host, path), text, { mode: 0o755 })
}

test('apt sources, packages, unit repairs and tasks send the recorded calls', () => {
  const small = (body: string) => ({ ...renderSmallLab({ body }, {}, ['n1']), packages: 'install' }) as const
  return useAndClose(startTestBench(small('one'), 20, [webRenderer]), async (bench) => {
    const paid = 'deb https://enterprise.proxmox.com/debian/pve trixie pve-enterprise\n'
    writeHostFile(bench, 'n1', '/etc/apt/sources.list.d/pve-enterprise.list', paid)
    uninstallSimulatedPackage(bench.lab.folder('n1'), 'web')
    await assertRecorded('packages', bench, { ...small('one'), repositories: { n1: 'no-subscription' } })

    rmSync(hostFilePath(bench, 'n1', 'etc/systemd/system/multi-user.target.wants/web.service'))
    const shell = (script: string) => ['sh', '-c', `${script} "$QUORATE_ROOT/run/warm"`]
    const [status, run] = [shell('test -e'), shell('touch')]
    const task = { title: 'warming the cache', status, run, retry: run, help: 'look at the cache' }
    const next = small('two')
    const n1 = { ...next.hosts['n1']!, parts: next.hosts['n1']!.parts.map((part) => ({ ...part, task })) }
    await assertRecorded('units-and-tasks', bench, { ...next, hosts: { n1 } })
  })
})

test('setting up the quorum device and forming the cluster send the recorded calls', () =>
  useAndClose(startPairWithDevice('proxmox'), (bench) => assertRecorded('cluster', bench, renderPair('proxmox'))))

test('creating a guest sends the recorded calls', () =>
  useAndClose(
    startTestBench(renderGuestLab(), 20, renderers, { proxmox: 'clustered', uncreatedGuests: ['wiki'] }),
    (bench) => assertRecorded('create-guest', bench, renderGuestLab()),
  ))

test('renaming, backing up and migrating a guest, and a realm sync, send the recorded calls', () => {
  const labWith = (name: string, node: string, disk: number, proxmox = '') =>
    renderGuestLab({
      'guests/wiki.yaml': null,
      'services/hosts.yaml': null,
      'services/proxmox.yaml': `version: 9\n${proxmox}`,
      [`guests/${name}.yaml`]: `type: lxc\nvmid: 110\nnode: ${node}\naddresses: { public: 192.0.2.110 }\ncreate: { disk: ${disk}GiB }\n`,
    })
  const first = labWith('wiki', 'pve1', 8)
  const started = startTestBench(first, 20, renderers, { proxmox: 'clustered', uncreatedGuests: ['wiki'] })
  return useAndClose(started, async (bench) => {
    await expectSuccess(bench.deploy(first))
    await assertRecorded('rename-guest', bench, labWith('docs', 'pve1', 8), { relocatesGuests: true })

    writeHostFile(bench, 'pve1', 'run/sim/api/cluster/backup.json', '[{"vmid":"110","storage":"local"}]')
    const connect = answerParsers(bench.connect)
    await assertRecorded('back-up-guest', bench, labWith('docs', 'pve1', 9), { backupFirst: true, connect })

    const realm = 'realms: { people: { servers: [192.0.2.55], baseDn: "dc=lab", userAttribute: uid, sync: {} } }\n'
    writeHostFile(bench, 'pve1', 'run/sim/api/access/domains.json', '[{"realm":"people"}]')
    writeHostFile(bench, 'pve1', 'run/sim/api/cluster/jobs/realm-sync.json', '[{"id":"quorate-sync-people"}]')
    await assertRecorded('sync-realm', bench, labWith('docs', 'pve1', 9, realm), { connect })

    writeHostFile(bench, 'pve2', 'run/sim/bridges', 'vmbr0\n')
    await assertRecorded('migrate-guest', bench, labWith('docs', 'pve2', 9, realm), { connect, relocatesGuests: true })
  })
})

test('the restart of a storage server sends the recorded calls', () => {
  const others = ['guests/files.yaml', 'guests/app.yaml', 'guests/blog.yaml', 'services/hosts.yaml']
  const render = (features: string) =>
    renderGuestLab(storageLabFiles, {
      ...Object.fromEntries(others.map((path) => [path, null])),
      'guests/nas.yaml': formatContainer(100, 'pve1', `storage: local-zfs, features: [${features}]`),
    })
  const options = { proxmox: 'clustered', uncreatedGuests: ['nas', 'wiki'] } as const
  return useAndClose(startTestBench(render('nesting'), 20, renderers, options), async (bench) => {
    await expectSuccess(bench.deployOnce(render('nesting'), {}))
    await assertRecorded('storage-server', bench, render('keyctl'))
  })
})

test.run()
