/** The pages of the manual, their YAML examples, and which test runs their commands. */
import { readdirSync, readFileSync, existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join, dirname } from 'node:path'
import * as assert from 'uvu/assert'
import { parse, stringify } from 'yaml'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { applyMergePatch, type LabValues } from '../settings/lab-files.ts'

export const readPage = (path: string) => readFileSync(join(repositoryRoot, path), 'utf8')

export const documents = [
  'README.md',
  'SUPPORT.md',
  'SECURITY.md',
  'CONTRIBUTING.md',
  'CHANGELOG.md',
  ...readdirSync(join(repositoryRoot, 'docs')).map((name) => `docs/${name}`),
].filter((path) => path.endsWith('.md'))

/** commands.test.ts runs these in order. Each page continues with the lab that the previous one left. */
export const typedPages = [
  'getting-started',
  'import',
  'guests',
  'publish',
  'networks',
  'high-availability',
  'pull-requests',
  'updates',
  'secrets',
  'troubleshooting',
  'nodes',
].map((page) => `docs/${page}.md`)

/** Sections that only the tests of first-day.ts run, because the later pages do not build on them. */
export const firstDayTasks = { container: 'Start a container', growth: 'Grow from one node to three' }

/** Commands that other tests cover, because they install packages, need root or Proxmox VE, or are slow. */
export const testedElsewhere: Readonly<Record<string, string>> = {
  'npm ci': 'test/package/package.test.ts',
  'npm install': 'test/package/package.test.ts',
  'npm ci && npm run demo': 'test/demo/demo.test.ts',
  'npm test': 'test/runner/run-suite.test.ts',
  'npx --no-install quorate rehearse': 'test/twin',
  'npx --no-install quorate demo --lab lab': 'test/demo/own-lab.test.ts',
  'npx --no-install quorate restore wiki': 'test/deployment/recovery/restore.test.ts',
  'npx --no-install quorate restore wiki --apply': 'test/proxmox/guest-changes.test.ts',
  'ssh -L 9090:10.1.0.4:9090 root@192.0.2.13': 'test/docs/examples.test.ts',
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
