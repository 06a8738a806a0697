/** Proxmox VE nodes join and leave a running cluster, in one deployment each. */
import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { addRemovedNodes } from '../../../scripts/lib/hosts/state/removals.ts'
import { formatDeploymentOutcome } from '../../../scripts/lib/review/text/outcome-text.ts'
import { writeWithFolders } from '../../../scripts/lib/simulator/host-folder.ts'
import { startTestBench, type TestBench } from '../../deployment/bench.ts'
import { useAndClose } from '../../tools/closing.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { findSystemProgram } from '../../tools/system-path.ts'
import { unneededForClusterTests, copyDemoLab } from '../../deployment/labs/demo-copy.ts'
import { renderers } from '../../../renderers/index.ts'
import { assertFailure } from '../../tools/assert-refused.ts'

const lab = copyDemoLab('requirements.yaml', ...unneededForClusterTests)
const three = await lab.rendered()
lab.addFourthNode()
const four = await lab.rendered()
const leaving = addRemovedNodes(three, four.hosts)
lab.edit('nodes/pve4.yaml', / {2}cluster: .*\n/, '')
const standalone = await lab.rendered()

const holdsPassword = ({ lab: hosts }: TestBench, node: string) =>
  spawnSync('grep', ['-rq', 'backup-password', hosts.folder(node)]).status === 0

const membersIn = ({ lab: hosts }: TestBench, node: string) => {
  const conf = join(hosts.folder(node), 'etc/corosync/corosync.conf')
  return existsSync(conf) ? [...readFileSync(conf, 'utf8').matchAll(/\bname: (\S+)/g)].map(([, name]) => name) : []
}

/** Makes rm fail for the saved password. Returns a function that repairs it. */
function breakDeletion({ lab: hosts }: TestBench): () => void {
  const path = join(hosts.folder('pve4'), '../.lab/bin/rm')
  const script = `#!/bin/sh\ncase $* in *left-cluster*/safe.pw) exit 1 ;; esac\nexec ${findSystemProgram('rm')} "$@"\n`
  writeFileSync(path, script, { mode: 0o755, flag: 'wx' })
  return () => rmSync(path)
}

async function runOnNode({ connect }: TestBench, node: string, command: string): Promise<void> {
  const remote = await connect(node, four.hosts[node]!.way)
  const said = await remote.exec('/bin/sh -s', command, 60_000)
  remote.close()
  if (said.exit !== 0) throw new Error(`${node}: ${said.stderr}`)
}

test('a fourth node joins a cluster and leaves it again without its secrets, and is still reachable after a reboot', () =>
  useAndClose(startTestBench(four, 20, renderers), async (bench) => {
    await expectSuccess(bench.deploy(three))
    assert.equal(membersIn(bench, 'pve1'), ['pve1', 'pve2', 'pve3'])
    await expectSuccess(bench.deploy(four))
    for (const node of ['pve1', 'pve4']) assert.equal(membersIn(bench, node), ['pve1', 'pve2', 'pve3', 'pve4'])
    const same = await bench.deploy(four)
    assert.equal([same.exit, same.steps], [0, []])

    writeWithFolders(join(bench.lab.folder('pve4'), 'etc/pve/priv/storage/safe.pw'), 'backup-password\n')
    const keyFolder = join(bench.lab.folder('pve4'), 'var/lib/quorate/keys')
    writeWithFolders(join(keyFolder, 'tinc.cluster.pve4.pem'), 'key\n')
    const outcome = await expectSuccess(bench.deploy(leaving))
    assert.match(formatDeploymentOutcome(outcome, true), "deleted its copy of the cluster's configuration")
    assert.equal([holdsPassword(bench, 'pve4'), existsSync(keyFolder)], [false, false])
    assert.match(
      readFileSync(join(bench.lab.folder('pve1'), 'etc/pve/priv/storage/safe.pw'), 'utf8'),
      'backup-password',
    )
    assert.equal(membersIn(bench, 'pve1'), ['pve1', 'pve2', 'pve3'])
    assert.equal(membersIn(bench, 'pve4'), [], 'its old corosync configuration must not return')
    await bench.lab.node('pve4').kill()
    await bench.lab.node('pve4').boot()
    await runOnNode(bench, 'pve4', 'true')
    assert.equal(membersIn(bench, 'pve4'), [])
  }))

