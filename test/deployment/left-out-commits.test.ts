/** Commits of a repository with an update that fails: the refs, the reports and the commit to revert. */
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { runDeployCommand } from '../../scripts/commands/deploy.ts'
import { runDriftCommand } from '../../scripts/commands/drift.ts'
import { runStatusCommand } from '../../scripts/commands/status.ts'
import type { DeployOutcome } from '../../scripts/lib/engine/outcome.ts'
import { deploymentIssueTitle, deploymentSummaryMarkdown } from '../../scripts/lib/review/github/announce-deployment.ts'
import { doesRevertHelp } from '../../scripts/lib/review/github/next-steps.ts'
import { findJsonOutputSchemaViolation } from '../../scripts/lib/review/validate-document.ts'
import { useAndClose } from '../tools/closing.ts'
import { recordingTerminal } from '../tools/recording-terminal.ts'
import { buildGitLabFiles, plainDeployOptions, startGitLab, type GitLab } from './labs/git-lab.ts'
import { listRunning } from './labs/many-apps.ts'
import { listDockerEvents, setImageTraits } from './simulated-docker.ts'

const compose = (image: string) => `services:\n  main: { image: 'lab/${image}', restart: unless-stopped }\n`

function buildFiles(mail: string, wiki: string, entry = '') {
  const { 'services/custom.yaml': _, ...base } = buildGitLabFiles(['n1', 'n2'], '', {})
  return {
    ...base,
    'services/apps.yaml': `mail: { hosts: [n1, n2]${entry} }\nwiki: { hosts: [n2] }\n`,
    'apps/mail/compose.yaml': compose(`mail:${mail}`),
    'apps/wiki/compose.yaml': compose(`wiki:${wiki}`),
  }
}

async function deploy(lab: GitLab, options: Parameters<GitLab['deploy']>[0] = {}): Promise<DeployOutcome> {
  const outcome = JSON.parse((await lab.deploy({ json: true, ...options })).out) as DeployOutcome
  assert.is(findJsonOutputSchemaViolation('outcome', outcome), null)
  return outcome
}

const listReverts = ({ leftOut = [] }: DeployOutcome) =>
  leftOut.flatMap(({ revert = [] }) => revert.map((each) => each.commit))

