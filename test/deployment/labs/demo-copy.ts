/** A copy of the demo's lab that a test edits as a person would. It is gone when the process ends. */
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { requireRendering } from '../../../scripts/lib/bundle/lab-rendering.ts'
import { packageRoot } from '../../../scripts/lib/roots.ts'

export type DemoCopy = ReturnType<typeof demoCopy>

/** What only takes time where nodes and their VPNs are tested. */
export const besideNodes = ['files', 'guests', ...['custom', 'dnsmasq', 'keepalived'].map((s) => `services/${s}.yaml`)]

/** The same where one VPN is enough, that of corosync. */
export const besideCluster = [...besideNodes, 'VPN services']

const folders: string[] = []
process.once('exit', () => {
  for (const folder of folders) rmSync(folder, { recursive: true, force: true })
})

/** `without`: files and folders that it does not have, and VPNs, as "VPN cluster": each is asked after at every step. */
export function demoCopy(...without: readonly string[]) {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-edited-'))
  folders.push(folder)
  const lab = join(folder, 'lab')
  cpSync(join(packageRoot, 'scripts/demo/lab'), lab, { recursive: true })
  const read = (path: string) => readFileSync(join(lab, path), 'utf8')
  const write = (path: string, text: string) => writeFileSync(join(lab, path), text)
  const remove = (...paths: readonly string[]) => {
    for (const path of paths) rmSync(join(lab, path), { recursive: true })
  }
  /** Puts one text in the place of another. */
  const edit = (path: string, from: string | RegExp, to: string) => {
    assert.ok(typeof from === 'string' ? read(path).includes(from) : from.test(read(path)), `${path} has no ${from}`)
    write(path, read(path).replace(from, to))
  }
  const removeVpn = (name: string) => {
    for (const node of readdirSync(join(lab, 'nodes'))) edit(`nodes/${node}`, new RegExp(` {2}${name}: .*\n`), '')
    edit('services/tinc.yaml', new RegExp(` {2}${name}:\n {4}port: [0-9]+\n`), '')
    edit('networks.yaml', new RegExp(`^${name}:\n(?: {2}.*\n)+`, 'm'), '')
  }
  for (const each of without) {
    if (each.startsWith('VPN ')) removeVpn(each.slice('VPN '.length))
    else remove(each)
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
    rendered: () => requireRendering(lab, folder, renderers, { note: () => {}, colour: false, warnings: false }),
  }
}
