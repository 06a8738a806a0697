/**
 * Stops and starts dependants on real nodes. The nodes have no NFS server, so db is declared the server of local-zfs,
 * and the functions that `deploy` uses are called directly.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import * as assert from 'uvu/assert'
import type { HostCommandRunner } from '../../../scripts/lib/hosts/command-runner.ts'
import {
  listRunningDependants,
  startDependants,
  stopDependants,
} from '../../../scripts/lib/proxmox/guests/dependants.ts'
import { wallClock } from '../../../scripts/lib/clock.ts'
import type { ProxmoxNodes } from '../harness/nodes.ts'
import { printProgress } from '../harness/sequential-suite.ts'
import type { LabUser } from '../harness/user.ts'

export async function restartDependency({ nodes, user }: { readonly nodes: ProxmoxNodes; readonly user: LabUser }) {
  const run: HostCommandRunner['query'] = async (node, argv) => {
    const { exit, stdout, stderr } = await nodes.run(node, argv.map((word) => `'${word}'`).join(' '))
    return { exit: exit ?? 1, stdout, stderr }
  }
  const tools = {
    commands: { query: run, run },
    clock: wallClock,
    reportProgress: (host: string, detail: string) => printProgress(`${host}: ${detail}`),
  }
  const onDb = { tool: 'pct', addresses: [], uses: { 'local-zfs': 'db' } } as const
  const guestOrder = [
    { ...onDb, name: 'app', vmid: 130, node: 'pve3' },
    { ...onDb, name: 'wiki', vmid: 110, node: 'pve1' },
  ]
  const readStatus = async () => [await nodes.sh('pve3', 'pct status 130'), await nodes.sh('pve1', 'pct status 110')]

  const dependants = await listRunningDependants(tools, 'pve2', { guestOrder }, ['db'])
  assert.equal(
    dependants.map(({ name, isHa }) => `${name} ${isHa}`),
    ['app false', 'wiki true'],
  )
  await stopDependants(tools, 'pve2', dependants)
  // HA would restart wiki within two of its ten-second rounds.
  await sleep(22_000)
  assert.equal(await readStatus(), ['status: stopped', 'status: stopped'])
  await startDependants(tools, 'pve2', dependants)
  assert.equal(await readStatus(), ['status: running', 'status: running'])
  await nodes.until('pve2', "ha-manager status | grep -F 'ct:110 (pve1, started)'", 60)
  assert.match((await user.quorate('deploy --apply')).output, 'nothing to do, so nothing was written')
}
