/** The reports of the operations that need no Proxmox VE, on one simulated host. Each test continues the last. */
import { rmSync } from 'node:fs'
import { suite } from 'uvu'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import type { DeployEvent } from '../../../scripts/lib/hosts/event.ts'
import { writeWithFolders } from '../../../scripts/lib/simulator/host-folder.ts'
import { hostFilePath, startTestBench, type TestBench } from '../../deployment/bench.ts'
import { waitForLeasesAndTimers } from '../../deployment/host-inventory.ts'
import { interceptMessages, neverSettles } from '../../deployment/intercept-messages.ts'
import { renderSmallLab, webRenderer } from '../../deployment/labs/small-lab.ts'
import { uninstallSimulatedPackage } from '../../deployment/without-package.ts'
import { checkReports, onBench, wrapProgram } from './check-reports.ts'

const render = (body: string): LabRendering => ({ ...renderSmallLab({ body }, {}, ['n1']), packages: 'install' })

const test = suite<{ bench: TestBench }>('the reports of operations on one host')
test.before(async (context) => void (context.bench = await startTestBench(render('one'), 20, [webRenderer])))
test.after(({ bench }) => bench.close())

const write = (bench: TestBench, path: string, text: string) => writeWithFolders(hostFilePath(bench, 'n1', path), text)
const disableWeb = (bench: TestBench) =>
  rmSync(hostFilePath(bench, 'n1', 'etc/systemd/system/multi-user.target.wants/web.service'), { force: true })

test('new package sources and packages are reported', async ({ bench }) => {
  const source = 'deb https://enterprise.proxmox.com/debian/pve trixie pve-enterprise\n'
  write(bench, 'etc/apt/sources.list.d/pve-enterprise.list', source)
  uninstallSimulatedPackage(bench.lab.folder('n1'), 'web')
  await checkReports(onBench(bench, { ...render('one'), repositories: { n1: 'no-subscription' } }), {
    'apt-sources:n1': 'done',
    'packages:n1': 'done',
    'held-back-units:all hosts': 'done',
    'enable-deployed-units:all hosts': 'nothing-to-do',
  })
})

test('the repair of a unit is reported as failed until it works', async ({ bench }) => {
  const deployment = onBench(bench, render('one'))
  disableWeb(bench)
  wrapProgram(deployment, 'systemctl', '[ "$1" != enable ] || exit 1')
  await checkReports(deployment, { 'enable-units:n1': 'failed' })

  wrapProgram(deployment, 'systemctl', '')
  await checkReports(deployment, { 'enable-units:n1': 'done', 'held-back-units:all hosts': 'nothing-to-do' })
})

test('a task and the end of an interrupted installation are reported', async ({ bench }) => {
  const marker = '"$QUORATE_ROOT/var/cache/tasks/warm"'
  const run = ['sh', '-c', `mkdir -p ${marker}`]
  const task = { title: 'warming the cache', status: ['sh', '-c', `test -e ${marker}`], run, retry: run, help: '-' }
  const lab = render('one')
  const n1 = { ...lab.hosts['n1']!, parts: lab.hosts['n1']!.parts.map((part) => ({ ...part, task })) }

  write(bench, 'run/sim/archive/tool', 'path /usr/bin/tool\n')
  write(bench, 'run/sim/dpkg/tool', 'iF\n')
  write(bench, 'var/lib/quorate/packages/begun', 'begun\n')
  await checkReports(onBench(bench, { ...lab, hosts: { n1 } }), {
    'resume-packages:n1': 'done',
    'tasks:services': 'done',
    'record-state:all hosts': 'done',
  })
})

test('the cleanup after a killed run, and a unit that is enabled after the steps, are reported', async ({ bench }) => {
  await new Promise<void>((resolve) => {
    let isKilled = false
    const connect = interceptMessages(bench.connect, ({ verb }, send) => {
      isKilled ||= verb === 'arm'
      if (!isKilled) return send()
      resolve()
      return neverSettles
    })
    void bench.deployOnce(render('two'), { connect, leaseSeconds: 30 })
  })
  await waitForLeasesAndTimers(bench.lab, ['n1'])

  const report = (event: DeployEvent) => {
    if (event.kind === 'phase' && event.phase === 'confirmed') disableWeb(bench)
  }
  await checkReports(onBench(bench, render('two'), { report }), {
    'resume-run:n1': 'done',
    'enable-deployed-units:all hosts': 'done',
  })
})

test.run()
