import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { findImportCycles } from './import-cycles.ts'
import { importProblems } from './import-rules.ts'
import { readSourceTree } from './source-tree.ts'

const code = /\.(ts|js)$/
const sources = [...readSourceTree('scripts', code), ...readSourceTree('renderers', code)]

test('imports point from commands to lib to renderers, and each library is imported only where it is allowed', () => {
  assert.equal(importProblems(sources), [])
})

const planted: readonly (readonly [path: string, text: string])[] = [
  ['scripts/lib/definition/x.ts', `import { plan } from '../rollout/plan.ts'`],
  ['scripts/lib/bundle/x.ts', `import type { Outcome } from '../deployment/outcome.ts'`],
  ['scripts/lib/deployment/x.ts', `export { text } from '../review/text.ts'`],
  ['scripts/lib/deployment/x.ts', `import { aftermaths } from '../analysis/aftermath.ts'`],
  ['scripts/lib/review/x.ts', `import { html } from '../site/markup.ts'`],
  ['scripts/lib/analysis/x.ts', `import { deploy } from '../deployment/deploy.ts'`],
  ['scripts/lib/rollout/x.ts', `import { renderers } from '../../../renderers/index.ts'`],
  ['scripts/lib/rollout/x.ts', `const { renderers } = await import('../../../renderers/index.ts')`],
  ['scripts/lib/rollout/x.ts', `import corosync from '../../../renderers/corosync/index.ts'`],
  ['scripts/lib/bundle/x.ts', `import type { Terminal } from '../../terminal.ts'`],
  ['scripts/lib/failure.ts', `import { define } from './definition/definition.ts'`],
  ['scripts/lib/bundle/render.ts', `import { parse } from 'yaml'`],
  ['scripts/lib/deployment/step/step.ts', `import { Client } from 'ssh2'`],
  ['scripts/lib/deployment/state/x.ts', `import { carryOut } from '../step/step.ts'`],
  ['scripts/lib/deployment/step/x.ts', `import { call } from '../host/protocol/call.ts'`],
  ['scripts/deploy.ts', `import SftpClient from 'ssh2-sftp-client'`],
  ['scripts/drift.ts', `import type { Options } from './status.ts'`],
  ['scripts/site.ts', `const { query } = await import('./status.ts')`],
  ['scripts/cli/x.ts', `import { runDeployCommand } from '../deploy.ts'`],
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
    { path: 'scripts/lib/review/text.ts', text: `import type { Outcome } from '../deployment/outcome.ts'` },
    { path: 'scripts/lib/analysis/x.ts', text: `import { groupsOf } from '../rollout/groups.ts'` },
    { path: 'scripts/lib/review/text.ts', text: `import type { Aftermath } from '../analysis/aftermath.ts'` },
    { path: 'scripts/lib/site/x.ts', text: `import { mustsText } from '../review/requirements-text.ts'` },
    { path: 'scripts/cli/commands/hosts.ts', text: `const { runDeployCommand } = await import('../../deploy.ts')` },
    { path: 'scripts/plan.ts', text: `import { plan } from './lib/rollout/plan.ts'` },
    {
      path: 'renderers/tinc/index.ts',
      text: `import { template } from '../renderer.ts'\nimport { name } from './name.ts'`,
    },
    { path: 'renderers/index.ts', text: `import { tinc } from './tinc/index.ts'` },
  ]
  assert.equal(importProblems(files), [])
})

test('there are no import cycles, not even through types', () => {
  assert.equal(
    findImportCycles(sources),
    [],
    'move what the files share to the one that it describes, or to its own file',
  )
})

test('a cycle through a value, a re-export and a type is found, but not one through a dynamic import', () => {
  const files = (lastImport: string) => [
    { path: 'scripts/a.ts', text: `import { c } from './lib/b.ts'\nimport type { C } from './lib/c.ts'` },
    { path: 'scripts/lib/b.ts', text: `export * from './c.ts'` },
    { path: 'scripts/lib/c.ts', text: lastImport },
  ]
  assert.equal(findImportCycles(files(`import type {\n  A,\n} from '../a.ts'`)), [
    'scripts/a.ts → scripts/lib/b.ts → scripts/lib/c.ts → scripts/a.ts',
  ])
  assert.equal(findImportCycles(files(`const { a } = await import('../a.ts')`)), [])
})

test.run()
