/**
 * Deploys sequences of edits to guests/ to simulated hosts. The Proxmox VE tools there can remove a guest and its
 * disks, but quorate must never make them do so. Every disk contains a random word that must survive all edits.
 *
 * QUORATE_SEED=7 npm run -s test:unit -- guest-edits
 */
import { spawnSync } from 'node:child_process'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { seededDice } from '../../rollout/simulator/dice.ts'
import { startTestBench, type TestBench } from '../../deployment/bench.ts'
import { renderGuestLab } from '../../deployment/labs/guest-lab.ts'
import { isExhaustiveRun } from '../../tools/cases.ts'
import { useAndClose } from '../../tools/closing.ts'

const seed = Number(process.env['QUORATE_SEED'] ?? 1)
/** Each round makes every kind of edit once, in a random order. */
const rounds = isExhaustiveRun ? 2 : 1
const nodes = ['pve1', 'pve2']

/** The word on each disk, keyed by node and volume. */
function disksOn({ lab }: TestBench): ReadonlyMap<string, string> {
  const all = nodes.flatMap((node) => {
    const folder = join(lab.folder(node), 'run/volumes')
    const names = existsSync(folder) ? readdirSync(folder) : []
    return names.map((name) => [`${node} ${name}`, readFileSync(join(folder, name), 'utf8')] as const)
  })
  return new Map(all)
}

const lost = (before: ReadonlyMap<string, string>, after: ReadonlyMap<string, string>) =>
  [...before].flatMap(([name, word]) => (after.get(name) === word ? [] : [name]))

type Says = Readonly<Record<string, string>>

test('no sequence of edits to a guest recreates, replaces or removes an existing disk', async () => {
  const dice = seededDice(seed)
  await useAndClose(
    startTestBench(renderGuestLab(), 40, renderers, { proxmox: 'clustered', uncreatedGuests: ['wiki'] }),
    async (bench) => {
      const own: Says = { type: 'lxc', vmid: '110', node: 'pve1', work: 'wiki', addresses: '{ public: 192.0.2.110 }' }
      let says = own
      let create: Says | null = {}
      let isThere = true
      const did: string[] = []
      const turn = (words: Says, key: string, values: readonly (string | null)[]): Says => {
        const { [key]: _, ...others } = words
        const value = dice.pick(values.filter((each) => each !== (words[key] ?? null)))
        return value === null ? others : { ...others, [key]: value }
      }
      const kinds: readonly (() => void)[] = [
        () => void (says = turn(says, 'vmid', ['110', '120'])),
        () => void (says = turn(says, 'node', nodes)),
        () => void (says = turn(says, 'memory', [null, '1GiB', '2GiB'])),
        () => void (says = turn(says, 'tags', [null, '[web]', '[docs, web]'])),
        () => void (create = turn(create ?? {}, 'disk', [null, '9GiB', '12GiB'])),
        () => void (create = turn(create ?? {}, 'cores', [null, '1', '2'])),
        () => void (create = turn(create ?? {}, 'storage', [null, 'fast'])),
        () => void (create = turn(create ?? {}, 'features', [null, '[]', '[keyctl, nesting]'])),
        () => void (create = turn(create ?? {}, 'mounts', [null, '{ /a: { disk: 1GiB } }', '{ /b: { disk: 2GiB } }'])),
        () => void (create = create === null ? {} : null),
        () => void (isThere = false),
      ]
      let former = renderGuestLab()
      let disks = disksOn(bench)
      const deployAndCheckDisks = async (): Promise<number> => {
        const written = (words: Says) => Object.entries(words).map(([key, value]) => `${key}: ${value}`)
        const file = [...written(says), ...(create === null ? [] : [`create: { ${written(create).join(', ')} }`])].join(
          '\n',
        )
        did.push(isThere ? file.replaceAll('\n', '; ') : 'no guest')
        const target = renderGuestLab({ 'guests/wiki.yaml': isThere ? `${file}\n` : null })
        const previousRoutes = Object.fromEntries(Object.values(former.hosts).map(({ host, way }) => [host, way]))
        const { exit } = await bench.deploy(target, { previousRoutes })
        const now = disksOn(bench)
        assert.equal(lost(disks, now), [], did.join('\n'))
        disks = now
        if (exit === 0) former = target
        return exit
      }
      assert.is(await deployAndCheckDisks(), 0)
      assert.ok(disks.size > 0, 'the guest was created')
      const exits: number[] = []
      for (let round = 0; round < rounds; round += 1) {
        const left = [...kinds]
        while (left.length > 0) {
          const before: readonly [Says, Says | null] = [says, create]
          left.splice(dice.below(left.length), 1)[0]?.()
          exits.push(await deployAndCheckDisks())
          // A refused edit is undone, and a removed guest is added again, because later edits would have no effect.
          if (exits.at(-1) !== 0) [says, create] = before
          if (isThere) continue
          isThere = true
          await deployAndCheckDisks()
        }
      }
      assert.ok(exits.filter((exit) => exit === 0).length >= 5, `few edits were applied: ${did.join('\n')}`)
      assert.ok(
        exits.some((exit) => exit !== 0),
        `no edit was refused: ${did.join('\n')}`,
      )
      const [first] = disks.keys()
      const [node = '', volume = ''] = (first ?? '').split(' ')
      const vmid = /vm-(\d+)-/.exec(volume)?.[1] ?? ''
      const env = { ...process.env, QUORATE_ROOT: bench.lab.folder(node) }
      const shim = join(bench.lab.folder(node), '../.lab/bin/pct')
      for (const verb of ['stop', 'destroy']) spawnSync('/bin/sh', [shim, verb, vmid], { env })
      assert.ok(lost(disks, disksOn(bench)).includes(first ?? ''), 'a removed disk would be detected')
    },
  )
})

test.run()
