/** A service on both nodes, of which one must be up. Its restart notes if it has interrupted the only healthy member. */
import { existsSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { SimulatedLab } from '../../../scripts/lib/simulator/lab.ts'

/** A step that rolls itself back has interrupted its member already. */
const restart = [
  'cd "$QUORATE_ROOT"',
  'set -- ../pve?/var/pool-up',
  'if [ -e var/pool-up ] && [ $# = 1 ] && ! ls var/lib/quorate/generations/*/reverting; then : >../pve1/var/pool-outage; fi',
  'if [ -e etc/pool.conf ]; then : >var/pool-up; else rm -f var/pool-up; fi',
].join('; ')

export const poolItem = {
  title: 'A pool',
  hosts: ['nodes'],
  layer: 'names',
  soak: 0,
  files: ['/etc/pool.conf'],
  onChange: [{ run: ['sh', '-c', restart] }],
  onRemove: [{ run: ['sh', '-c', 'rm -f "$QUORATE_ROOT/var/pool-up"'] }],
  probe: [{ title: 'it is up', run: ['sh', '-c', 'test -e "$QUORATE_ROOT/var/pool-up"'], withinSeconds: 0 }],
}

export function setMemberState(hosts: SimulatedLab, node: string, state: 'up' | 'down'): void {
  const path = join(hosts.folder(node), 'var/pool-up')
  if (state === 'up') writeFileSync(path, '')
  else rmSync(path, { force: true })
}

export function isMemberUp(hosts: SimulatedLab, node: string): boolean {
  return existsSync(join(hosts.folder(node), 'var/pool-up'))
}

export function findPoolOutages(hosts: SimulatedLab): readonly string[] {
  const hasHappened = existsSync(join(hosts.folder('pve1'), 'var/pool-outage'))
  return hasHappened ? ['a step took the healthy members of custom.pool below its minimum'] : []
}
