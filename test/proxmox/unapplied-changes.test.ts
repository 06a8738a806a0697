/** On one real node, a change of a container or of a command is applied, or stays visible until it is. */
import * as assert from 'uvu/assert'
import { assertIdle } from './harness/lost-lab.ts'
import { bootLab, lanLab, writeLab, type ProxmoxNodes } from './harness/nodes.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { createLabUser, type LabUser } from './harness/user.ts'

const test = sequentialSuite('unapplied changes')
let user: LabUser
let nodes: ProxmoxNodes

const sh = (script: string) => nodes.sh('pve1', script)
const inside = (script: string) => sh(`pct exec 130 -- sh -c '${script}'`)
const run = async (line: string, exit: number) => (await user.quorate(line, exit)).output.replaceAll(/\s+/g, ' ')

function formatGuest({ address = '192.0.2.130', disk = '1GiB', keys = {} } = {}): string {
  const create = { storage: 'local-zfs', disk: '1GiB', mounts: { '/srv/mail': { disk, storage: 'files' } }, ...keys }
  return JSON.stringify({ type: 'lxc', vmid: 130, node: 'pve1', addresses: { lan: address }, create })
}

function formatItem(word: string): string {
  const onChange = [{ run: ['sh', '-c', `echo ${word} >>/root/commands`] }]
  return JSON.stringify({ motd: { hosts: ['pve1'], layer: 'monitoring', files: ['/etc/motd.d/lab'], onChange } })
}

const first = { 'guests/mail.yaml': formatGuest(), 'services/custom.yaml': formatItem('first') }

test('a container is created', async () => {
  user = await createLabUser(null)
  writeLab(user.lab, {
    ...lanLab(1),
    'services/proxmox.yaml': 'version: 9\nstorage: { files: { dir: /var/lib/vz/files, content: [rootdir] } }\n',
    'files/all/etc/motd.d/lab': 'Welcome\n',
    ...first,
  })
  nodes = await bootLab(user.lab)
  await user.trust(nodes)
  user.commit()
  await user.quorate('deploy --apply')
  await inside('echo 192.0.2.130 printer >>/etc/hosts; echo letter >/srv/mail/inbox')
})

test('a new address and a new command are applied, and "privileged" is drift', async () => {
  const keys = { privileged: true, cores: 1, boot: false, options: { protection: true } }
  user.commit({
    'guests/mail.yaml': formatGuest({ address: '192.0.2.131', keys }),
    'services/custom.yaml': formatItem('second'),
  })
  assert.match(await run('deploy --apply', 0), 'mail is unprivileged')
  assert.is(await inside('hostname -i'), '192.0.2.131')
  assert.is(await inside('grep printer /etc/hosts'), '192.0.2.130 printer')

  assert.match(await run('deploy --apply', 0), /mail is unprivileged.*nothing was written/)
  assert.match(await run('drift', 1), 'mail is unprivileged')
  assert.is(await sh('cat /root/commands'), 'first\nsecond')
})

test('a revert restores both, and what it leaves is drift until the advice is followed', async () => {
  user.commit(first)
  await user.quorate('deploy --apply')
  assert.is(await inside('hostname -i'), '192.0.2.130')
  assert.is(await sh('cat /root/commands'), 'first\nsecond\nfirst')

  const { unapplied } = JSON.parse((await user.quorate('drift --json', 1)).stdout) as { unapplied: { next: string }[] }
  const commands = unapplied.map(({ next }) => next.replace(/.*run on pve1: /, '')).toSorted()
  assert.equal(commands, ['pct set 130 --delete cores', 'pct set 130 --delete protection', 'pct set 130 --onboot 1'])
  await sh(commands.join(' && '))
  await user.quorate('deploy --apply')
  await assertIdle(user)
})

test('a renamed container has its new name without a restart', async () => {
  user.commit({ 'guests/mail.yaml': null, 'guests/post.yaml': formatGuest() })
  await user.quorate('deploy --apply')
  assert.is(await inside('hostname; cat /etc/hostname; hostname -i'), 'post\npost\n192.0.2.130')
})

test('a file system that did not grow is drift, until a later deployment has grown it', async () => {
  const readGibibytes = async () => Math.round(Number(await inside('df -m --output=size /srv/mail | tail -n 1')) / 1024)
  await sh('mv /usr/sbin/resize2fs /root/')
  user.commit({ 'guests/post.yaml': formatGuest({ disk: '2GiB' }) })
  assert.match(await run('deploy --apply', 3), /file system on mp0 of guest 130 did not grow/)
  assert.match(await run('drift', 1), 'its file system has not')
  assert.is(await readGibibytes(), 1)

  // Only a node with CAP_SYS_RESOURCE may grow a mounted file system.
  await sh('mv /root/resize2fs /usr/sbin/')
  assert.match(await run('deploy --apply', 0), /grew its file system|Permission denied to resize/)
  await sh('pct shutdown 130')
  await user.quorate('deploy --apply')
  await sh('pct start 130')
  assert.equal([await readGibibytes(), await inside('cat /srv/mail/inbox')], [2, 'letter'])
  await assertIdle(user)
})

test.after(() => nodes.twin.close())
test.run()
