import { spawnSync } from 'node:child_process'
import { cp } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { Problem } from '../../scripts/lib/definition/problem.ts'
import { createTemporaryRepository } from '../bundle/temporary-repository.ts'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { buildGitHubAnnotations } from '../../scripts/lib/review/github/workflow-commands.ts'
import { nodeTypeScriptArgs } from '../tools/typescript.ts'

const problem: Problem = {
  severity: 'error',
  rule: 'address-outside-network',
  file: 'lab/nodes/pve2.yaml',
  line: 7,
  column: 14,
  length: 9,
  excerpt: '  cluster: 10.9.0.12',
  message: '10.9.0.12 is not in network "cluster"',
  help: 'take a free address',
}

test('a problem becomes an annotation on its line, with its help', () => {
  assert.equal(buildGitHubAnnotations([problem]), [
    {
      severity: 'error',
      title: 'address-outside-network',
      message: '10.9.0.12 is not in network "cluster"\nhelp: take a free address',
      file: 'lab/nodes/pve2.yaml',
      line: 7,
      column: 14,
      endColumn: 23,
    },
  ])
})

test("beyond GitHub's limit, the last annotation counts the rest, separately for errors and warnings", () => {
  const problems = Array.from({ length: 13 }, (_, index) => ({ ...problem, line: index + 1 }))
  const annotations = buildGitHubAnnotations([...problems, { ...problem, severity: 'warning' }])
  assert.is(annotations.length, 11)
  assert.match(annotations[9]?.message ?? '', '3 more (error)')
  assert.is(annotations[10]?.severity, 'warning')
  assert.not.match(annotations[10]?.message ?? '', /\d more \(/)
})

test('exactly ten problems are all shown', () => {
  const annotations = buildGitHubAnnotations(Array.from({ length: 10 }, () => problem))
  assert.is(annotations.length, 10)
  assert.not.match(annotations[9]?.message ?? '', /\d more \(/)
})

test('untrusted text cannot inject a workflow command', () => {
  const hostile = { ...problem, message: 'x\n::set-output name=a::b', file: 'lab/a,line=1::b.yaml', rule: 'a:b' }
  const [annotation] = buildGitHubAnnotations([hostile])
  const script = `import { createGitHubAnnotationPrinter } from './scripts/lib/review/github/workflow-commands.ts'\nconst annotate = await createGitHubAnnotationPrinter()\nannotate([${JSON.stringify(annotation)}])`
  const words = nodeTypeScriptArgs('--eval', script)
  const { stdout, stderr } = spawnSync(process.execPath, words, { cwd: repositoryRoot, encoding: 'utf8' })
  assert.is(stdout.split('\n').length, 2, stderr)
  assert.match(
    stdout,
    /^::error title=a%3Ab,file=lab\/a%2Cline=1%3A%3Ab\.yaml,line=7,col=14,endColumn=23::x%0A::set-output/,
  )
})

/** Returns a command's standard output in a workflow, for a lab in which two nodes have the same ID. */
async function printedInWorkflow(...words: readonly string[]): Promise<string> {
  const repository = await createTemporaryRepository()
  try {
    await cp(join(repositoryRoot, 'docs/examples/demo'), join(repository.folder, 'lab'), { recursive: true })
    await repository.commit({})
    const node = await repository.read('lab/nodes/pve1.yaml')
    await repository.write({ 'lab/nodes/pve1.yaml': node.replace('id: 1', 'id: 2') })
    const { status, stdout, stderr } = spawnSync(
      process.execPath,
      [join(repositoryRoot, 'scripts/launcher.js'), ...words],
      {
        cwd: repository.folder,
        env: { PATH: process.env['PATH'], HOME: repository.folder, GITHUB_ACTIONS: 'true' },
        encoding: 'utf8',
      },
    )
    assert.is(status, 1, stderr)
    return stdout
  } finally {
    await repository.remove()
  }
}

for (const words of [['check'], ['render', '--out', 'out'], ['diff', '--base', 'HEAD'], ['plan', '--base', 'HEAD']]) {
  const [verb = ''] = words
  test(`in a workflow, ${verb} annotates an error's line, and with --json prints one document or nothing`, async () => {
    assert.match(
      await printedInWorkflow(...words),
      /^::error title=id-taken,file=lab\/nodes\/pve\d\.yaml,line=\d+,col=\d+,endColumn=\d+::.*%0Ahelp: /m,
    )
    const document = await printedInWorkflow(...words, '--json')
    if (verb === 'check') assert.is((JSON.parse(document) as { format: number }).format, 1)
    else assert.is(document, '')
  })
}

test('each secret value is masked with its own add-mask command', () => {
  const script =
    "import { maskInWorkflowLog } from './scripts/lib/review/github/workflow-commands.ts'\nawait maskInWorkflowLog(['hunter2', '50%\\r::x'])"
  const words = nodeTypeScriptArgs('--eval', script)
  const { stdout, stderr } = spawnSync(process.execPath, words, { cwd: repositoryRoot, encoding: 'utf8' })
  assert.is(stdout, '::add-mask::hunter2\n::add-mask::50%25%0D::x\n', stderr)
})

test.run()
