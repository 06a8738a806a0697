/** The backed-up lab of the restore tests, with data and references that no earlier backup has. */
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import type { DeployCommandOptions } from '../../../scripts/cli/deploy-lab.ts'
import type { DestructionRecord } from '../../../scripts/lib/hosts/client/destructions.ts'
import {
  proxmoxFile,
  shopFile,
  wikiFile,
  withBackedUpLab,
  type RecoveryBench,
} from '../../procedures/restore/recovery-bench.ts'

export const withWiki = (keys: object = {}) => ({
  'guests/wiki.yaml': wikiFile(keys),
  'guests/shop.yaml': shopFile(),
  'services/hosts.yaml': 'network: public\nhosts: [app]\n',
  'services/proxmox.yaml': proxmoxFile(),
})

/** Also removes what refers to wiki, or to its tag. */
export const destroyWiki = (keys: object = {}) => ({
  'guests/wiki.yaml': wikiFile({ destroy: 'wiki', ...keys }),
  'guests/shop.yaml': shopFile({ after: [] }),
  'services/hosts.yaml': null,
  'services/proxmox.yaml': proxmoxFile({ pools: { apps: {} } }),
})

export type DestructionBench = ReturnType<typeof extend>

export function withUsedGuests(use: (bench: DestructionBench) => Promise<void>): Promise<void> {
  return withBackedUpLab((bench) => {
    for (const node of ['pve1', 'pve2'])
      bench.sh(node, 'for volume in run/volumes/*; do printf written-later >>"$volume"; done')
    bench.sh('pve1', "printf 'user:anna@pve:1:0::::::\\nacl:1:/vms/110:anna@pve:PVEVMUser:\\n' >>etc/pve/user.cfg")
    return use(extend(bench))
  })
}

function extend(bench: RecoveryBench) {
  const lines = (path: string, pattern: RegExp) => bench.read('pve1', path).match(pattern) ?? []
  return {
    ...bench,
    lab: join(bench.folders.repository, 'lab'),
    head: () => execFileSync('git', ['rev-parse', 'HEAD'], { cwd: bench.folders.repository, encoding: 'utf8' }).trim(),
    isRunning: (vmid = 110, node = 'pve1') => bench.list(node, 'run/guests').includes(String(vmid)),
    listProtected: (node = 'pve1') => bench.list(node, 'run/protected'),
    readRecord: (vmid = 110) =>
      JSON.parse(bench.read('pve1', `etc/pve/quorate/destroyed/${vmid}`) || 'null') as DestructionRecord | null,

    /** What a revert must bring back. */
    describeWiki: () => ({
      data: bench.readVolumes(),
      macs: lines('etc/pve/nodes/pve1/lxc/110.conf', /hwaddr=[\w:]+/g),
      access: lines('etc/pve/user.cfg', /^(?:pool|acl):.*\b110\b.*/gm).toSorted(),
      jobs: lines('etc/pve/jobs.cfg', /^\svmid .*\b110\b/gm).length,
    }),

    async assertDeployed(flags: Partial<DeployCommandOptions> = {}) {
      const outcome = await bench.deploy(flags)
      assert.is(outcome.exit, 0, outcome.printed + JSON.stringify(outcome.refusals ?? outcome.failure))
      return outcome
    },
  }
}
