/** A copy of the demo's lab that a test edits as a person would. It is gone when the process ends. */
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { requireRendering } from '../../../scripts/lib/bundle/lab-rendering.ts'
import { packageRoot } from '../../../scripts/lib/roots.ts'

export type DemoCopy = ReturnType<typeof demoCopy>

/** What only takes time where nodes and their VPNs are tested. */
export const besideNodes = ['files', 'guests', ...['custom', 'dnsmasq', 'keepalived'].map((s) => `services/${s}.yaml`)]

const folders: string[] = []
process.once('exit', () => {
  for (const folder of folders) rmSync(folder, { recursive: true, force: true })
})

/** `without`: files and folders that it does not have. */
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
  remove(...without)
  return {
    read,
    write,
    remove,
    /** Puts one text in the place of another. */
    edit(path: string, from: string | RegExp, to: string) {
      assert.ok(typeof from === 'string' ? read(path).includes(from) : from.test(read(path)), `${path} has no ${from}`)
      write(path, read(path).replace(from, to))
    },
    addFourthNode() {
      const third = read('nodes/pve3.yaml')
      write('nodes/pve4.yaml', third.replaceAll('.13', '.14').replaceAll('::13', '::14').replace('id: 3', 'id: 4'))
    },
    rendered: () => requireRendering(lab, folder, renderers, { note: () => {}, colour: false, warnings: false }),
  }
}
