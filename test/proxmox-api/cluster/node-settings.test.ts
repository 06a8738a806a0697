/** What a node keeps, and what it loses, when it joins or leaves a cluster. */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { pveConfigFileNames, type PveConfigFiles } from '../../../scripts/lib/proxmox/cluster/config/config-files.ts'
import { predictPrunedBackups, parseBackupRetention } from '../../../scripts/lib/proxmox/cluster/config/retention.ts'
import {
  planJoinSettings,
  saveJoinSettings,
  type PveNodeSettings,
} from '../../../scripts/lib/proxmox/cluster/join-settings.ts'
import { useAndClose } from '../../tools/closing.ts'
import { createLocalHost, type LocalHost } from '../../deployment/local-host.ts'
import { rawWrite } from '../../deployment/raw-calls.ts'

const empty = Object.fromEntries(pveConfigFileNames.map((name) => [name, ''])) as PveConfigFiles
const settingsOf = (node: string, files: Partial<PveConfigFiles>, keys: readonly string[] = []): PveNodeSettings => ({
  node,
  config: { ...empty, ...files },
  keys,
  files: [],
})
const zfs = 'zfspool: local-zfs\n\tpool rpool/data\n\tsparse\n'
const dir = (id: string, path = `/srv/${id}`) => `dir: ${id}\n\tpath ${path}\n`

test('identically installed nodes join without objections, and their storage is restricted to them', () => {
  const installed = (node: string) =>
    settingsOf(node, {
      'storage.cfg': `${dir('local', '/var/lib/vz')}\n${zfs}`,
      'user.cfg': 'user:root@pam:1:0:::a@example.org:::\n',
    })
  const { addedStorages, objections } = planJoinSettings(settingsOf('pve1', {}), [installed('pve2'), installed('pve3')])
  assert.equal(objections, [])
  assert.equal(
    [...addedStorages.values()].map((all) => all.map(({ text }) => text)),
    [[`${zfs}\tnodes pve2,pve3\n`], []],
  )
})

test("a joining node's conflicting storage ID, users, permissions and keys are reported, and never merged", () => {
  const cluster = settingsOf(
    'pve1',
    { 'storage.cfg': dir('four', '/other'), 'user.cfg': 'user:anna@pve:1:0::::::\n' },
    ['ssh-rsa AAAA anna'],
  )
  const users =
    'user:anna@pve:1:0::::::\nuser:carl@pve:1:0::::::\ntoken:carl@pve!ci:0:1::\nacl:1:/:anna@pve:Administrator:\n'
  const { addedStorages, objections } = planJoinSettings(cluster, [
    settingsOf('pve4', { 'storage.cfg': dir('four'), 'user.cfg': users }, ['ssh-rsa AAAA laptop', 'ssh-rsa CCCC carl']),
  ])
  assert.equal([addedStorages.get('pve4'), objections[0]?.accept], [[], 'settings@pve4'])
  assert.equal(objections[0]?.what.split(': ')[1]?.split(', '), [
    'the storage "four" (dir /srv/four; in the cluster this ID is dir /other)',
    'the user carl@pve',
    'the token carl@pve!ci',
    'the role Administrator of anna@pve on /',
    "root's SSH key …CCCC (carl)",
  ])
})

const call = ({ session }: LocalHost, verb: string, input: readonly string[][] = []) =>
  rawWrite(session, 'host', verb, [], input, 90_000)

/** Stopping pve-cluster empties /etc/pve, as it is once its database is gone. HA releases the watchdog when its LRM stops. */
async function member(files: Readonly<Record<string, string>>): Promise<LocalHost> {
  const host = await createLocalHost()
  for (const [name, text] of Object.entries({ '.version': '', ...files })) host.write(`/etc/pve/${name}`, text)
  for (const unit of ['corosync', 'pve-cluster', 'pve-ha-lrm']) host.write(`/units/${unit}`, '')
  for (const folder of ['run/watchdog-mux.active', 'etc/corosync']) mkdirSync(join(host.root, folder))
  host.replace('pvecm', 'exit 0')
  host.replace(
    'systemctl',
    `cd '${host.root}'; [ "$1" != --no-block ] || shift
case "$1 $2" in
'stop pve-ha-lrm') rmdir run/watchdog-mux.active ;;
'stop corosync') [ ! -e run/watchdog-mux.active ] || : >was-reset ;;
'stop pve-cluster') rm -r etc/pve; mkdir etc/pve ;;
esac
case $1 in is-active) [ -e "units/$2" ] ;; stop) rm -f "units/$2" ;; start) : >"units/$2" ;; esac`,
  )
  return host
}

