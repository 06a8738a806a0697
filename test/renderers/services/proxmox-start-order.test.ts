/** The lines that `check` prints for Proxmox VE's start order. */
import * as fc from 'fast-check'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { parseAndValidateLab } from '../../../scripts/lib/definition/definition.ts'
import { guestLabFiles } from '../../deployment/labs/guest-lab.ts'
import { labValuesToSources } from '../../settings/lab-files.ts'

interface Guest {
  order: number | undefined
  readonly node: string
  readonly after: readonly number[]
}

function listWarnings(guests: readonly Guest[]) {
  const files = guests.map(({ order, node, after }, index) => {
    const keys = { vmid: 200 - index, node, after: after.map((each) => `g${each}`), create: { order } }
    const text = JSON.stringify({ type: 'lxc', addresses: { public: `192.0.2.${50 + index}` }, ...keys })
    return { path: `guests/g${index}.yaml`, text }
  })
  const sources = [...labValuesToSources(guestLabFiles), ...files]
  const { lab, problems } = parseAndValidateLab(sources, 'lab', renderers)
  assert.ok(lab, JSON.stringify(problems))
  return problems.filter(({ rule }) => rule === 'start-order')
}

function isInOrder(guests: readonly Guest[]): boolean {
  const listNeeded = ({ after }: Guest): readonly Guest[] =>
    after.flatMap((index) => [guests[index]!, ...listNeeded(guests[index]!)])
  return guests.every((guest) =>
    listNeeded(guest).every(({ node, order = Infinity }) => node !== guest.node || order < (guest.order ?? Infinity)),
  )
}

test('check warns exactly if a guest may start before one that it needs, and its lines correct that', async () => {
  const seen = new Set<boolean>()
  const guest = fc.record({
    order: fc.option(fc.nat(3), { nil: undefined, freq: 2 }),
    node: fc.constantFrom('pve1', 'pve1', 'pve2'),
    after: fc.uniqueArray(fc.nat(3)),
  })
  const property = fc.property(fc.array(guest, { minLength: 2, maxLength: 5 }), (drawn) => {
    const guests = drawn.map((each, index) => ({ ...each, after: each.after.filter((other) => other < index) }))
    const warnings = listWarnings(guests)
    assert.is(warnings.length === 0, isInOrder(guests))
    seen.add(warnings.length === 0)
    for (const { help } of warnings) {
      const [, order, index] = /^write {2}order: (\d+) {2}under "create" in guests\/g(\d)\.yaml$/.exec(help) ?? []
      guests[Number(index)]!.order = Number(order)
    }
    assert.equal([isInOrder(guests), listWarnings(guests)], [true, []])
  })
  await fc.assert(property, { numRuns: 60, seed: 1 })
  assert.is(seen.size, 2)
})

test('a guest that only makes room for another is not said to start too late', () => {
  const guests = [2, 5, 3].map((order, index) => ({ order, node: 'pve1', after: index === 0 ? [] : [index - 1] }))
  assert.equal(
    listWarnings(guests).map(({ message }) => message.replace('when pve1 reboots, ', '')),
    [
      'g0 must still start before g1, g2 once the other guests are in order',
      "Proxmox VE's start order does not put g1 before the guests that need it: g2",
    ],
  )
})

test.run()
