/** Paths with spaces, punctuation and other spellings, through the host script on a simulated node. */
import { execFileSync } from 'node:child_process'
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { hostFilePath, startTestBench, type TestBench } from '../../deployment/bench.ts'
import { newGuestConfigPaths, renderNewGuestsLab } from '../../deployment/labs/guest-lab.ts'

const test = suite('paths of guests')
let bench: TestBench

const odd = String.raw`/a:b|c %20 Tom & Jerry's "$HOME*" \n`
const onNode = (path: string) => hostFilePath(bench, 'pve1', path)
const config = () => readFileSync(onNode(newGuestConfigPaths.wiki), 'utf8')
const editConfig = (edit: (text: string) => string) => writeFileSync(onNode(newGuestConfigPaths.wiki), edit(config()))
const listMounts = () => config().match(/^mp.*/gm) ?? []
const readStartId = () => readFileSync(onNode('run/guests/110'), 'utf8')

const render = (create: object) => renderNewGuestsLab({ wiki: { create } })
const bindMounts = { [`/bound${odd}/`]: { source: `/tank/${odd}/` } }
const mounts = { [`${odd}/`]: { disk: '1GiB' } }

async function deploy(create: object, expected = 0) {
  const { exit, failure } = await bench.deploy(render(create))
  assert.is(exit, expected, JSON.stringify(failure))
  return failure
}

test.after(() => bench.close())

test('a new container gets its paths as text, in their normal spelling', async () => {
  bench = await startTestBench(render({ mounts, bindMounts }), 20, renderers, {
    proxmox: 'clustered',
    uncreatedGuests: ['wiki'],
  })
  mkdirSync(onNode(`tank${odd}`), { recursive: true })
  await deploy({ mounts, bindMounts })
  assert.equal(listMounts(), [
    `mp0: local-lvm:vm-110-disk-1,mp=${odd},backup=1,size=1G`,
    `mp1: /tank${odd},mp=/bound${odd}`,
  ])
})

const grown = {
  [odd]: { disk: '2GiB' },
  '/data': { disk: '3GiB', backup: false },
  '/both': { disk: '2GiB', backup: false },
  '/new disk': { disk: '1GiB' },
}

test('a spelling by hand is not drift, and its disk grows instead of getting a second volume', async () => {
  editConfig(
    (text) =>
      `${text.replaceAll(odd, () => `/${odd}/`)}mp2: local-lvm:vm-110-disk-7,mp=/data/,size=2G\n` +
      // An earlier release created a disk at /both beside the hand-made one.
      'mp3: local-lvm:vm-110-disk-8,mp=/both,size=1G\nmp4: local-lvm:vm-110-disk-9,mp=/both/,size=9G\n',
  )
  const [[, bindMount, , , hidden], start] = [listMounts(), readStartId()]
  await deploy({ mounts: grown, bindMounts })
  assert.equal(listMounts(), [
    `mp0: local-lvm:vm-110-disk-1,mp=/${odd}/,backup=1,size=2G`,
    bindMount,
    'mp2: local-lvm:vm-110-disk-7,mp=/data/,size=3G',
    'mp3: local-lvm:vm-110-disk-8,mp=/both,size=2G',
    hidden,
    'mp5: local-lvm:vm-110-disk-2,mp=/new disk,backup=1,size=1G',
  ])
  assert.is(readStartId(), start)
})

test('a rollback restores a bind mount as it was spelled', async () => {
  const before = listMounts()
  writeFileSync(onNode('run/sim/fails-to-start'), 'ro=1')
  await deploy({ mounts: grown, bindMounts: { [`/bound${odd}`]: { source: `/tank${odd}`, readOnly: true } } }, 3)
  rmSync(onNode('run/sim/fails-to-start'))
  assert.equal(listMounts(), before)
})

test('a shell passes the path in advice on as one argument', async () => {
  editConfig((text) => text.replace(/^mp0: ([^,]*).*/m, 'unused0: $1\nprotection: 1'))
  const failure = await deploy({ mounts: grown, bindMounts, cores: 3 }, 4)
  const [, words] = /pct set 110 (--mp0 .*?); pct/.exec(failure?.next ?? '') ?? []
  assert.is(
    execFileSync('sh', ['-c', `printf '%s\\n' ${words}`], { encoding: 'utf8' }),
    `--mp0\nlocal-lvm:vm-110-disk-1,mp=${odd},backup=1\n`,
    JSON.stringify(failure),
  )
})

test.run()