const own = { 'storage.cfg': dir('four'), 'user.cfg': 'user:carl@pve:1:0::::::\n', 'priv/storage/four.enc': 'key\n' }
const plan = planJoinSettings(settingsOf('pve1', {}), [settingsOf('host', own)])

test("after a join, the node's storage and its key are added to the cluster exactly once", () =>
  useAndClose(member(own), async (host) => {
    await saveJoinSettings(host.session, 'host', plan)
    rmSync(join(host.root, 'etc/pve'), { recursive: true })
    host.write('/etc/pve/storage.cfg', zfs)
    writeFileSync(join(host.root, 'etc/pve/corosync.conf'), '')
    for (let time = 0; time < 2; time += 1) await call(host, 'cluster-settled')
    assert.is(host.read('/etc/pve/storage.cfg'), `${zfs}\n${dir('four')}\tnodes host\n\n`)
    assert.equal([host.read('/etc/pve/priv/storage/four.enc'), host.read('/etc/pve/user.cfg')], ['key\n', null])
    assert.is(host.read('/var/lib/quorate/adopted/before-join.1/user.cfg'), own['user.cfg'])
  }))

test("a failed join restores the node's own settings", () =>
  useAndClose(member(own), async (host) => {
    await saveJoinSettings(host.session, 'host', plan)
    await call(host, 'cluster-leave', [['joined', 'host']])
    for (const [name, text] of Object.entries(own)) assert.is(host.read(`/etc/pve/${name}`), text)
  }))

test("a leaving node stops HA before corosync, and keeps its storage and the administrators' SSH keys", () => {
  const nfs = (id: string, nodes = '') => `nfs: ${id}\n\texport /${id}\n${nodes}`
  const storages = [
    zfs,
    `${dir('theirs')}\tnodes pve1\n`,
    `${dir('both')}\tnodes pve1,host\n`,
    nfs('all'),
    nfs('mine', '\tnodes host\n'),
  ]
  const files = {
    'storage.cfg': storages.join('\n'),
    'corosync.conf': '    name: pve1\n    name: host\n',
    'priv/authorized_keys': 'ssh-rsa AAAA root@pve1\nssh-rsa BBBB root@laptop\n',
  }
  return useAndClose(member(files), async (host) => {
    await call(host, 'cluster-leave', [['node', 'host']])
    assert.equal([host.read('/was-reset'), host.read('/units/pve-ha-lrm')], [null, ''])
    assert.is(host.read('/etc/pve/storage.cfg'), `${[zfs, dir('both'), nfs('mine')].join('\n')}\n`)
    assert.is(host.read('/etc/pve/priv/authorized_keys'), 'ssh-rsa BBBB root@laptop\n')
  })
})

test("the cluster revokes a leaving node's key under any name, and never the deployer's", () =>
  useAndClose(
    member({ 'priv/authorized_keys': 'ssh-rsa AAAA renamed\nssh-rsa BBBB root@pve4\nssh-rsa CCCC anna\n' }),
    async (host) => {
      await call(host, 'cluster-revoke', [
        ['server', 'pve4'],
        ['own', 'BBBB'],
        ['key', 'AAAA'],
      ])
      assert.is(host.read('/etc/pve/priv/authorized_keys'), 'ssh-rsa BBBB root@pve4\nssh-rsa CCCC anna\n')
      assert.is(host.read('/var/lib/quorate/adopted/authorized_keys.pve4'), 'ssh-rsa AAAA renamed\n')
    },
  ))

test('each retention period counts only the backups that the shorter periods do not cover', () => {
  const day = (date: string) => Date.parse(`${date}T02:00:00Z`) / 1000
  // A Wednesday and a Tuesday, the Sunday and Saturday before, and earlier months.
  const dates = ['2026-03-11', '2026-03-10', '2026-03-08', '2026-03-07', '2026-02-20', '2026-02-01', '2026-01-05']
  const pruned = predictPrunedBackups(
    dates.map(day),
    parseBackupRetention('keep-daily=1,keep-weekly=1,keep-monthly=1'),
    (time) => time,
  )
  assert.equal(pruned, ['2026-03-10', '2026-03-07', '2026-02-01', '2026-01-05'].map(day))
  assert.equal(
    predictPrunedBackups(dates.map(day), parseBackupRetention('keep-all=1'), (time) => time),
    [],
  )
})

test.run()
