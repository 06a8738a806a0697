/** In a shallow clone, everything that needs the history suggests "git fetch --unshallow". Uses the real git. */
import { execFileSync } from 'node:child_process'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { openCheckout, openGitHistory } from '../../scripts/cli/git-history.ts'
import { openGitRepository } from '../../scripts/lib/bundle/revisions/git.ts'
import { refuseStaleGitCheckout } from '../../scripts/lib/deploy/refusals/outdated-checkout.ts'
import type { HostFacts } from '../../scripts/lib/hosts/state/facts.ts'
import { runStatusCommand } from '../../scripts/commands/status.ts'
import { useAndClose } from '../tools/closing.ts'
import { expectFailure } from '../tools/assert-refused.ts'
import { withTempFolder } from '../tools/folders.ts'
import { recordingTerminal } from '../tools/recording-terminal.ts'
import { buildGitLabFiles, startGitLab } from '../deployment/labs/git-lab.ts'
import { renderSmallLab } from '../deployment/labs/small-lab.ts'

const identity = ['-c', 'user.name=test', '-c', 'user.email=test@example.org']

test('in a shallow clone, the advice is git fetch --unshallow, and that command works', () =>
  withTempFolder(async (folder) => {
    const env = { PATH: process.env['PATH'], HOME: folder }
    const run = (cwd: string, ...args: readonly string[]) =>
      execFileSync('git', [...identity, ...args], { cwd, env, encoding: 'utf8', stdio: 'pipe' }).trim()
    const [origin, clone] = [join(folder, 'origin'), join(folder, 'clone')]
    mkdirSync(origin)
    run(origin, 'init', '-b', 'main')
    run(origin, 'commit', '--allow-empty', '-m', 'old')
    const old = run(origin, 'rev-parse', 'HEAD')
    run(origin, 'switch', '-c', 'change')
    run(origin, 'commit', '--allow-empty', '-m', 'new')
    run(folder, 'clone', '--depth=1', `file://${origin}`, clone)
    run(clone, 'update-ref', '--no-deref', '-d', 'refs/remotes/origin/HEAD')
    mkdirSync(join(clone, 'lab'))
    const git = await openGitRepository(clone)
    assert.ok(git)

    const notes: string[] = []
    const terminal = { note: (text: string) => void notes.push(text) }
    assert.is(await (await openGitHistory(join(clone, 'lab'), [], terminal)).checkout?.render(old), null)
    assert.is(notes.length, 1)
    const facts = new Map([['n1', { host: 'n1', deployed: { commit: old }, manifest: null } as HostFacts]])
    const deploy = async () =>
      await refuseStaleGitCheckout(facts, {
        target: renderSmallLab({ body: 'one', asks: 'web.service' }, {}, ['n1']),
        apply: true,
        report: () => {},
        ...(await openCheckout(join(clone, 'lab'), [])),
      })
    const errors = await Promise.all([() => git.mergeBase(), () => git.resolve(old), deploy].map(expectFailure))
    const advice = errors.map(({ failure }) => failure.next)
    for (const text of [...notes, ...advice]) assert.match(text, 'git fetch --unshallow')

    execFileSync('sh', ['-c', /"(git .*)"/.exec(advice[0] ?? '')?.[1] ?? 'false'], { cwd: clone, env, stdio: 'pipe' })
    assert.is(await git.mergeBase(), old)
    await deploy()
  }))

test('deploy and status suggest git fetch --unshallow in a shallow clone', () => {
  const item = 'motd: { title: A file, hosts: [nodes], layer: monitoring, files: [/etc/motd.d/a] }\n'
  const files = (text: string) => buildGitLabFiles(['n1'], item, { 'nodes/etc/motd.d/a': text })
  return useAndClose(startGitLab(files('a\n')), async (lab) => {
    await lab.commit(files('a\n'))
    assert.is((await lab.deploy()).exit, 0)
    await lab.commit(files('b\n'))
    const clone = join(lab.repository.folder, 'node_modules/clone')
    lab.repository.git('clone', '--quiet', '--depth=1', `file://${lab.repository.folder}`, clone)
    const { exit, out, note } = await lab.deploy({ lab: join(clone, 'lab') })
    assert.is(exit, 4)
    assert.match(note, /may miss what earlier commits deployed.*git fetch --unshallow/)
    assert.match((out + note).replaceAll(/\s+/g, ' '), /git fetch --unshallow[^;]* and try again/)
    const { printed, terminal } = recordingTerminal()
    await runStatusCommand({ lab: join(clone, 'lab'), json: false, host: [] }, terminal, lab.reach)
    assert.match(printed.out, 'git fetch --unshallow')
  })
})

test.run()
