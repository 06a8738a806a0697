import { test } from 'uvu'
import * as assert from 'uvu/assert'
import {
  formatDeployedCommit,
  formatNeverDeployedWarning,
  formatDeploymentCommitRange,
  formatUndeployedBase,
  formatUnfinishedDeployment,
} from '../../scripts/lib/review/text/deployed-commit-text.ts'

const a = 'a'.repeat(40)
const b = 'b'.repeat(40)
const noCommits = { unfinished: null, included: [], reverted: [], missing: [] }
const commits = (count: number) =>
  Array.from({ length: count }, (_, index) => ({
    commit: String(index).padStart(40, 'c'),
    subject: `subject ${index}`,
  }))

test('up to ten undeployed commits are listed, and the rest are counted', () => {
  const text = formatDeployedCommit({ deployed: a, ahead: commits(12), behind: [] })
  assert.match(text, 'the last deployed commit is aaaaaaa; 12 later commits change the lab:\n  ccccccc subject 0\n')
  assert.match(text, /subject 9\n {2}… and 2 more\n$/)
  assert.is(
    formatDeployedCommit({ deployed: a, ahead: [], behind: [] }),
    'the last deployed commit is aaaaaaa; no later commit changes the lab\n',
  )
  assert.match(
    formatDeployedCommit({ deployed: null, ahead: [], behind: [] }),
    `run "git config --add remote.origin.fetch '+refs/quorate/*:refs/quorate/*'" once, and then "git pull --prune"`,
  )
  assert.is(formatDeployedCommit(null), '')
})

test('an unfinished deployment is reported with its commit', () => {
  assert.is(formatUnfinishedDeployment(null), '')
  assert.match(
    formatUnfinishedDeployment(b),
    'the deployment of bbbbbbb failed or was interrupted (refs/quorate/unfinished)',
  )
})

test('there is no notice if the base is deployed, and a warning only if the lab was never deployed', () => {
  assert.is(formatUndeployedBase(noCommits, a) + formatUndeployedBase(undefined, null), '')
  assert.match(formatNeverDeployedWarning(null), 'applies the whole lab')
  assert.is(formatNeverDeployedWarning(a), '')
})

test('a deployment prints its commit range, with the commits that it applies and undoes', () => {
  const one = commits(1)
  const says = (ahead: typeof one, behind: typeof one, deployed: string | null = a) =>
    formatDeploymentCommitRange({ deployed, ahead, behind }, b, false)
  assert.is(says(one, []), 'updating from aaaaaaa to bbbbbbb; 1 commit changes the lab:\n  ccccccc subject 0\n')
  assert.is(says([], one), 'rolling back from aaaaaaa to bbbbbbb; this undoes 1 commit:\n  ccccccc subject 0\n')
  assert.match(
    says(one, one),
    /^updating from aaaaaaa to bbbbbbb; 1 commit changes the lab:\n.*\nthis undoes 1 commit:\n/,
  )
  assert.is(says([], []), 'updating from aaaaaaa to bbbbbbb; no commit in between changes the lab\n')
  assert.is(says([], [], null), 'deploying bbbbbbb\n')
  assert.is(
    formatDeploymentCommitRange(null, null, false),
    'the hosts have files that were deployed without being committed\n',
  )
})

test('control characters in a commit subject are escaped', () => {
  const ahead = [{ commit: a, subject: 'x\u001b[2J\u202e' }]
  assert.match(formatUndeployedBase({ ...noCommits, included: ahead }, b), '  aaaaaaa x‹U+001B›[2J‹U+202E›\n')
})

test.run()
