/** Whole commands in a lab whose guests are stopped and started by hand. */
import { execFileSync } from 'node:child_process'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { LabDriftStatus } from '../../../scripts/lib/procedures/status/drift.ts'
import type { DeployOutcome } from '../../../scripts/lib/engine/outcome.ts'
import { deployOutcomeMarkdownBlocks } from '../../../scripts/lib/review/markdown/outcome-markdown.ts'
import { assertContract } from '../../contracts/contract.ts'
import { useAndClose } from '../../tools/closing.ts'
import { runCommandLine } from '../../deployment/labs/cli-lab.ts'
import { startGitLab, type GitLab, type GitLabFiles } from '../../deployment/labs/git-lab.ts'
import { formatContainer, guestLabFiles } from '../../deployment/labs/guest-lab.ts'
import { overtake } from '../../deployment/overtake.ts'

const keys = '/etc/app/authorized_keys'
const item = (name: string, hosts: string, path: string, rest = '') =>
  `${name}: { title: An item, hosts: [${hosts}], layer: monitoring, files: [${path}]${rest} }\n`
const nodeItem = item('node', 'pve1', '/etc/node.conf')

const base: GitLabFiles = {
  'lab.yaml': guestLabFiles['lab.yaml'],
  'networks.yaml': guestLabFiles['networks.yaml'],
  'nodes/pve1.yaml': guestLabFiles['nodes/pve1.yaml'],
  'services/proxmox.yaml': 'version: 9\n',
  'guests/wiki.yaml': formatContainer(110, 'pve1', 'boot: false'),
  'services/custom.yaml': nodeItem + item('app', 'wiki', `/etc/app.conf, ${keys}`),
  'files/all/etc/node.conf': 'one\n',
  'files/all/etc/app.conf': 'one\n',
  [`files/all${keys}`]: 'anna\nbert\n',
}

const omit = (files: GitLabFiles, ...paths: readonly string[]) =>
  Object.fromEntries(Object.entries(files).filter(([path]) => !paths.includes(path)))

async function onNode({ hosts }: GitLab, script: string): Promise<string> {
  const root = hosts.folder('pve1')
  const env = { PATH: `${join(root, '../.lab/bin')}:/usr/bin:/bin`, QUORATE_ROOT: root }
  const output = execFileSync('/bin/sh', ['-ec', script], { cwd: root, env, encoding: 'utf8' })
  // The simulated guests follow their node with a delay.
  await hosts.clock.sleep(10_000)
  return output
}

async function quorate(lab: GitLab, line: string, exit = 0) {
  const result = await runCommandLine(lab.reach, `${line} --lab ${lab.lab}`)
  assert.is(result.exit, exit, result.printed)
  return result
}

async function deploy(lab: GitLab, options = '--apply', exit = 0): Promise<DeployOutcome> {
  const outcome = JSON.parse((await quorate(lab, `deploy --json ${options}`.trim(), exit)).out) as DeployOutcome
  assertContract('outcome', outcome)
  return outcome
}

const listPending = ({ stoppedGuests }: Pick<DeployOutcome, 'stoppedGuests'>, guest = 'wiki') =>
  stoppedGuests?.[guest]?.pendingChanges.map(({ kind, path }) => `${kind} ${path}`)

/** A fresh clone has no such ref. */
const forgetRef = ({ repository }: GitLab) => repository.git('update-ref', '-d', 'refs/quorate/deployed')

function withDeployedLab(files: GitLabFiles, does: (lab: GitLab, commit: string) => Promise<void>) {
  const uncreatedGuests = Object.keys(files).flatMap((path) => /^guests\/(.*)\.yaml$/.exec(path)?.[1] ?? [])
  return useAndClose(startGitLab(files, { proxmox: 'clustered', uncreatedGuests }), async (lab) => {
    const commit = await lab.commit(files)
    await deploy(lab)
    await does(lab, commit)
  })
}

