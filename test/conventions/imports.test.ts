import { spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { withTempFolder } from '../tools/folders.ts'
import { importProblems } from './import-rules.ts'
import { findExportingFile, readSourceTree, repositoryRoot } from './source-tree.ts'

const code = /\.(ts|js)$/
const sources = [...readSourceTree('scripts', code), ...readSourceTree('renderers', code)]

test('imports point from commands to lib to renderers, and each library is imported only where it is allowed', () => {
  assert.equal(importProblems(sources), [])
})

const planted: readonly (readonly [path: string, text: string])[] = [
  ['scripts/lib/definition/x.ts', `import { plan } from '../rollout/plan.ts'`],
  ['scripts/lib/bundle/x.ts', `import type { Outcome } from '../engine/outcome.ts'`],
  ['scripts/lib/deploy/x.ts', `export { text } from '../review/text.ts'`],
  ['scripts/lib/deploy/x.ts', `import { aftermaths } from '../analysis/aftermath.ts'`],
  ['scripts/lib/hosts/x.ts', `import { listBackups } from '../proxmox/backups.ts'`],
  ['scripts/lib/engine/x.ts', `import { deploy } from '../deploy/deploy.ts'`],
  ['scripts/lib/review/x.ts', `import { html } from '../site/markup.ts'`],
  ['scripts/lib/analysis/x.ts', `import { deploy } from '../deploy/deploy.ts'`],
  ['scripts/lib/rollout/x.ts', `import { renderers } from '../../../renderers/index.ts'`],
  ['scripts/lib/rollout/x.ts', `const { renderers } = await import('../../../renderers/index.ts')`],
  ['scripts/lib/rollout/x.ts', `import { tinc } from '../../../renderers/tinc/index.ts'`],
  ['scripts/lib/rollout/x.ts', `import { backup } from '../../../renderers/proxmox-backup/index.ts'`],
  ['scripts/lib/bundle/x.ts', `import type { Terminal } from '../../terminal.ts'`],
  ['scripts/lib/failure.ts', `import { define } from './definition/definition.ts'`],
  ['scripts/lib/bundle/render.ts', `import { parse } from 'yaml'`],
  ['scripts/lib/engine/step/step.ts', `import { Client } from 'ssh2'`],
  ['scripts/lib/bundle/x.ts', `import { connect } from '../unlisted/connect.ts'`],
  ['scripts/lib/engine/step/x.ts', `import { call } from '../../hosts/protocol/call.ts'`],
  ['scripts/commands/deploy.ts', `import SftpClient from 'ssh2-sftp-client'`],
  ['scripts/commands/drift.ts', `import type { Options } from './status.ts'`],
  ['scripts/commands/site.ts', `const { query } = await import('./status.ts')`],
  ['scripts/cli/x.ts', `import { runDeployCommand } from '../commands/deploy.ts'`],
  ['renderers/tinc/index.ts', `import nunjucks from 'nunjucks'`],
  ['renderers/tinc/index.ts', `import { links } from '../corosync/settings.ts'`],
  ['renderers/tinc/index.ts', `import { compare } from '../../scripts/lib/bundle/compare.ts'`],
]

for (const [path, text] of planted) {
  test(`a forbidden import is reported: ${path}, ${text}`, () => {
    assert.is(importProblems([{ path, text }]).length, 1)
  })
}

test('allowed imports are not reported', () => {
  const files = [
    { path: 'scripts/lib/rollout/plan.ts', text: `import type { Rendering } from '../bundle/rendering.ts'` },
    { path: 'scripts/lib/rollout/plan.ts', text: `import type { Renderer } from '../../../renderers/renderer.ts'` },
    { path: 'scripts/lib/rollout/x.ts', text: `import { corosync } from '../../../renderers/corosync/index.ts'` },
    { path: 'scripts/lib/deploy/x.ts', text: `import { order } from '../../../renderers/proxmox/guests/order.ts'` },
    { path: 'scripts/lib/review/text.ts', text: `import type { Outcome } from '../engine/outcome.ts'` },
    { path: 'scripts/lib/analysis/x.ts', text: `import { groupsOf } from '../rollout/groups.ts'` },
    { path: 'scripts/lib/review/text.ts', text: `import type { Aftermath } from '../analysis/aftermath.ts'` },
    { path: 'scripts/lib/site/x.ts', text: `import { mustsText } from '../review/requirements-text.ts'` },
    {
      path: 'scripts/cli/commands/hosts.ts',
      text: `const { runDeployCommand } = await import('../../commands/deploy.ts')`,
    },
    { path: 'scripts/commands/plan.ts', text: `import { plan } from '../lib/rollout/plan.ts'` },
    {
      path: 'renderers/tinc/index.ts',
      text: `import { template } from '../renderer.ts'\nimport { name } from './name.ts'`,
    },
    { path: 'renderers/index.ts', text: `import { tinc } from './tinc/index.ts'` },
  ]
  assert.equal(importProblems(files), [])
})

test('the rules for commands and raw calls apply to the files where these are', () => {
  const path = findExportingFile('runDriftCommand')
  const problems = ['runStatusCommand', 'callVerb'].flatMap((name) =>
    importProblems([{ path, text: `import { ${name} } from './${relative(dirname(path), findExportingFile(name))}'` }]),
  )
  assert.match(problems.join('\n'), /no command imports another.*\n.*raw calls are private/)
})

test('the linter finds a cycle through a value, a re-export and a type, but not one through a dynamic import', () =>
  withTempFolder((folder) => {
    const lint = (lastImport: string) => {
      writeFileSync(join(folder, 'a.ts'), `import { c } from './b.ts'\nexport type A = typeof c\nexport const a = c\n`)
      writeFileSync(join(folder, 'b.ts'), `export * from './c.ts'\n`)
      writeFileSync(join(folder, 'c.ts'), lastImport)
      const oxlint = join(repositoryRoot, 'node_modules/oxlint/bin/oxlint')
      const args = [oxlint, '--config', join(repositoryRoot, '.oxlintrc.json')]
      return spawnSync(process.execPath, args, { cwd: folder, encoding: 'utf8' })
    }
    assert.match(lint(`import type { A } from './a.ts'\nexport const c: A[] = []\n`).stdout, 'no-cycle')
    const { status, stdout } = lint(`export const c = () => import('./a.ts')\n`)
    assert.is(status, 0, stdout)
  }))

test.run()
