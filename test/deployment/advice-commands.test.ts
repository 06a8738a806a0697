/** Follows advice with whole command lines. The simulated hosts have a sudo user, and the lab is in another folder. */
import { execFileSync } from 'node:child_process'
import { cpSync, rmSync, writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { quoratePackageRoot } from '../../scripts/lib/roots.ts'
import { useAndClose } from '../tools/closing.ts'
import { runCommandLine } from './labs/cli-lab.ts'
import { buildGitLabFiles, startGitLab, type GitLabFiles } from './labs/git-lab.ts'
import { withBackedUpLab, withNewNodes } from '../procedures/restore/recovery-bench.ts'

const items = 'banner: { title: Banner, hosts: [nodes], layer: monitoring, files: [/etc/motd.d/banner] }\n'

async function startDeployedLab(user: string, nodes: readonly string[] = ['n1']) {
  const files: GitLabFiles = {
    ...buildGitLabFiles(nodes, items, { 'nodes/etc/motd.d/banner': 'one\n' }),
    'lab.yaml': `name: small\nplatform: debian\nmanagement: { user: ${user}, network: public }\n`,
  }
  const lab = await startGitLab(files)
  const commit = await lab.commit(files)
  assert.is((await lab.deploy()).exit, 0)
  const statePath = (host: string, name: string) => join(lab.hosts.folder(host), 'var/lib/quorate', name)
  return {
    ...lab,
    files,
    shortCommit: commit.slice(0, 7),
    statePath,
    run: (line: string) => runCommandLine(lab.reach, `${line} --lab ${lab.lab}`),
    /** Runs the rm command that the text suggests. */
    followRemoval(text: string, host = 'n1') {
      const [command = 'false'] = /rm -\w+(?: \/var\/lib\/quorate\/[\w.]+)+/.exec(text) ?? []
      execFileSync('/bin/sh', ['-c', command.replaceAll(' /', ' ./')], { cwd: lab.hosts.folder(host) })
    },
  }
}

test('removing damaged state files as suggested lets a deployment record the state again', () =>
  useAndClose(startDeployedLab('admin'), async (lab) => {
    for (const name of ['files', 'deployed', 'manifest.json']) {
      for (const path of [name, `copy/${name}`]) writeFileSync(lab.statePath('n1', path), `{${path}\n`)
      const { printed } = await lab.run('deploy --apply')
      assert.match(printed, 'note: run the suggested commands on hosts as root')
      lab.followRemoval(printed)
      // The command must also succeed if there is no backup.
      lab.followRemoval(printed)
      const repaired = await lab.run(`deploy --apply${printed.includes('--adopt') ? ' --adopt' : ''}`)
      assert.is(repaired.exit, 0, repaired.printed)
      const status = await lab.run('status')
      assert.match(status.printed, `n1  ${lab.shortCommit}`, name)
      assert.not.match(repaired.printed + status.printed, 'note:')
    }
  }))

test("if a host has another host's manifest, the advice is to check its address before removing anything", () =>
  useAndClose(startDeployedLab('root', ['n1', 'n2']), async (lab) => {
    cpSync(lab.statePath('n2', ''), lab.statePath('n1', ''), { recursive: true })
    const { printed } = await lab.run('deploy --apply')
    assert.match(printed, /next {2}check the address of n1 in the lab.*only if the address is right.*rm -rf/)
    assert.not.match(printed, 'sudo')
  }))

test('a renamed node can be deployed once its manifest is removed and its old name is skipped', () =>
  useAndClose(startDeployedLab('root', ['n1', 'n2']), async (lab) => {
    const { 'nodes/n2.yaml': node = '', ...others } = lab.files
    await lab.commit({ ...others, 'nodes/n4.yaml': node })
    const { printed } = await lab.run('deploy --apply')
    lab.followRemoval(printed, 'n2')
    const renamed = await lab.run(`deploy --apply ${/--without \w+/.exec(printed)?.[0]}`)
    assert.is(renamed.exit, 0, renamed.printed)
    assert.is((await lab.run('deploy --apply')).exit, 0)
    assert.is(lab.read('n2', 'etc/motd.d/banner'), 'one\n')
  }))

test('the only node can be renamed once it is released, and is not also deployed to under its old name', () =>
  useAndClose(startDeployedLab('root'), async (lab) => {
    const { 'nodes/n1.yaml': node = '', ...others } = lab.files
    await lab.run('release n1 --apply')
    await lab.commit({ ...others, 'nodes/attic.yaml': node })

    const { exit, printed } = await lab.run('deploy --apply')
    assert.is(exit, 0, printed)
    assert.not.match(printed, /\bn1\b/)
  }))

test('a lost node that cannot be released is removed from the lab and skipped', () =>
  useAndClose(startDeployedLab('root', ['n1', 'n2', 'n3']), async (lab) => {
    await lab.hosts.node('n3').kill()
    const { printed } = await lab.run('release n3 --apply')
    const { 'nodes/n3.yaml': _lost, ...others } = lab.files
    await lab.commit(others)
    assert.is((await lab.run(`deploy --apply ${/--without \w+/.exec(printed)?.[0]}`)).exit, 0)
    assert.is((await lab.run('deploy --apply')).exit, 0)
  }))

test('suggested commands need --lab, unless the lab is in the default folder', () =>
  useAndClose(startDeployedLab('root'), async (lab) => {
    const note = `add --lab ${relative('', lab.lab)} to the suggested quorate commands`
    const unneeded = 'deploy --override n1:/etc/motd.d/banner'
    assert.match((await lab.run(unneeded)).printed, `note: ${note}\n`)
    const before = process.cwd()
    process.chdir(lab.repository.folder)
    const inDefault = await runCommandLine(lab.reach, unneeded).finally(() => process.chdir(before))
    assert.match(inDefault.printed, '"quorate drift"')
    assert.not.match(inDefault.printed, '--lab')
    writeFileSync(join(lab.lab, 'files/nodes/etc/motd.d/banner'), 'uncommitted\n')
    const { printed } = await lab.run('deploy --apply')
    assert.match(printed, `uncommitted changes); ${note}\n`)
    assert.match(printed, '"quorate deploy --apply --at REV"')
    rmSync(lab.lab, { recursive: true })
    cpSync(join(quoratePackageRoot, 'docs/examples/benchmark'), lab.lab, { recursive: true })
    writeFileSync(join(lab.lab, 'secrets.yaml'), 'plain: text\n')
    assert.match((await lab.run('secrets get k3s.token')).printed, `secrets set NAME --lab ${relative('', lab.lab)}\n`)
  }))

test('if the deployment inside rebuild is refused, the advice does not suggest --only', () =>
  withNewNodes(async (bench) => {
    await bench.commit({ 'services/hosts.yaml': 'network: public\n' })
    assert.is((await bench.rebuild()).exit, 0)
    bench.sh('pve2', 'echo "192.0.2.9 old" >>./etc/hosts')
    assert.match((await bench.deploy()).failure?.next ?? '', '--only')
    const { printed } = await bench.rebuild()
    assert.not.match(printed, '--only')
    assert.is((await bench.rebuild({ override: printed.match(/(?<=--override )\S+/g) ?? [] })).exit, 0)
  }))

test('upkeep says that the guests of a skipped node must be skipped too', () =>
  withBackedUpLab(async (bench) => {
    const upkeep = (more: string) =>
      runCommandLine(bench.transport, `upkeep${more} --lab ${join(bench.folders.repository, 'lab')}`)
    await bench.hosts.node('pve1').kill()
    assert.match((await upkeep('')).printed, '--without pve1 (after a node, also list its guests)')
    assert.is((await upkeep(' --without pve1 wiki')).exit, 0)
  }))

test.run()
