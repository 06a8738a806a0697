/** Runs the guide's workflow that merges Dependabot's updates, with real review comments and a test double of gh. */
import { spawnSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parse } from 'yaml'
import { buildWorkingTreeReview } from '../../scripts/cli/working-tree-review.ts'
import { reviewCommentBody } from '../../scripts/lib/review/markdown/review-comment.ts'
import { createTemporaryRepository } from '../bundle/temporary-repository.ts'
import { createTempFolder } from '../tools/folders.ts'
import { recordingTerminal } from '../tools/recording-terminal.ts'
import { workflowProblems } from '../workflows/workflow-rules.ts'
import { listYamlBlocks } from './manual.ts'

const [workflow = ''] = listYamlBlocks('docs/guides/update-bots.md')
const composePath = 'lab/apps/wiki/compose.yaml'
const head = 'c0ffee1'.padEnd(40, '2')

test('the workflow follows the rules of the generated ones', () => {
  assert.equal(workflowProblems({ path: 'merge-updates.yml', text: workflow }), [])
})

async function reviewUpdates(from: string, ...tags: readonly string[]): Promise<readonly string[]> {
  const compose = (tag: string) => ({
    [composePath]: `services:\n  web: { image: 'example.org/wiki:${tag}', restart: always }\n`,
  })
  const repository = await createTemporaryRepository()
  const base = await repository.commit({
    'lab/lab.yaml': 'name: home\nplatform: debian\ndebian: 13\nmanagement: { network: lan }\n',
    'lab/networks.yaml': 'lan: { carrier: physical, subnets: [192.0.2.0/24] }\n',
    'lab/nodes/a.yaml': 'id: 1\naddresses: { lan: { port: eno1, address: 192.0.2.7/24, gateway: 192.0.2.1 } }\n',
    'lab/services/apps.yaml': 'wiki: { hosts: [a] }\n',
    ...compose(from),
  })
  repository.git('update-ref', 'refs/quorate/deployed', base)
  const bodies: string[] = []
  for (const tag of tags) {
    await repository.write(compose(tag))
    const review = await buildWorkingTreeReview(join(repository.folder, 'lab'), 'HEAD', recordingTerminal().terminal)
    bodies.push(reviewCommentBody({ ...review, head, artifact: null }, null))
  }
  await repository.remove()
  return bodies
}

/** Refuses to merge number 1. */
const ghDouble = `#!/bin/bash
if [ "$2" = list ]; then exec jq -r "\${!#}" pulls.json; fi
echo "$*" >>calls
[ "$3" != 1 ]
`

/** Returns the calls of gh that change something. */
function runWorkflow(pulls: readonly object[]): readonly string[] {
  const { jobs } = parse(workflow) as { jobs: { merge: { steps: readonly [{ run: string }] } } }
  const cwd = createTempFolder()
  writeFileSync(join(cwd, 'gh'), ghDouble, { mode: 0o755 })
  writeFileSync(join(cwd, 'pulls.json'), JSON.stringify(pulls))
  writeFileSync(join(cwd, 'calls'), '')
  const env = { PATH: `${cwd}:${process.env['PATH']}` }
  const { status, stderr } = spawnSync('bash', ['-e', '-c', jobs.merge.steps[0].run], { cwd, env, encoding: 'utf8' })
  assert.is(status, 0, stderr)
  return readFileSync(join(cwd, 'calls'), 'utf8').split('\n').slice(0, -1)
}

const title = 'only a reviewed minor update is merged, and a merge starts the deployment'
async function mergeUpdates(): Promise<void> {
  const [minor, major, downgrade] = await reviewUpdates('3.4', '3.5', '4.0', '3.3')
  const pull = (number: number, body = minor, login = 'github-actions') => ({
    number,
    headRefOid: head,
    files: [{ path: composePath }],
    comments: [{ author: { login }, body }],
  })
  const others = [
    pull(3, major),
    pull(4, downgrade),
    pull(5, minor, 'visitor'),
    { ...pull(6), headRefOid: 'f'.repeat(40) },
    { ...pull(7), files: [{ path: composePath }, { path: 'package-lock.json' }] },
    { ...pull(8), comments: [] },
  ]
  const merge = (number: number) => `pr merge ${number} --squash --match-head-commit ${head}`
  assert.equal(runWorkflow([pull(1), pull(2), ...others]), [merge(1), merge(2), 'workflow run deploy.yml --ref main'])
  assert.equal(runWorkflow([pull(1), ...others]), [merge(1)])
}
if (spawnSync('jq', ['--version']).status === 0) test(title, mergeUpdates)
else test.skip(`${title} (skipped: jq not installed)`, mergeUpdates)

test.run()
