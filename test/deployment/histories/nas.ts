/** An NFS server with one export. A lab that has it writes its backups there. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { SimulatedLab } from '../../../scripts/lib/simulator/lab.ts'

export const nasExport = '/volume1/backups'
export const mistypedNasExport = '/volume/backups'

/** On a simulated node, the storage is online only if storage.cfg has the text of this file. */
const offerPath = (hosts: SimulatedLab, node: string) => join(hosts.folder(node), 'run/sim/offline-nas')

export function describeNasStorage(path: string): object {
  return { nfs: { server: '192.0.2.9', export: path }, content: ['backup'] }
}

export function setNasState(hosts: SimulatedLab, state: 'up' | 'down'): void {
  for (const node of ['pve1', 'pve2']) writeFileSync(offerPath(hosts, node), state === 'up' ? nasExport : 'no export')
}

export function readNasStorage(hosts: SimulatedLab): 'absent' | 'online' | 'offline' {
  const config = readFileSync(join(hosts.folder('pve1'), 'etc/pve/storage.cfg'), 'utf8')
  const path = /^nfs: nas\n(?:\t.*\n)*?\texport (.*)/m.exec(config)?.[1]
  if (path === undefined) return 'absent'
  return path === readFileSync(offerPath(hosts, 'pve1'), 'utf8') ? 'online' : 'offline'
}
