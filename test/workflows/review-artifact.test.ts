/** What the review uploads. GitHub rejects an artifact in which a path has one of " : < > | * ? */
import { execFileSync } from 'node:child_process'
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parse } from 'yaml'
import { writeWithFolders } from '../../scripts/lib/simulator/host-folder.ts'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { createTempFolder } from '../tools/folders.ts'

interface Workflow {
  readonly jobs: { readonly review: { readonly steps: readonly { readonly name?: string; readonly run?: string }[] } }
}

test('the rendered files are uploaded whatever their names, and so are hidden ones', () => {
  const workflow = parse(readFileSync(join(repositoryRoot, '.github/workflows/pull-request.yml'), 'utf8')) as Workflow
  const script = workflow.jobs.review.steps.find(({ name }) => name === 'Render every host')?.run ?? 'false'
  const cwd = createTempFolder()
  const paths = ['n1/etc/udev/pci-0000:01:00.0', 'n1/root/.profile']
  for (const path of paths) writeWithFolders(join(cwd, 'rendered', path), path)
  mkdirSync(join(cwd, 'node_modules/.bin'), { recursive: true })
  writeFileSync(join(cwd, 'node_modules/.bin/quorate'), '#!/bin/sh\ncp -r rendered "$3"\n', { mode: 0o755 })
  mkdirSync(join(cwd, 'review'))

  execFileSync('bash', ['-ec', script], { cwd, stdio: 'ignore', env: { PATH: process.env['PATH'], RUNNER_TEMP: cwd } })

  assert.equal(readdirSync(join(cwd, 'review'), { recursive: true }), ['bundles.tar.gz'])
  const unpack = (path: string) => execFileSync('tar', ['-xzOf', 'review/bundles.tar.gz', `bundles/${path}`], { cwd })
  assert.equal(paths.map(unpack).map(String), paths)
})

test.run()
