/** Reads the YAML examples of a page, and applies them to the lab in the current folder. */
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import * as assert from 'uvu/assert'
import { parse, stringify } from 'yaml'
import { applyMergePatch, type LabValues } from '../settings/lab-files.ts'
import { readPage } from './manual.ts'

export const listYamlBlocks = (page: string) =>
  [...readPage(page).matchAll(/^( *)```yaml\n([\s\S]*?)^\1```$/gm)].map(([, indent = '', block = '']) =>
    block.replaceAll(new RegExp(`^${indent}`, 'gm'), ''),
  )

/**
 * Merges an example into the files that its "# lab/…" comments name. The rest of such a comment may say "the whole file", to replace the file,
 * or "likewise for each node", to merge it into pve1 to pve3, with the last digit of the address raised.
 */
export function applyExample(block: string): void {
  for (const text of block.trimStart().split(/^(?=# lab\/)/m)) {
    const [, path, remark = ''] = /^# (lab\/[^\s,]+\.yaml)(.*)/.exec(text) ?? []
    assert.ok(path, `an example does not name its file:\n${text}`)
    if (remark.includes('the whole file')) rmSync(path, { force: true })
    if (!remark.includes('likewise for each node')) mergeInto(path, text)
    else for (const id of [1, 2, 3]) mergeInto(`lab/nodes/pve${id}.yaml`, text.replace(/(\.1?)1 }/, `$1${id} }`))
  }
}

function mergeInto(path: string, text: string): void {
  const old = existsSync(path) ? ({ [path]: parse(readFileSync(path, 'utf8')) as unknown } as LabValues) : {}
  const patch = { [path]: (parse(text) as unknown) ?? {} } as LabValues
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, stringify(applyMergePatch(old, patch)[path]))
}