test('the commit counts as deployed, and every report names the commit that has changed the application', () =>
  useAndClose(startGitLab(buildFiles('1', '1')), async (lab) => {
    const { git } = lab.repository
    const [n1 = '', n2 = ''] = ['n1', 'n2'].map((host) => lab.hosts.folder(host))
    await lab.commit(buildFiles('1', '1'))
    assert.is((await deploy(lab)).exit, 0)
    setImageTraits(n1, 'lab/mail:2', 'crashes')

    git('switch', '-qc', 'bot')
    const bad = await lab.commit(buildFiles('2', '1'))
    git('switch', '-q', '-')
    await lab.commit(buildFiles('1', '2'))
    git('merge', '-q', '--no-edit', 'bot')
    const head = git('rev-parse', 'HEAD').trim()

    const first = await deploy(lab)
    assert.equal([first.exit, listReverts(first), lab.deployed()], [4, [bad], head], JSON.stringify(first.failure))
    assert.is(git('for-each-ref', 'refs/quorate/unfinished'), '')
    assert.equal([listRunning(n1), listRunning(n2)], [['mail:1'], ['mail:1', 'wiki:2']])

    // The canary has failed, so no later run gives the update to the other host.
    const next = await lab.commit(buildFiles('2', '3'))
    const second = await deploy(lab)
    assert.equal([second.exit, listReverts(second), lab.deployed()], [4, [bad], next])
    assert.equal(listRunning(n2), ['mail:1', 'wiki:3'])

    const partial = await deploy(lab, { without: ['n1'] })
    assert.equal([partial.exit, listRunning(n2)], [4, ['mail:1', 'wiki:3']])
    assert.match(partial.failure!.what, 'has failed on n1 before')

    // Neither a restore nor the replacement of a node repeats the update, or stops at it.
    const earlier = listDockerEvents(n1)
    assert.is((await deploy(lab, { at: 'HEAD', outerCommand: 'restore' })).exit, 0)
    assert.equal(listDockerEvents(n1), earlier)

    const result = { outcome: second, commit: next, exit: null }
    const summary = deploymentSummaryMarkdown(result, { run: null, repository: null, revert: null })
    assert.match(summary, `- Revert: \`${bad.slice(0, 7)}\``)
    assert.match(deploymentIssueTitle(result), bad.slice(0, 7))
    assert.not.ok(doesRevertHelp(first))

    for (const command of [runStatusCommand, runDriftCommand]) {
      const { printed, terminal } = recordingTerminal({ columns: 400 })
      const exit = await command({ ...plainDeployOptions, lab: lab.lab, host: [] }, terminal, lab.reach)
      assert.is(exit, command === runDriftCommand ? 1 : 0)
      assert.not.match(printed.out, 'is behind')
      assert.match(
        printed.out,
        new RegExp(`mail on n1 has failed.*keeps restarting.*revert ${bad.slice(0, 7)}`),
        printed.out,
      )
    }

    // A clone without history has the commit from the host's record.
    const shallow = join(lab.repository.folder, 'node_modules/shallow')
    execFileSync('git', ['clone', '-q', '--depth=1', `file://${lab.repository.folder}`, shallow])
    const { printed, terminal } = recordingTerminal({ columns: 400 })
    await runDeployCommand({ ...plainDeployOptions, lab: join(shallow, 'lab'), apply: false }, terminal, lab.reach)
    assert.match(printed.note, `git revert ${bad.slice(0, 7)}`)

    assert.is((await deploy(lab, { at: 'HEAD' })).leftOut?.[0]?.reason, 'failed')

    // A change of the entry is tried, and both commits have to go then.
    const tuned = await lab.commit(buildFiles('2', '3', ', healthyWithinSeconds: 20'))
    const third = await deploy(lab)
    assert.equal([third.exit, third.leftOut?.[0]?.reason, listReverts(third)], [3, 'failed', [tuned, bad]])

    git('revert', '--no-edit', tuned, bad)
    const events = [n1, n2].map(listDockerEvents)
    const last = await deploy(lab)
    assert.equal([last.exit, last.leftOut, lab.read('n1', 'var/lib/quorate/left-out')], [0, undefined, null])
    assert.equal([n1, n2].map(listDockerEvents), events)
  }))

test('two merged branches that have changed the same application are both named, and their reverts lead out', () =>
  useAndClose(startGitLab(buildFiles('1', '1')), async (lab) => {
    const { git } = lab.repository
    const withFile = (wiki: string, text: string) => ({ ...buildFiles('1', wiki), 'apps/wiki/notes.txt': text })
    const base = await lab.commit(withFile('1', 'old'))
    assert.is((await deploy(lab)).exit, 0)
    setImageTraits(lab.hosts.folder('n2'), 'lab/wiki:2', 'crashes')

    const commits: string[] = []
    for (const files of [withFile('2', 'old'), withFile('1', 'new')]) {
      git('switch', '-q', '--detach', base)
      commits.push(await lab.commit(files))
      git('switch', '-q', '-')
      git('merge', '-q', '--no-ff', '--no-edit', commits.at(-1)!)
    }
    const [bad = '', good = ''] = commits
    assert.equal(listReverts(await deploy(lab)), [good, bad])
    git('revert', '--no-edit', good)
    assert.equal(listReverts(await deploy(lab)), [bad])
    git('revert', '--no-edit', bad)
    assert.is((await deploy(lab, { apply: false })).effects, undefined)
    assert.is((await deploy(lab)).exit, 0)
  }))

test.run()
