/** A guest is created while the steps that it does not need run, on simulated hosts. */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { FailureError } from '../../../scripts/lib/failure.ts'
import { startTestBench, type TestBench } from '../../deployment/bench.ts'
import { interceptMessages, type MessageInterceptor } from '../../deployment/intercept-messages.ts'
import { renderGuestLab } from '../../deployment/labs/guest-lab.ts'
import { assertFailure } from '../../tools/assert-refused.ts'
import { useAndClose } from '../../tools/closing.ts'
import { expectSuccess } from '../../tools/succeeded.ts'

/** Only the nodes have files, and they get the guest's name. */
const onNodes = { 'services/hosts.yaml': 'network: public\nhosts: [nodes]\n' }
const lab = renderGuestLab(onNodes)
const withoutGuest = renderGuestLab(onNodes, { 'guests/wiki.yaml': null })

const readOnNode = (bench: TestBench, path: string) => readFileSync(join(bench.lab.folder('pve1'), path), 'utf8')
const readGuestRecord = (bench: TestBench) => readOnNode(bench, 'etc/pve/quorate/guests/110')

function withDeployedNodes(use: (bench: TestBench) => Promise<void>): Promise<void> {
  const options = { proxmox: 'clustered', uncreatedGuests: ['wiki'] } as const
  return useAndClose(startTestBench(lab, 20, renderers, options), async (bench) => {
    await expectSuccess(bench.deploy(withoutGuest))
    await use(bench)
  })
}

/** Lets a creation and a step each go on only once the other has begun, so neither can follow the other. */
function requireOverlap(): MessageInterceptor {
  const [creating, activating] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  const giveUp = async () => {
    await setTimeout(60_000, undefined, { ref: false })
    throw new Error('the creation and the steps did not overlap')
  }
  return async ({ verb }, send) => {
    if (verb === 'make') creating.resolve()
    if (verb === 'made') await Promise.race([activating.promise, giveUp()])
    if (verb === 'put') await Promise.race([creating.promise, giveUp()])
    if (verb === 'put') activating.resolve()
    return await send()
  }
}

test('the creation and the steps overlap, and the next run has nothing to do', () =>
  withDeployedNodes(async (bench) => {
    await expectSuccess(bench.deploy(lab, { connect: interceptMessages(bench.connect, requireOverlap()) }))
    assert.is(readGuestRecord(bench), 'made wiki\n')
    assert.match(readOnNode(bench, 'etc/hosts'), 'wiki')
  }))

test('if a step fails meanwhile, the run waits for the guest and stops it, and the next run starts it', () =>
  withDeployedNodes(async (bench) => {
    const overlap = requireOverlap()
    const failUpload: MessageInterceptor = (message, send, remote) => {
      const failure = { code: 'command-failed', what: 'no space', where: 'pve2', now: '', next: '' } as const
      const fail = () => Promise.reject(new FailureError(failure, 4))
      return overlap(message, message.verb === 'put' && message.host === 'pve2' ? fail : send, remote)
    }
    const outcome = await bench.deploy(lab, { connect: interceptMessages(bench.connect, failUpload) })
    assert.is(outcome.exit, 4)
    assert.match(outcome.failure?.now ?? '', 'created on pve1 (wiki)')
    assert.is(readGuestRecord(bench), 'stopped wiki\n')
    assert.not.match(readOnNode(bench, 'etc/hosts'), 'wiki')

    await expectSuccess(bench.deploy(lab))
    assert.is(readGuestRecord(bench), 'made wiki\n')
  }))

test('a creation that fails meanwhile fails the run, and the next run creates the guest', () =>
  withDeployedNodes(async (bench) => {
    const folder = join(bench.lab.folder('pve1'), 'run/sim')
    mkdirSync(folder, { recursive: true })
    writeFileSync(join(folder, 'fails-to-create'), 'not enough space')
    const outcome = await bench.deploy(lab, { connect: interceptMessages(bench.connect, requireOverlap()) })
    assertFailure(outcome.failure, 'guest-create-failed', ['pve1', 'wiki', 'not enough space'])
    assert.is(outcome.failure?.now.match(/nothing was deployed to wiki/g)?.length, 1)

    rmSync(join(folder, 'fails-to-create'))
    await expectSuccess(bench.deploy(lab))
    assert.is(readGuestRecord(bench), 'made wiki\n')
  }))

test.run()
