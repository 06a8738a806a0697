/** Mounts inside other mounts, on a simulated node. test/proxmox/next-boot.test.ts has a real container. */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { hostFilePath, startTestBench, type TestBench } from '../../deployment/bench.ts'
import { newGuestConfigPaths, renderNewGuestsLab } from '../../deployment/labs/guest-lab.ts'
import { runShellAsRoot } from '../../deployment/run-shell-as-root.ts'

const test = suite('nested mounts')
let bench: TestBench

const onNode = (path: string) => hostFilePath(bench, 'pve1', path)
const readConfig = () => readFileSync(onNode(newGuestConfigPaths.wiki), 'utf8')
const readStartId = () => readFileSync(onNode('run/guests/110'), 'utf8')

/** The mount points that the container has now, by number. */
function readMounts(): Readonly<Record<number, string>> {
  const lines = readConfig()
    .split(/^\[/m)[0]!
    .matchAll(/^mp(\d+): .*\bmp=([^,\n]*)/gm)
  return Object.fromEntries(lines.map(([, number, folder]) => [number, folder]))
}

function render(disks: readonly string[], folders: readonly string[], more: object = {}) {
  const mounts = Object.fromEntries(disks.map((path) => [path, { disk: '1GiB' }]))
  const bindMounts = Object.fromEntries(folders.map((path) => [path, { source: '/tank' }]))
  const create = { ...(disks.length > 0 && { mounts }), ...(folders.length > 0 && { bindMounts }), ...more }
  return renderNewGuestsLab({ wiki: { create } })
}

async function deploy(disks: readonly string[], folders: readonly string[], exit = 0, more: object = {}) {
  const outcome = await bench.deploy(render(disks, folders, more))
  assert.is(outcome.exit, exit, JSON.stringify(outcome.failure))
  return outcome
}

const runOnNode = (line: string) => runShellAsRoot(bench, 'pve1', line, render([], []).hosts['pve1']!.way)

async function followAdvice(advice: string): Promise<void> {
  const command = /while wiki is shut down, run on pve1: (.*)$/.exec(advice)?.[1]
  assert.ok(command, advice)
  await runOnNode(`pct shutdown 110 && ${command} && pct start 110`)
}

test.before.each(async () => {
  bench = await startTestBench(render([], []), 20, renderers, { proxmox: 'clustered', uncreatedGuests: ['wiki'] })
  mkdirSync(onNode('tank'))
})
test.after.each(() => bench.close())

test('a new container gets each mount after those that contain it', async () => {
  await deploy(['/a/b', '/a/b/c/d', '/a-z'], ['/0', '/a/b/c/d/e', '/a/b/c', '/a'])
  assert.equal(Object.values(readMounts()), ['/a', '/a-z', '/a/b', '/a/b/c', '/a/b/c/d', '/0', '/a/b/c/d/e'])
})

test('a later mount skips the free numbers before its outer mount, and needs no restart', async () => {
  await deploy([], ['/old', '/photos'])
  await deploy([], ['/photos'])
  const start = readStartId()
  await deploy(['/photos/cache', '/var/x/y'], ['/photos', '/var/x'])
  assert.equal(readMounts(), { 0: '/var/x', 1: '/photos', 2: '/photos/cache', 3: '/var/x/y' })
  assert.is(readStartId(), start)
})

test('of two new mounts, the outer one is also the first in the alphabetical order in which they are hotplugged', async () => {
  const nine = Array.from({ length: 9 }, (_, index) => `/d${index}`)
  await deploy([], nine)
  await deploy([], [...nine, '/x/y', '/x'])
  const slots = Object.entries(readMounts()).slice(9)
  assert.equal(
    slots.map(([, folder]) => folder),
    ['/x', '/x/y'],
  )
  assert.ok(slots[0]![0] < slots[1]![0], slots.join())
})

test('the removal of an outer mount can be rolled back and reverted', async () => {
  await deploy(['/media/index'], ['/media'])
  const mounts = readMounts()
  writeFileSync(onNode('run/sim/fails-to-start'), 'cores: 7')
  await deploy(['/media/index'], [], 3, { cores: 7 })
  rmSync(onNode('run/sim/fails-to-start'))
  assert.equal(readMounts(), mounts)

  await deploy(['/media/index'], [])
  const start = readStartId()
  await deploy(['/media/index'], ['/extra', '/media'])
  assert.equal(readMounts(), { ...mounts, 2: '/extra' })
  assert.is.not(readStartId(), start)
})

test('a container that may not restart keeps its inner mount visible until it does', async () => {
  await deploy([], ['/free', '/media/music'])
  await deploy([], ['/media/music'])
  await bench.deployOnce(render(['/media'], ['/media/music'], { restart: false }), {})
  assert.not.ok(Object.values(readMounts()).includes('/media'))
  await runOnNode('pct reboot 110')
  assert.equal(readMounts(), { 0: '/media', 1: '/media/music' })
})

test('an outer mount without a free lower number is refused, and deploys after the advice, with the same volumes', async () => {
  const disks = ['/srv/my db', '/srv/my db/log']
  await deploy(disks, [])
  const config = readConfig()
  const { failure } = await deploy(disks, ['/srv'], 4)
  assert.is(failure?.code, 'hardware-conflict')
  assert.is(readConfig(), config)

  await followAdvice(failure?.next ?? '')
  await deploy(disks, ['/srv'])
  assert.equal(Object.values(readMounts()), ['/srv', ...disks])
  for (const [, value] of config.matchAll(/^mp\d+: (.*)/gm)) assert.match(readConfig(), value!)
})

test('a mount that already hides another one is reported until the advice is followed', async () => {
  await deploy(['/srv/db'], ['/srv'])
  writeFileSync(onNode(newGuestConfigPaths.wiki), readConfig().replace(/^mp0:/m, 'mp2:'))
  const findWarning = async () => (await deploy(['/srv/db'], ['/srv'])).warnings?.find((each) => each.includes('hides'))
  const warning = (await findWarning()) ?? ''
  assert.match(warning, 'mp2 (/srv) hides mp1 (/srv/db)')

  await followAdvice(warning)
  assert.equal(Object.values(readMounts()), ['/srv', '/srv/db'])
  assert.is(await findWarning(), undefined)
})

test.run()
