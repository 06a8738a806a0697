/**
 * Backups to a Proxmox Backup Server, through the real storage plugin and vzdump: their place, their keys and a rebuild.
 * The server and its client are a test double. The commands for keys are those of docs/guides/storage-and-backups.md.
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { readPage } from '../docs/manual.ts'
import { startBackupServer, type BackupServer } from './harness/backup-server/server.ts'
import { assertIdle, cloneAgain, typeRebuildSteps } from './harness/lost-lab.ts'
import { bootLab, lanLab, writeLab, type ProxmoxNodes } from './harness/nodes.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { createLabUser, type LabUser } from './harness/user.ts'

const test = sequentialSuite('Proxmox Backup Server')
let user: LabUser
let nodes: ProxmoxNodes
let server: BackupServer
let firstKey: string

const sh = (script: string) => nodes.sh('pve1', script)
const say = async (line: string, exit = 0) => (await user.quorate(line, exit)).output
const quorate = `node ${join(repositoryRoot, 'scripts/launcher.js')}`
const setSecret = (name: string, value: string) =>
  user.shell(`echo '${value}' | ${quorate} secrets set proxmox.storage.${name}`)
const revert = () => user.shell('git revert --no-edit HEAD')
const [token, usual] = ['pve@pbs!nodes', 'keep-daily=7,keep-weekly=4']
const rebuildable = 'rebuild: every guest has a recent backup outside the lab'
const wiki = 'type: lxc\nvmid: 110\nnode: pve1\naddresses: { lan: 192.0.2.110 }\ncreate: { disk: 1GiB }\n'
const disks = { 'local-zfs': { zfspool: 'rpool/data', content: ['images', 'rootdir'] } }

function commitStorage(changed: object = {}, { keep, ids = ['safe'] }: { keep?: object; ids?: string[] } = {}): void {
  const { address, fingerprint } = server
  const pbs = { server: address, fingerprint, datastore: 'main', username: 'pve@pbs', encrypted: true, ...changed }
  const storage = { ...disks, ...Object.fromEntries(ids.map((id) => [id, { pbs, content: ['backup'] }])) }
  const service = { version: 9, watch: false, storage, backups: { storage: 'safe', keep } }
  user.commit({ 'services/proxmox.yaml': JSON.stringify(service), 'guests/wiki.yaml': `${wiki}backup: daily\n` })
}

/** Types the commands under a heading of the manual that match `which`, and adds their result to the last commit. */
async function typeFromManual(heading: string, which: RegExp, values: Readonly<Record<string, string>> = {}) {
  const section = readPage('docs/guides/storage-and-backups.md').split(`\n### ${heading}\n`)[1]?.split('\n##')[0] ?? ''
  const lines = [...section.matchAll(/^ *\$ (.*)/gm)].map(([, line = '']) => line).filter((line) => which.test(line))
  assert.ok(lines.length > 0, `"${heading}" has no such command`)
  for (const typed of lines) {
    const line = Object.entries(values).reduce((text, [from, to]) => text.replace(from, to), typed)
    const [, remote, rest = ''] = /^ssh root@\S+ '?([^|']+)'? ?(\|.*)?$/.exec(line) ?? []
    const received = join(user.lab, '../../received')
    if (remote !== undefined) writeFileSync(received, await sh(remote))
    const local = remote === undefined ? line : `cat ${received} ${rest}`
    user.shell(`set -o pipefail; ${local.replaceAll(/(?<=^|\| )quorate(?= )/g, quorate)}`)
  }
  user.shell('git add --all; git commit --amend --allow-empty --no-edit')
}

async function generateKey(): Promise<void> {
  await typeFromManual('Proxmox Backup Server', /safe\.key/)
}

/** As the API lists it. */
async function readRetention(): Promise<string> {
  const job = JSON.parse(await sh('pvesh get /cluster/backup/quorate-daily --output-format json')) as {
    'prune-backups': Record<string, string>
  }
  return Object.entries(job['prune-backups'])
    .map((pair) => pair.join('='))
    .toSorted()
    .join()
}

/** Backs up with the job's retention, as the scheduler would. */
async function runJob() {
  return await nodes.run('pve1', `vzdump 110 --storage safe --mode stop --prune-backups ${await readRetention()} 2>&1`)
}

async function reboot(): Promise<void> {
  await nodes.twin.powerOff('pve1')
  await nodes.twin.powerOn('pve1')
  await nodes.until('pve1', 'pct exec 110 -- true', 180)
}

test('a container is backed up with a key that Proxmox VE has generated, and status says that the lab lacks it', async () => {
  user = await createLabUser(null)
  const service = JSON.stringify({ version: 9, watch: false, storage: disks })
  writeLab(user.lab, { ...lanLab(1), 'services/proxmox.yaml': service, 'guests/wiki.yaml': wiki })
  nodes = await bootLab(user.lab, { preinstall: false })
  server = await startBackupServer(nodes, {
    places: ['main', 'main/old', 'archive'],
    accounts: {
      'pve@pbs': { password: 'first-password', roles: { main: 'DatastorePowerUser', archive: 'DatastorePowerUser' } },
      [token]: { password: 'token-value', roles: { main: 'DatastoreBackup' } },
    },
  })
  await user.trust(nodes)
  await user.quorate('secrets keygen')
  user.commit()
  await user.quorate('deploy --apply --adopt')
  await sh(`pvesm add pbs safe --server ${server.address} --fingerprint ${server.fingerprint} --datastore main \\
    --username pve@pbs --password first-password --encryption-key autogen
    echo 'echo first >/root/note' | pct enter 110; vzdump 110 --storage safe --mode stop`)
  firstKey = server.list()[0]?.fingerprint ?? 'none'
  assert.match(await say('status'), new RegExp(`needs the key ${firstKey.slice(0, 23)}[^]*not in the repository: safe`))
})

