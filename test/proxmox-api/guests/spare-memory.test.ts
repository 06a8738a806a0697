/** The memory that a node can give to a guest. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { PveQueryRunner } from '../../../scripts/lib/proxmox/pvesh.ts'
import {
  parseReclaimableArcBytes,
  querySpareMemoryBytes,
  rankNodesBySpareMemory,
} from '../../../scripts/lib/proxmox/spare-memory.ts'
import { createClusterDouble } from '../../procedures/maintenance/cluster-double.ts'

const GiB = 2 ** 30

function formatArcStats(sizeGiB: number): string {
  const figures = { c: 9 * GiB, c_min: GiB, c_max: 16 * GiB, size: sizeGiB * GiB, data_size: 5, l2_size: 99 * GiB }
  const lines = Object.entries(figures).map(([name, value]) => `${name.padEnd(31)} 4    ${value}\n`)
  return `9 1 0x01 147 39984 1920163911 654183491814\nname                            type data\n${lines.join('')}`
}

/** Each node has 32 GiB. One that `usedGiB` lacks reports no memory. */
function createNodes(usedGiB: Readonly<Record<string, number>>, arc = { exit: 1, stdout: '' }): PveQueryRunner {
  return {
    query(node, [program]) {
      const status = node in usedGiB ? { memory: { total: 32 * GiB, used: usedGiB[node]! * GiB } } : {}
      return Promise.resolve({ ...(program === 'sh' ? arc : { exit: 0, stdout: JSON.stringify(status) }), stderr: '' })
    },
  }
}

const arrive = (to: string, gibibytes: number, isRunning = true) => ({
  guest: { isRunning, memoryBytes: gibibytes * GiB },
  to,
})

test("ZFS's cache above its minimum is free, unless its figures are missing or ambiguous", () => {
  const good = formatArcStats(9)
  assert.is(parseReclaimableArcBytes(good), 8 * GiB)
  for (const text of [
    '',
    formatArcStats(0.5),
    good.replace(/^c_min.*\n/m, ''),
    good.replace(/^size.*\n/m, ''),
    good.replace(String(GiB), '-1'),
    good.replace(/^(size.*)/m, '$1K'),
    good + good,
  ])
    assert.is(parseReclaimableArcBytes(text), 0, text)
})

test('a node keeps 1 GiB, and gains nothing from a cache that is unreadable or larger than its used memory', async () => {
  const query = async (exit: number, sizeGiB: number) =>
    (await querySpareMemoryBytes(createNodes({ a: 28 }, { exit, stdout: formatArcStats(sizeGiB) }), 'a')) / GiB
  assert.equal([await query(0, 9), await query(1, 9), await query(0, 30)], [11, 3, 3])
})

test('nodes are ranked by what planned migrations leave, and a node that reports no memory comes last', async () => {
  const nodes = createNodes({ a: 10, b: 14 })
  const stopped = arrive('b', 16, false)
  assert.equal(await rankNodesBySpareMemory(nodes, ['silent', 'b', 'a'], [stopped]), ['a', 'b', 'silent'])
  assert.equal(await rankNodesBySpareMemory(nodes, ['a', 'silent', 'b'], [arrive('a', 6)]), ['b', 'a', 'silent'])
})

test("upkeep migrates guests to a node whose only room is ZFS's cache", async () => {
  const countMigrated = async (arcGiB: number) => {
    const { setup, request, update, changes } = createClusterDouble()
    setup.replicated = ['cache', 'dns1']
    const node = createNodes({ pve2: 31, pve3: 31 }, { exit: 0, stdout: formatArcStats(arcGiB) })
    const query: PveQueryRunner['query'] = (host, args) =>
      (/\/nodes\/\w+\/status |arcstats/.test(args.join(' ')) ? node : request.commands).query(host, args)
    assert.is((await update({ commands: { ...request.commands, query } })).failure, null)
    return changes.filter((change) => / migrate \d+ pve2/.test(change)).length
  }
  assert.equal([await countMigrated(1), await countMigrated(2)], [0, 2])
})

test.run()
