/** The pages of the manual, their YAML examples, and which test runs their commands. */
import { readFileSync, existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join, dirname } from 'node:path'
import * as assert from 'uvu/assert'
import { parse, stringify } from 'yaml'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { applyMergePatch, type LabValues } from '../settings/lab-files.ts'

export const readPage = (path: string) => readFileSync(join(repositoryRoot, path), 'utf8')

export const firstLabPage = 'docs/start/first-lab.md'
export const pullRequestPage = 'docs/start/first-pull-request.md'
export const workflowsPage = 'docs/operate/workflows.md'
export const importPage = 'docs/start/existing-cluster.md'
export const repairPage = 'docs/repair/failed-deployment.md'
/** The only page whose examples are not for the LAN lab. */
export const rentedPage = 'docs/start/rented-servers.md'
/** Leads through lab/. */
export const rentedLabPage = 'docs/examples/rented-lab.md'

/** The headings of sections that tests select. */
export const firstDayTasks = {
  init: 'Create the repository',
  deploy: 'Deploy from your workstation',
  container: 'Open a pull request',
  merge: 'Merge it',
  growth: 'Grow from one node to three',
}

/** How the manual defines the command `quorate`. */
export const aliasLine = 'alias quorate=node_modules/.bin/quorate'

/** Commands that other tests cover, because they install packages, need root or Proxmox VE, or are slow. */
export const testedElsewhere: Readonly<Record<string, string>> = {
  'npm ci': 'test/package/package.test.ts',
  'npm install': 'test/package/package.test.ts',
  'npm ci && npm run demo': 'test/demo/demo.test.ts',
  'npm test': 'test/runner/run-suite.test.ts',
  [aliasLine]: 'test/package/package.test.ts',
  'quorate demo --lab lab': 'test/demo/own-lab.test.ts',
  'quorate restore wiki': 'test/procedures/restore/restore.test.ts',
  'quorate restore wiki --apply': 'test/proxmox/guest-changes.test.ts',
  'ssh -N -L 8006:localhost:8006 -L 3128:localhost:3128 root@198.51.100.11': 'test/proxmox/first-day-rented.test.ts',
  'ssh -L 9090:192.168.1.13:9090 root@192.168.1.13': 'test/docs/examples.test.ts',
}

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
