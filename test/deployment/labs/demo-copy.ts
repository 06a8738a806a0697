/** A copy of the demo lab that a test edits as a user would. It is removed when the process exits. */
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { renderLabOrThrow } from '../../../scripts/lib/bundle/load-lab.ts'
import { quoratePackageRoot } from '../../../scripts/lib/roots.ts'
import { createTempFolder } from '../../tools/folders.ts'

export type DemoLabCopy = ReturnType<typeof copyDemoLab>

/** Parts of the lab that only slow down tests of the nodes and their VPNs. */
export const unneededForNodeTests = [
  'files',
  'guests',
  ...['custom', 'dnsmasq', 'keepalived'].map((s) => `services/${s}.yaml`),
]

/** The same, for tests that need only corosync's VPN. */
export const unneededForClusterTests = [...unneededForNodeTests, 'VPN services']

/**
 * `without` lists the files, folders and VPNs (as "VPN cluster") to leave out. That saves time, because each is probed
 * at every step.
 */
export function copyDemoLab(...without: readonly string[]) {
  const folder = createTempFolder()
  const lab = join(folder, 'lab')
  cpSync(join(quoratePackageRoot, 'docs/examples/demo'), lab, { recursive: true })
  const read = (path: string) => readFileSync(join(lab, path), 'utf8')
  const write = (path: string, text: string) => writeFileSync(join(lab, path), text)
  const remove = (...paths: readonly string[]) => {
    for (const path of paths) rmSync(join(lab, path), { recursive: true })
  }
  /** Replaces text in a file, and fails if the text is not there. */
  const edit = (path: string, from: string | RegExp, to: string) => {
    assert.ok(typeof from === 'string' ? read(path).includes(from) : from.test(read(path)), `${path} has no ${from}`)
    write(path, read(path).replace(from, to))
  }
  const removeVpn = (name: string) => {
    for (const node of readdirSync(join(lab, 'nodes'))) edit(`nodes/${node}`, new RegExp(` {2}${name}: .*\n`), '')
    edit('services/tinc.yaml', new RegExp(` {2}${name}:\n {4}port: [0-9]+\n`), '')
    edit('networks.yaml', new RegExp(`^${name}:\n(?: {2}.*\n)+`, 'm'), '')
  }
  for (const item of without) {
    if (item.startsWith('VPN ')) removeVpn(item.slice('VPN '.length))
    else remove(item)
  }
  return {
    read,
    write,
    remove,
    edit,
    addFourthNode() {
      const third = read('nodes/pve3.yaml')
      write('nodes/pve4.yaml', third.replaceAll('.13', '.14').replaceAll('::13', '::14').replace('id: 3', 'id: 4'))
    },
    rendered: () => renderLabOrThrow(lab, folder, renderers, { note: () => {}, colour: false, warnings: false }),
  }
}
