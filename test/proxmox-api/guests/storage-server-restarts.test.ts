/** A deployment that restarts a storage server, on simulated hosts. dependants.test.ts covers HA and chains. */
import { appendFileSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import type { DeployEvent } from '../../../scripts/lib/hosts/event.ts'
import type { DeployOutcome } from '../../../scripts/lib/engine/outcome.ts'
import { formatPlannedOperations } from '../../../scripts/lib/review/text/outcome-text.ts'
import { assertContract } from '../../contracts/contract.ts'
import { useAndClose } from '../../tools/closing.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { startTestBench, type TestBench } from '../../deployment/bench.ts'
import { interceptMessages } from '../../deployment/intercept-messages.ts'
import { deployWithDisturbance } from '../../deployment/faults/disturbance.ts'
import {
  formatContainer,
  renderNewGuestsLab,
  renderGuestLab,
  storageLabFiles,
} from '../../deployment/labs/guest-lab.ts'

const render = (nas: string, more: Readonly<Record<string, string | null>> = {}) =>
  renderGuestLab(storageLabFiles, {
    'guests/nas.yaml': nas,
    'guests/app.yaml': null,
    'guests/blog.yaml': null,
    'services/hosts.yaml': null,
    ...more,
  })
const withFeature = formatContainer(100, 'pve1', 'storage: local-zfs, features: [keyctl, nesting]')
const [old, next] = [render(formatContainer(100, 'pve1')), render(withFeature)]

const pathOn = ({ lab }: TestBench, node: string, path: string) => join(lab.folder(node), path)
const isWikiRunning = (bench: TestBench) => existsSync(pathOn(bench, 'pve2', 'run/guests/110'))
const hasRecord = (bench: TestBench) => existsSync(pathOn(bench, 'pve1', 'var/lib/quorate/stopped-guests'))
const describe = ({ failure }: DeployOutcome) => JSON.stringify(failure)

/** Takes the events so far, and keeps the stops, starts, activations and rollbacks. */
const takeStory = ({ events }: TestBench) =>
  events.splice(0).flatMap((event) => {
    if (event.kind === 'guest') return [`${event.host} ${event.detail.split(' ')[0]}`]
    if (event.kind === 'phase') return event.phase === 'activated' ? ['step'] : []
    return event.kind === 'reverted' && event.host === 'pve1' ? ['rollback'] : []
  })

function withServer(does: (bench: TestBench) => Promise<void>, first: LabRendering = old) {
  const options = { proxmox: 'clustered', uncreatedGuests: ['nas', 'wiki', 'files'] } as const
  return useAndClose(startTestBench(first, 20, renderers, options), async (bench) => {
    await expectSuccess(bench.deploy(first))
    takeStory(bench)
    await does(bench)
  })
}

test('the dry run lists the operations, and the run stops the running dependants around the restart, and starts them even if interrupted', () =>
  withServer(async (bench) => {
    const dry = await bench.deploy(next, { apply: false })
    assert.is(
      formatPlannedOperations(dry),
      `
operations:
  before step 1  nas: shut down the running guests that need its storage: wiki, files
  after step 1   nas: start those guests again, once their storage is active: files, wiki
`,
    )
    assertContract('outcome', dry)
    const fromWiki = interceptMessages(bench.connect, async ({ verb }, send) => {
      const reply = await send()
      if (verb !== 'sockets') return reply
      return JSON.parse(
        JSON.stringify(reply).replace('client\\t-', 'client\\t192.0.2.110 40000 192.0.2.11 22'),
      ) as typeof reply
    })
    const refusal = describe(await bench.deploy(next, { connect: fromWiki }))
    assert.match(refusal, 'quorate connects from wiki', refusal)
    takeStory(bench)
    const controller = new AbortController()
    const report = (event: DeployEvent) => {
      bench.events.push(event)
      if (event.kind === 'guest') controller.abort()
    }
    const interrupted = await bench.deploy(next, { report, interruption: controller.signal })
    assert.equal([interrupted.failure?.code, interrupted.hosts['wiki']?.rebooted], ['run-interrupted', true])
    assert.equal(takeStory(bench), ['wiki shutting', 'files shutting', 'files starting', 'wiki starting'])
    await expectSuccess(bench.deploy(next))
    assert.equal(takeStory(bench), ['wiki shutting', 'files shutting', 'step', 'files starting', 'wiki starting'])
    assert.equal([isWikiRunning(bench), hasRecord(bench)], [true, false])
  }))

test('the nodes say who the dependants are, and what they say does not void a review', () =>
  withServer(async (bench) => {
    const { rollout: reviewed } = await bench.deploy(next, { apply: false })
    const config = (vmid: number, node: string) => pathOn(bench, 'pve1', `etc/pve/nodes/${node}/lxc/${vmid}.conf`)
    // The disk of files is moved off the share, and a container is created on it by hand.
    const moved = readFileSync(config(120, 'pve1'), 'utf8').replace('rootfs: share:', 'rootfs: local-zfs:')
    writeFileSync(config(120, 'pve1'), `${moved}unused0: share:120/vm-120-disk-0.raw\n`)
    writeFileSync(config(900, 'pve1'), 'hostname: scratch\nrootfs: share:900/vm-900-disk-0.raw,size=1G\n')
    writeFileSync(pathOn(bench, 'pve1', 'run/guests/900'), 'first')
    assert.match(formatPlannedOperations(await bench.deploy(next, { apply: false })), 'its storage: 900, wiki\n')
    await expectSuccess(bench.deploy(next, { reviewed }))
    assert.equal(takeStory(bench), ['900 shutting', 'wiki shutting', 'step', 'wiki starting', '900 starting'])
  }))

test('a paused VM is resumed for its restart, and one with an I/O error fails its step and is left alone', () => {
  const withMemory = (memory: string) => renderNewGuestsLab({ shop: { os: 'other', memory } })
  const first = withMemory('1GiB')
  const options = { proxmox: 'clustered', uncreatedGuests: ['shop'] } as const
  return useAndClose(startTestBench(first, 20, renderers, options), async (bench) => {
    await expectSuccess(bench.deploy(first))
    const readStart = () => readFileSync(pathOn(bench, 'pve1', 'run/guests/120'), 'utf8')
    const [start, halted] = [readStart(), pathOn(bench, 'pve1', 'run/sim/halted-120')]
    writeFileSync(halted, 'io-error\n')
    const failed = await bench.deploy(withMemory('2GiB'))
    assert.equal([failed.exit, readStart()], [3, start], describe(failed))
    assert.match(describe(failed), 'QEMU has halted VM 120 (io-error)')
    writeFileSync(halted, 'paused\n')
    await expectSuccess(bench.deploy(withMemory('3GiB')))
    assert.is.not(readStart(), start)
  })
})

test('the dependants start again after the step is rolled back', () =>
  withServer(async (bench) => {
    writeFileSync(pathOn(bench, 'pve1', 'run/sim/fails-to-start'), 'keyctl\n')
    const failed = await bench.deploy(next)
    assert.is(failed.exit, 3, describe(failed))
    assert.equal(takeStory(bench), ['wiki shutting', 'files shutting', 'rollback', 'files starting', 'wiki starting'])
  }))

test('if the storage stays offline, the restart is rolled back, and a later run starts the dependants', () =>
  withServer(async (bench) => {
    const offline = pathOn(bench, 'pve2', 'run/sim/offline-share')
    writeFileSync(offline, '')
    const failed = await bench.deploy(next)
    assert.equal([failed.exit, failed.failure?.code], [4, 'dependant-not-started'], describe(failed))
    assert.match(failed.failure?.now ?? '', 'wiki may still be shut down')
    const restartWithFiles = ['files shutting', 'step', 'files starting']
    assert.equal(takeStory(bench), ['wiki shutting', ...restartWithFiles, ...restartWithFiles])
    rmSync(offline)
    await expectSuccess(bench.deploy(old))
    assert.equal([isWikiRunning(bench), hasRecord(bench)], [true, false])
  }))

test('after a killed run, the next one starts the dependants, unless the record is damaged', () => {
  // With files to manage, a run needs to log in to the stopped guests.
  const hosts = { 'services/hosts.yaml': 'network: public\n' }
  const [first, second] = [render(formatContainer(100, 'pve1'), hosts), render(withFeature, hosts)]
  return withServer(async (bench) => {
    const held = { bench, clock: bench.lab.clock, note: () => {} }
    const at = { host: 'pve1', verb: 'activate', nth: 1 } as const
    await deployWithDisturbance(held, { kind: 'fault', fault: 'killed', when: 'after', at }, second)
    await bench.lab.clock.sleep(300_000)
    assert.equal([isWikiRunning(bench), hasRecord(bench)], [false, true])
    assert.match(describe(await bench.deploy(first, { apply: false })), 'an earlier run has shut down files, wiki')
    await expectSuccess(bench.deploy(first))
    assert.equal([isWikiRunning(bench), hasRecord(bench)], [true, false])
    writeFileSync(pathOn(bench, 'pve1', 'var/lib/quorate/stopped-guests'), '[{"vmid')
    assert.match(describe(await bench.deploy(first)), 'stopped-guests is damaged')
  }, first)
})

test('a group with a dependant must be healthy before the dependant stops', () => {
  const web = {
    'guests/wiki.yaml': formatContainer(110, 'pve2', 'storage: share', 'work: web\n'),
    'guests/files.yaml': formatContainer(120, 'pve1', 'storage: local-zfs', 'work: web\n'),
    'services/groups.yaml': 'web: { minimum: 1, probe: { port: 80 } }\n',
  }
  return withServer(
    async (bench) => {
      await expectSuccess(bench.deploy(render(withFeature, web)))
      assert.equal(takeStory(bench), ['wiki shutting', 'step', 'wiki starting'])
      // With a lock, it does not count as stopped on purpose, so only the probe shows that it is down.
      rmSync(pathOn(bench, 'pve1', 'run/guests/120'))
      appendFileSync(pathOn(bench, 'pve1', 'etc/pve/nodes/pve1/lxc/120.conf'), 'lock: backup\n')
      const refused = await bench.deploy(
        render(formatContainer(100, 'pve1', 'storage: local-zfs, features: [fuse]'), web),
      )
      assert.match(describe(refused), 'it is not safe to shut down the guests that need nas', describe(refused))
      assert.equal(takeStory(bench), [])
    },
    render(formatContainer(100, 'pve1'), web),
  )
})

test('the dependants are down while a container that serves storage migrates', () =>
  withServer(async (bench) => {
    const move = () => bench.deploy(render(formatContainer(100, 'pve2')), { relocatesGuests: true })
    writeFileSync(pathOn(bench, 'pve2', 'run/sim/bridges'), 'vmbr0\n')
    const faults = [pathOn(bench, 'pve1', 'run/sim/fails-to-migrate'), pathOn(bench, 'pve2', 'run/sim/fails-to-boot')]
    for (const fault of faults) writeFileSync(fault, 'no space left\n')
    const failure = describe(await move())
    assert.match(failure, /no space left.*wiki was not started again/, failure)
    for (const fault of faults) rmSync(fault)
    takeStory(bench)
    await expectSuccess(move())
    const story = takeStory(bench).filter((line) => line !== 'step')
    assert.equal(story, [
      'wiki starting',
      'nas migrates',
      'wiki shutting',
      'files shutting',
      'files starting',
      'wiki starting',
    ])
  }))

test.run()
