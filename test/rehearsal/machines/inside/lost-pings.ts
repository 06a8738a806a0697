/**
 * A program for `runTwinProgram`. Runs corosync over tinc on lossy links, before and after pingInterval is deployed.
 * Prints corosync's log.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import * as assert from 'uvu/assert'
import { startOperatedTwin } from './operator.ts'

const seconds = 60
const lossPercent = 5

const { sh, deploy, nodes, pass } = await startOperatedTwin()
const onAll = (script: string) => Promise.all(nodes.map((node) => sh(node, script)))
const interval = () => onAll('corosync-cmapctl -g runtime.config.totem.interface.0.knet_ping_interval | cut -d= -f2')

/** Counts how often a node marked its link to another node as down. */
async function countLinkDrops(): Promise<number> {
  await onAll(
    `nft 'table inet lossy { chain in { type filter hook input priority -9; udp dport 655 numgen random mod 100 < ${lossPercent} drop; }; }'`,
  )
  const since = Math.ceil(Date.now() / 1000)
  await sleep(seconds * 1000)
  const logs = await onAll(`journalctl -u corosync --since @${since} -o short-unix | grep -E 'KNET|TOTEM' || true`)
  await onAll('nft delete table inet lossy')
  process.stderr.write(`${logs.join('\n--\n')}\n`)
  return logs.join('\n').split('link: 0 is down').length - 1
}

// Up to corosync 3.1.9, a reload computes the ping intervals from the previous token, which here is the one from pvecm
// create.
await sh('pve1', 'corosync-cfgtool -R; sleep 2')
assert.equal(await interval(), ['2162', '2162', '2162'])
assert.ok((await countLinkDrops()) > 0)
await sleep(10_000)
await deploy([['services/corosync.yaml', 'links:', 'pingInterval: 200\nlinks:']])
assert.equal(await interval(), ['200', '200', '200'])
assert.is(await countLinkDrops(), 0)
await pass()
