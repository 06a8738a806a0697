/** A user's own lab on simulated hosts. The lab is as small as possible, because each deployment step takes time. */
import { execFileSync } from 'node:child_process'
import { existsSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { assertContract } from '../contracts/contract.ts'
import { removeHostFolders } from '../deployment/remove-hosts.ts'
import { quorate } from '../docs/typing.ts'

const test = suite<{ folder: string; here: string }>('the demo with --lab')

test.before.each(async (context) => {
  context.here = process.cwd()
  context.folder = mkdtempSync(join(tmpdir(), 'quorate-own-'))
  const { exit, said } = await quorate([
    'init',
    join(context.folder, 'lab'),
    '--node',
    'pve1=198.51.100.11/24',
    '--guests',
    'none',
  ])
  assert.is(exit, 0, said)
  process.chdir(join(context.folder, 'lab'))
  writeFileSync('lab/services/interfaces.yaml', 'hosts: [nodes]\n')
})
test.after.each(({ folder, here }) => {
  process.chdir(here)
  removeHostFolders(folder)
})

function commitLab(): void {
  const who = ['-c', 'user.name=a', '-c', 'user.email=a@example.net', '-c', 'commit.gpgsign=false']
  execFileSync('git', ['add', '.'])
  execFileSync('git', [...who, 'commit', '-qm', 'The lab as it begins'])
}

test('deploys the lab to fresh hosts, then the uncommitted change, and then rolls back a mistake', async () => {
  commitLab()
  writeFileSync('lab/services/sysctl.yaml', 'forwarding: [nodes]\n')
  const comment = await quorate(['comment', '--dry-run'])
  assert.match(comment.out, /1 file on 1 host[^]*`\/etc\/sysctl\.d\/zz-quorate\.conf`/, 'the working tree is reviewed')
  const { exit, said, out } = await quorate(['demo', '--lab', 'lab', '--json'])
  assert.is(exit, 0, said)
  const document = JSON.parse(out) as {
    outcomes: Record<'first' | 'change' | 'mistake', { hosts: { pve1: { outcome: string } } }>
  }
  assertContract('demo', document)
  const { first, change, mistake } = document.outcomes
  assert.equal(
    [first, change, mistake].map(({ hosts }) => hosts.pve1.outcome),
    ['applied', 'applied', 'reverted'],
  )
  assert.match(said, /Your change\n[^]*sysctl\.d\/zz-quorate\.conf/)
  assert.match(said, 'pve1 became unreachable')
  assert.is(readFileSync('quorate-demo/comment.md', 'utf8'), comment.out)
  assert.ok(existsSync('quorate-demo/site/index.html'))
  assert.not.match(said, /^ +\+net\.ipv4\.ip_forward/m, 'diffs need --verbose')
  const lines = readFileSync('quorate-demo/report.txt', 'utf8').split('\n').length
  assert.ok(lines < 60, `${lines} lines`)
  assert.match(readFileSync('lab/nodes/pve1.yaml', 'utf8'), 'port: eno1', 'the mistake was made in a copy')
})

test('with --verbose, the diff and the phases of successful steps are shown too', async () => {
  commitLab()
  writeFileSync('lab/services/sysctl.yaml', 'forwarding: [nodes]\n')
  const { exit, said } = await quorate(['demo', '--lab', 'lab', '--verbose'])
  assert.is(exit, 0, said)
  const change = said.slice(said.search(/^2 {2}/m), said.search(/^3 {2}/m))
  assert.match(change, /^ +\+net\.ipv4\.ip_forward/m)
  assert.match(change, /^ +\d\d:\d\d:\d\d {2}pve1 +1\/1 /m)
})

test('a lab with an error is refused before the demo folder is created', async () => {
  writeFileSync('lab/services/sysctl.yaml', 'forwarding: [nobody]\n')
  const { exit, said } = await quorate(['demo', '--lab', 'lab'])
  assert.is(exit, 1)
  assert.match(said, /there is no host[^]*the lab has 1 error/)
  assert.not.ok(existsSync('quorate-demo'))
})

test.run()