test('a stopped guest is passed over, its changes stay pending in any clone, and it catches up once it runs', () =>
  withDeployedLab(base, async (lab) => {
    const second = { ...base, 'files/all/etc/app.conf': 'two\n' }
    const deployed = await lab.commit(second)
    await deploy(lab)
    await onNode(lab, 'pct stop 110')
    forgetRef(lab)
    const idle = await deploy(lab)
    assert.equal(idle.stoppedGuests, {
      wiki: { node: 'pve1', commit: deployed, pendingChanges: [], pendingRevocations: [] },
    })
    assert.is(idle.operations, undefined)

    // Only the guest changes, so no host records this commit.
    const third = { ...second, [`files/all${keys}`]: 'anna\n' }
    const missed = await lab.commit(third)
    const outcome = await deploy(lab)
    assert.equal([listPending(outcome), lab.deployed()], [[`changed ${keys}`], missed])
    assert.equal(outcome.hosts['wiki'], { outcome: 'unchanged', detail: 'stopped; 1 change pending', behind: true })
    assert.match(deployOutcomeMarkdownBlocks(outcome, '').join(), /revoke access:[^]*authorized_keys changes/)
    assert.is((await deploy(lab)).operations, undefined)

    forgetRef(lab)
    const status = JSON.parse((await quorate(lab, 'status --json')).out) as LabDriftStatus
    assertContract('status', status)
    assert.equal(status.stoppedGuests, outcome.stoppedGuests)
    assert.match(
      (await quorate(lab, 'status --host wiki')).out,
      /^wiki +stopped on pve1\n.*1 pending change.*\n +! access/,
    )
    assertContract('drift', JSON.parse((await quorate(lab, 'drift --json')).out))

    await onNode(lab, 'pct start 110')
    assert.match((await quorate(lab, 'drift', 1)).out, `wiki  is behind: it is at ${deployed.slice(0, 7)}`)
    assert.is((await deploy(lab)).stoppedGuests, undefined)
    assert.is(lab.read('wiki', keys), 'anna\n')
    await quorate(lab, 'drift')
  }))

test('a guest that an earlier release deployed keeps its pending changes, even the removal of its last file', () =>
  withDeployedLab(base, async (lab) => {
    rmSync(join(lab.hosts.folder('pve1'), 'etc/pve/quorate/files'), { recursive: true })
    await onNode(lab, 'pct stop 110')
    const bare = { ...omit(base, 'files/all/etc/app.conf', `files/all${keys}`), 'services/custom.yaml': nodeItem }
    const removals = ['removed /etc/app.conf', `removed ${keys}`]
    await lab.commit(bare)
    assert.equal(listPending(await deploy(lab)), removals)
    await lab.commit({ ...bare, 'files/all/etc/node.conf': 'two\n' })
    assert.equal(listPending(await deploy(lab, '--apply --cells pve1')), removals)
    assert.is(lab.read('pve1', 'etc/node.conf'), 'two\n')

    await onNode(lab, 'pct start 110')
    assert.match((await quorate(lab, 'drift', 1)).out, 'wiki  is behind')
    await deploy(lab)
    assert.equal([lab.read('wiki', 'etc/app.conf'), lab.read('pve1', 'etc/pve/quorate/files/110')], [null, null])
  }))

test('a guest whose commit was squashed while it was stopped catches up, but not from a clone that is behind', () =>
  withDeployedLab(base, async (lab, first) => {
    const { repository } = lab
    const second = { ...base, 'files/all/etc/app.conf': 'two\n' }
    await lab.commit(second)
    await deploy(lab)
    await onNode(lab, 'pct stop 110')
    repository.git('commit', '-q', '--amend', '-m', 'squashed')
    forgetRef(lab)
    repository.git('reflog', 'expire', '--expire=now', '--all')
    repository.git('prune')
    await deploy(lab)
    await lab.commit({ ...second, 'files/all/etc/app.conf': 'three\n' })
    await deploy(lab)

    repository.git('checkout', '-q', first)
    forgetRef(lab)
    await deploy(lab)
    await onNode(lab, 'pct start 110')
    assert.is((await deploy(lab, '--apply', 4)).failure?.code, 'hosts-ahead')
    repository.git('checkout', '-q', 'main')
    await deploy(lab)
    assert.is(lab.read('wiki', 'etc/app.conf'), 'three\n')
  }))