test('--adopt does not replace that key, and the manual stores it', async () => {
  commitStorage()
  setSecret('safe.password', 'first-password')
  await generateKey()
  assert.match(await say('deploy --apply --adopt --accept-loss backups@110', 4), '--accept-loss key@safe')
  await typeFromManual('Use an existing key', /./)
  await user.deploy('--adopt --accept-loss backups@110')
  assert.match(await say('status'), rebuildable)
})

test('a namespace with older backups is rolled back before the job can prune it', async () => {
  for (const place of ['main/old', 'archive'])
    for (let month = 1; month <= 24; month += 1) {
      const time = new Date(Date.now() - month * 31 * 86_400_000).toISOString()
      server.seed({ place, group: 'ct/110', time, owner: 'pve@pbs', fingerprint: null })
    }
  commitStorage({ namespace: 'old' })
  assert.match(await say('deploy --apply', 3), /its next run would remove safe:backup\/ct\/110[^]*backups@110/)
  assert.not.match(await sh('cat /etc/pve/storage.cfg'), 'namespace')
  revert()
})

test('a datastore that cannot be listed is not pruned, even after an edit of the job and a reboot', async () => {
  server.stop()
  commitStorage({ datastore: 'archive' })
  const paused = /quorate-daily\s+prunes\s+nothing/
  assert.match(await say('deploy --apply', 4), paused)
  await sh('pvesh set /cluster/backup/quorate-daily --storage safe --notes-template kept')
  await reboot()
  await server.start()
  assert.equal([await readRetention(), (await runJob()).exit, server.list('archive').length], ['keep-all=1', 0, 25])
  assert.match(await say('status'), paused)
  assert.match(await say('drift'), paused)
  assert.match(await say('deploy --apply', 4), '--accept-loss backups@110')
})

test('the revert needs no option, and the job prunes again', async () => {
  revert()
  await user.deploy()
  assert.is(await readRetention(), usual)
  assert.not.match(await sh('cat /etc/pve/jobs.cfg'), 'comment')
})

test('a token that may not prune backs up with keep-all, once it owns the backups as the plan says', async () => {
  commitStorage({ username: token }, { keep: { all: true } })
  setSecret('safe.password', 'token-value')
  assert.match(await say('plan --base HEAD~1'), /owned\s+by\s+pve@pbs/)
  user.commit()
  await user.quorate('deploy --apply')
  assert.match((await runJob()).stdout, 'backup owner check failed')
  server.changeOwner('main', 'ct/110', token)
})

const asToken = (changed: object = {}, ids = ['safe']) =>
  commitStorage({ username: token, ...changed }, { keep: { all: true }, ids })

test('with "encrypted: false", backups stay encrypted, and nothing advises removing the key', async () => {
  asToken({ encrypted: false })
  assert.match(await say('deploy --apply'), 'backups on "safe" are encrypted with')
  assert.equal(
    [(await runJob()).exit, server.list('main').map(({ fingerprint }) => fingerprint)],
    [0, [firstKey, firstKey]],
  )
  assert.match(await say('status'), 'not in the repository: safe')
  assert.not.match(await say('secrets check'), /remove|unused/)
  revert()
})

test('a key is replaced only if the loss is accepted, and stays on the node', async () => {
  user.commit()
  await generateKey()
  // The key is no longer one of the lab's files, so it takes --adopt.
  assert.match(await say('deploy --apply --adopt', 4), /needed\s+for\s+2\s+backups/)
  await user.deploy('--adopt --accept-loss key@safe')
  assert.match(await sh(`cat /etc/pve/priv/storage/${firstKey}.enc`), firstKey)
  assert.match(await say('status'), `needs the key ${firstKey.slice(0, 23)}`)
})

test('the manual restores a lost container with the old key', async () => {
  await sh('pct stop 110; pct destroy 110')
  assert.match(await say('restore wiki', 4), /Restore\s+with\s+an\s+old\s+key/)
  asToken({}, ['safe', 'safe-old'])
  await typeFromManual('Replace a key', /password/)
  await typeFromManual('Restore with an old key', /^ssh/, { '0e:ab:d4:46': firstKey.slice(0, 11) })
  await user.quorate('deploy --apply --without wiki')
  assert.match(await say('restore wiki --apply'), /restoring\s+safe-old:backup[^]*traffic\s+control/)
  assert.is(await sh('pct exec 110 -- cat /root/note'), 'first')
  assert.match(await say('status'), rebuildable)
})

test('a lost lab is rebuilt from its encrypted backups, and holds after a reboot', async () => {
  await sh("echo 'echo second >/root/note' | pct enter 110")
  assert.is((await runJob()).exit, 0)
  const backups = server.list()
  assert.is.not(backups.at(-1)?.fingerprint, firstKey)
  await nodes.reinstall(nodes.names)
  await server.installClient()
  cloneAgain(user)
  await typeRebuildSteps(/^3\./, user, nodes)
  // The old key comes from git this time.
  setSecret('safe-old.key', 'x'.repeat(100))
  await typeFromManual('Restore with an old key', /earlier/, { COMMIT: 'HEAD~3' })
  await user.quorate('rebuild --off-for-good --apply')
  await reboot()
  assert.is(await sh('pct exec 110 -- cat /root/note'), 'second')
  assert.equal([server.list(), await readRetention()], [backups, 'keep-all=1'])
  const status = await say('status')
  assert.ok(status.includes(rebuildable) && !status.includes('older backups need'), status)
  await assertIdle(user)
})

test.after(async () => {
  server.stop()
  await nodes.twin.close()
})
test.run()