test("a node that leaves the cluster but stays in the lab loses only the cluster's secrets", () =>
  useAndClose(startTestBench(four, 20, renderers, { configured: true }), async (bench) => {
    await expectSuccess(bench.deploy(four, { adopt: true }))
    const folder = bench.lab.folder('pve4')
    const key = join(folder, 'var/lib/quorate/keys/own.pem')
    writeWithFolders(join(folder, 'etc/pve/priv/storage/safe.pw'), 'backup-password\n')
    writeWithFolders(key, 'key\n')

    const repair = breakDeletion(bench)
    const { exit, failure } = await bench.deploy(standalone)
    assert.is.not(exit, 0)
    assert.match(failure?.now ?? '', 'pve4 has left the cluster, but still has its secrets')
    assert.equal([membersIn(bench, 'pve1'), holdsPassword(bench, 'pve4')], [['pve1', 'pve2', 'pve3'], true])

    const { operations = [] } = await bench.deployOnce(four, { apply: false })
    assert.not.ok(
      operations.some(({ kind }) => kind === 'delete-secrets'),
      'a revert makes it a member again',
    )

    repair()
    await expectSuccess(bench.deploy(standalone))
    assert.equal([holdsPassword(bench, 'pve4'), existsSync(key)], [false, true])
  }))

test('if the deletion fails on a node that leaves the lab, the command in the failure deletes the secrets', () =>
  useAndClose(startTestBench(four, 20, renderers, { configured: true }), async (bench) => {
    await expectSuccess(bench.deploy(four, { adopt: true }))
    const folder = bench.lab.folder('pve4')
    writeWithFolders(join(folder, 'etc/pve/priv/storage/safe.pw'), 'backup-password\n')

    const repair = breakDeletion(bench)
    const { exit, failure } = await bench.deploy(leaving)
    assert.equal([exit === 0, holdsPassword(bench, 'pve4')], [false, true])
    const { operations = [] } = await bench.deployOnce(leaving, { apply: false })
    assert.ok(operations.some(({ id }) => id === 'delete-secrets:pve4'))

    repair()
    const [, command = 'false'] = /run on it: (.*)/.exec(failure?.next ?? '') ?? []
    await runOnNode(bench, 'pve4', command.replaceAll(' /', ` ${folder}/`))
    assert.not.ok(holdsPassword(bench, 'pve4'))
  }))

test('a dead node can be removed from the lab after the suggested pvecm delnode has been run', () =>
  useAndClose(startTestBench(four, 20, renderers, { configured: true }), async (bench) => {
    await expectSuccess(bench.deploy(four, { adopt: true }))
    await bench.lab.node('pve4').kill()
    const without = { without: ['pve4'] }
    const early = await bench.deploy(leaving, without)
    assert.is(early.exit, 4)
    assertFailure(early.failure, 'node-excluded', ['pve4'])
    assert.match(early.failure?.next ?? '', /on pve1: pvecm delnode pve4;.* quorate deploy --without pve4/)
    assert.equal(membersIn(bench, 'pve1').length, 4, 'the refused run removes no member')
    await runOnNode(bench, 'pve1', 'pvecm delnode pve4')
    // The VPN group requires all members but one, and one member is permanently gone.
    await expectSuccess(bench.deploy(leaving, { ...without, acceptOutage: ['tinc.cluster'] }))
    assert.equal(membersIn(bench, 'pve1'), ['pve1', 'pve2', 'pve3'])
    assert.not.ok(existsSync(join(bench.lab.folder('pve1'), 'etc/tinc/cluster/hosts/pve4')))
  }))

test.run()
