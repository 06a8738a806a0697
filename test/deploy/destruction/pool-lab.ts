/** Two containers that run an item of which one member must stay up. */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { guestLabFiles } from '../../deployment/labs/guest-lab.ts'
import { proxmoxFile, startBenchForLab } from '../../procedures/restore/recovery-bench.ts'

export const vmids = { cache1: 121, cache2: 122, cache3: 123 }

export const memberFile = (name: keyof typeof vmids, keys: object = {}) => {
  const vmid = vmids[name]
  const guest = { type: 'lxc', vmid, node: 'pve1', addresses: { public: `192.0.2.${vmid}` }, create: {}, ...keys }
  return { [`guests/${name}.yaml`]: JSON.stringify(guest) }
}

/** A member is down while it has /broken, which a change of its file removes. */
export const itemFile = (hosts: readonly string[], content = 'one') => {
  const shell = (script: string) => ['sh', '-c', `cd $QUORATE_ROOT && ${script}`]
  const cache = {
    hosts,
    minimum: 1,
    soak: 0,
    files: ['/etc/cache.conf'],
    onChange: [{ run: shell('rm -f broken') }],
    probe: [{ title: 'it answers', withinSeconds: 0, run: shell('test ! -e broken') }],
  }
  return { 'services/custom.yaml': JSON.stringify({ cache }), 'files/all/etc/cache.conf': `${content}\n` }
}

export const destroyCache2 = { ...memberFile('cache2', { destroy: 'cache2' }), ...itemFile(['cache1']) }

export const poolLabFiles = {
  ...guestLabFiles,
  'guests/wiki.yaml': null,
  'services/hosts.yaml': null,
  'services/proxmox.yaml': proxmoxFile({ pools: undefined }),
  ...memberFile('cache1'),
  ...memberFile('cache2'),
  ...itemFile(['cache1', 'cache2']),
}

export async function startPoolLab(more: Readonly<Record<string, string | null>> = {}) {
  const bench = await startBenchForLab({ ...poolLabFiles, ...more })
  const { failure } = await bench.deploy()
  assert.is(failure, null)

  return {
    ...bench,
    lab: join(bench.folders.repository, 'lab'),
    breakMember: (name: string) => bench.write(name, 'broken', ''),
    repairMember: (name: string) => rmSync(join(bench.hosts.folder(name), 'broken')),
    isRunning: (name: keyof typeof vmids) => bench.list('pve1', 'run/guests').includes(String(vmids[name])),
  }
}

export type PoolBench = Awaited<ReturnType<typeof startPoolLab>>