test('a stopped member counts as down, gets its Proxmox VE settings, and can be removed from the lab', () => {
  const vm = (end: number) =>
    `type: vm\nvmid: 120\nnode: pve1\naddresses: { public: 192.0.2.${end} }\ncreate: { image: 'local:import/debian.qcow2' }\n`
  const restart =
    ', minimum: 1, onChange: [{ unit: ssh.service, do: restart }], probe: [{ title: It runs, run: ["true"] }]'
  const items = (hosts: string, rest: string) => nodeItem + item('app', hosts, `/etc/app.conf, ${keys}`, rest)
  const pair = { ...base, 'guests/shop.yaml': vm(120), 'services/custom.yaml': items('wiki, shop', restart) }
  return withDeployedLab(pair, async (lab) => {
    await onNode(lab, 'qm stop 120')
    await lab.commit({ ...pair, 'files/all/etc/app.conf': 'two\n' })
    const { failure } = await deploy(lab, '--apply', 4)
    assert.equal([failure?.code, lab.read('wiki', 'etc/app.conf')], ['no-safe-order', 'one\n'])
    assert.match(failure?.next ?? '', /^start shop \("qm start 120" on pve1\) and deploy again; or /)
    assert.match((await quorate(lab, 'release shop', 4)).printed, 'start shop ("qm start 120" on pve1), or remove it')

    const renamed = { 'guests/store.yaml': vm(120), 'services/custom.yaml': items('wiki, store', restart) }
    await lab.commit({ ...omit(pair, 'guests/shop.yaml'), ...renamed })
    assert.match(
      (await deploy(lab, '', 4)).failure?.next ?? '',
      'start store ("qm start 120" on pve1) and deploy again',
    )

    await onNode(lab, 'pct stop 110')
    const changed = {
      ...pair,
      'guests/wiki.yaml': formatContainer(110, 'pve1', 'boot: false, features: [fuse]'),
      'guests/shop.yaml': vm(121),
      'files/all/etc/node.conf': 'two\n',
    }
    await lab.commit(changed)
    assert.not.match((await quorate(lab, 'deploy')).out, 'will reboot')
    await deploy(lab, '--apply --only pve1')
    const state = await onNode(lab, 'cat etc/pve/nodes/pve1/*/*.conf; pct status 110; qm status 120')
    assert.match(state, /fuse=1[^]*192\.0\.2\.121[^]*status: stopped\nstatus: stopped\n$/)

    await onNode(lab, 'pct start 110')
    const alone = { ...omit(changed, 'guests/shop.yaml'), 'services/custom.yaml': items('wiki', restart) }
    const last = await lab.commit(alone)
    assert.equal([(await deploy(lab)).stoppedGuests, lab.deployed()], [undefined, last])
    assert.is(lab.read('pve1', 'etc/pve/quorate/files/120'), null)
  })
})

test('upkeep and maintenance pass over a stopped guest, but not over a locked one', () => {
  const alone = {
    ...base,
    'services/custom.yaml': nodeItem + item('app', 'wiki', `/etc/app.conf, ${keys}`, ', minimum: 1'),
  }
  return withDeployedLab(alone, async (lab) => {
    await onNode(lab, 'pct stop 110')
    const upkeep = JSON.parse((await quorate(lab, 'upkeep --json')).out) as { stoppedGuests: unknown }
    assertContract('upkeep', upkeep)
    assert.equal(upkeep.stoppedGuests, { wiki: { node: 'pve1' } })
    await quorate(lab, 'maintenance start pve1')

    await onNode(lab, 'echo "lock: backup" >>etc/pve/nodes/pve1/lxc/110.conf')
    const { failure } = await deploy(lab, '', 4)
    assert.is(failure?.code, 'host-unreachable')
    assert.match(failure?.next ?? '', '"pct unlock 110" on pve1; then deploy again; or use --without wiki')
    assert.match((await quorate(lab, 'drift', 4)).out, 'wiki is stopped, but locked (backup)')
    await quorate(lab, 'upkeep', 4)
  })
})

test('a deployment is refused if a guest that it would pass over is started just before the lease', () =>
  withDeployedLab(base, async (lab) => {
    await onNode(lab, 'pct stop 110')
    await lab.commit({ ...base, 'files/all/etc/app.conf': 'two\n' })
    const reach = overtake(lab.reach, () => onNode(lab, 'pct start 110'))
    assert.is((await deploy({ ...lab, reach }, '--apply', 4)).failure?.code, 'guest-state-changed')
    await deploy(lab)
    assert.is(lab.read('wiki', '/etc/app.conf'), 'two\n')
  }))

test.run()
