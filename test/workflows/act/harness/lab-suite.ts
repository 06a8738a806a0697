/** What the test files share: one lab per file, one application in it, and assertions about its workflows. */
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { stringify } from 'yaml'
import { GithubLab, type Files, type GithubLabOptions, type PullRequest, type WorkflowRun } from './github-lab.ts'

/** Each test continues where the one before it ended, because every run of a workflow takes seconds. */
export function suiteWithLab(title: string, options: GithubLabOptions = {}) {
  const test = suite<{ lab: GithubLab }>(title)
  test.before(async (context) => void (context.lab = await GithubLab.start(options)))
  test.after(({ lab }) => lab.close())
  return test
}

export const appPath = '/etc/app.conf'

/** A command that succeeds unless the file says "broken". Simulated hosts have their files below QUORATE_ROOT. */
export const rejectBroken = (path: string) => ['sh', '-c', `grep -qv broken "$QUORATE_ROOT${path}"`]

/** A new version of the application's file. Its probe fails if the text is "broken". */
export const appSays = (text: string): Files => ({ [`lab/files/all${appPath}`]: `${text}\n` })

/** services/custom.yaml with the application and further items, which are on all hosts unless they say otherwise. */
export function customItems(more: Readonly<Record<string, object>> = {}): Files {
  const probe = [{ title: 'the application works', run: rejectBroken(appPath), withinSeconds: 0 }]
  // Without an action, the step would interrupt nothing, and would not be held after a failure.
  const onChange = [{ run: ['true'] }]
  const items = Object.entries({ app: { files: [appPath], onChange, probe }, ...more }).map(
    ([name, item]) => [name, { title: name, hosts: ['all'], layer: 'monitoring', soak: 0, ...item }] as const,
  )
  return { 'lab/services/custom.yaml': stringify(Object.fromEntries(items), { aliasDuplicateObjects: false }) }
}

export async function deployFirstVersion(lab: GithubLab): Promise<void> {
  assertDeployed(lab, await lab.push({ ...customItems(), ...appSays('first') }), 'first')
}

export function assertSucceeded(run: WorkflowRun): void {
  assert.is(run.conclusion, 'success', run.log)
}

export function assertFailed(run: WorkflowRun): void {
  assert.is(run.conclusion, 'failure', run.log)
}

/** The run has put this version on all hosts, and has recorded its commit, and has left no issue open. */
export function assertDeployed(lab: GithubLab, run: WorkflowRun, text: string, commit = run.trigger.commit): void {
  assertSucceeded(run)
  assertAppSays(lab, text)
  const { deployed, unfinished } = lab.readRefs()
  assert.equal([deployed, unfinished], [commit, undefined])
  assert.equal(lab.listOpenIssues(), [])
}

export function assertAppSays(lab: GithubLab, text: string): void {
  assert.equal([...new Set(lab.readOnHosts(appPath))], [`${text}\n`])
}

/** Returns the body of the only open issue. */
export function readOnlyIssue(lab: GithubLab): string {
  const [issue, ...others] = lab.listOpenIssues()
  assert.ok(issue, 'an issue is open')
  assert.equal(others, [])
  return issue.body
}

/** Returns the only comment of a pull request that is not merged yet, and its heading with the remarks below it. */
export function readReview(lab: GithubLab, pull: PullRequest): { readonly body: string; readonly headline: string } {
  const [body, ...others] = lab.listComments(pull)
  assert.ok(body, 'the pull request has a comment')
  assert.equal(others, [])
  return { body, headline: /^### (.*(?:\n\w.*)?)/m.exec(body)?.[1]?.replace('\n', ' ') ?? '' }
}
