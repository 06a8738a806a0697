/** One simulated node with a backup storage, for reverts that need few deployments. */
import * as assert from 'uvu/assert'
import type { DeployCommandOptions } from '../../../scripts/cli/deploy-lab.ts'
import { guestLabFiles } from '../../deployment/labs/guest-lab.ts'
import { startBenchForLab } from '../../procedures/restore/recovery-bench.ts'

/** `backups` is the ID of the backup storage. The others are for disks. */
export function storagesFile(backups: string, ...disks: readonly string[]): string {
  const storage = {
    [backups]: { dir: '/mnt/safe', shared: true, mountpoint: true, content: ['backup'] },
    ...Object.fromEntries(disks.map((id) => [id, { dir: `/mnt/${id}`, content: ['images', 'rootdir'] }])),
  }
  return JSON.stringify({ version: 9, watch: false, storage, backups: { storage: backups } })
}

export type SmallBench = Awaited<ReturnType<typeof deploySmallLab>>

/** The guests have data that no backup has. */
export async function deploySmallLab(files: Readonly<Record<string, string>>) {
  const { 'lab.yaml': lab, 'networks.yaml': networks, 'nodes/pve1.yaml': node } = guestLabFiles
  const absent = Object.fromEntries(Object.keys(guestLabFiles).map((path) => [path, null]))
  const base = { ...absent, 'lab.yaml': lab, 'networks.yaml': networks, 'nodes/pve1.yaml': node }
  const bench = await startBenchForLab({ ...base, ...files })

  const deployChange = async (changed: Record<string, string | null>, flags: Partial<DeployCommandOptions> = {}) => {
    if (Object.keys(changed).length > 0) await bench.commit(changed)
    const outcome = await bench.deploy(flags)
    assert.is(outcome.exit, 0, outcome.printed + JSON.stringify(outcome.refusals ?? outcome.failure))
    return outcome
  }
  await deployChange({}, { adopt: true })
  bench.sh('pve1', 'for volume in run/volumes/*; do printf "data of %s" "${volume##*-}" >>"$volume"; done')

  return { ...bench, deployChange, isRunning: (vmid: number) => bench.list('pve1', 'run/guests').includes(`${vmid}`) }
}
