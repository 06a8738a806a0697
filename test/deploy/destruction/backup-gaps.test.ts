/** The data that a final backup would lack. The real scan runs on folders. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parseGuestConfig } from '../../../renderers/shared/formats/parse-guest-config.ts'
import { describeOmission, listContainerVolumes } from '../../../scripts/lib/proxmox/guests/backup/omitted-files.ts'
import { scanVolume } from '../../../scripts/lib/proxmox/guests/backup/scan-volume.ts'
import { container, vm, withBackupNode } from './backup-node.ts'

const privileged = container.replace('unprivileged: 1\n', '')
const mount = (index: number, path: string) => `mp${index}: fast:vm-130-disk-${index + 1},mp=${path},backup=1\n`
const inVolume = (index: number, script: string) => `cd "$(pvesm path fast:vm-130-disk-${index})"; ${script}`
const onServer = { backupStorage: 'vault' }

test('an ordinary container passes, with empty folders below its mounts and in lost+found', () =>
  withBackupNode(async (node) => {
    node.sh(inVolume(0, 'mkdir -p srv/data/a/b srv/database media etc; mkdir -m 700 lost+found; mkfifo srv/data/pipe'))
    node.sh(inVolume(0, "touch etc/passwd srv/database/table media/film; printf '# none\\n\\n' >.pxarexclude"))
    node.sh(inVolume(1, 'mkdir -p lost+found/#12; touch file; ln -s /nowhere link'))
    const config = `${container}${mount(0, '/srv/data')}mp1: /tank/films,mp=/media\n`
    assert.equal([await node.findObstacles(config), await node.findObstacles(config, onServer)], ['', ''])
  }))

test('files that another volume covers are refused', () =>
  withBackupNode(async (node) => {
    node.sh(inVolume(0, "mkdir -p 'var/old mail/new'; echo text >'var/old mail/new/1'"))
    const found = await node.findObstacles(container + mount(0, 'var//old mail/'))
    assert.match(found, 'lack the files of rootfs that another volume covers (such as /var/old mail/new/1')
    assert.match(found, "umount -R '/var/lib/lxc/130/rootfs/var/old mail'")
  }))

test('a volume covers those with lower numbers, also after a pending change', () => {
  const listCovered = (text: string) =>
    listContainerVolumes(parseGuestConfig(container + text)).map(({ covered }) => covered)
  assert.equal(listCovered(mount(10, '/a/b') + mount(2, '/a')), [['/a', '/a/b'], ['/b'], []])
  assert.equal(listCovered(mount(0, '/a/b') + mount(1, '/a')), [['/a/b', '/a'], ['/'], []])
  assert.equal(listCovered(`${mount(0, '/a')}${mount(1, '/ab')}[pve:pending]\n${mount(0, '/c')}`), [
    ['/c', '/ab'],
    [],
    [],
  ])
})

test('files in a folder named lost+found are refused if the container has an ID map', () =>
  withBackupNode(async (node) => {
    node.sh(inVolume(1, 'mkdir -p a/lost+found/b; touch "a/lost+found/b/two\nlines"'))
    assert.match(await node.findObstacles(container + mount(0, '/srv')), 'such as /srv/a/lost+found/b/two?lines')
    assert.is(await node.findObstacles(privileged + mount(0, '/srv')), '')
  }))

test('a .pxarexclude file is refused only for a backup server', () =>
  withBackupNode(async (node) => {
    node.sh(inVolume(0, "mkdir -p home/eva; printf '# large\\n/videos\\n' >home/eva/.pxarexclude"))
    assert.match(await node.findObstacles(container, onServer), 'the files that /home/eva/.pxarexclude excludes')
    assert.is(await node.findObstacles(container), '')
  }))

test("a private file is refused unless the container's ID map has its owner and its group", () =>
  withBackupNode(async (node) => {
    const [uid, gid] = node.sh(inVolume(0, 'touch key; chmod 600 key; /usr/bin/stat -c "%u %g" key')).split(' ')
    const withMap = (...lines: string[]) => container + lines.map((line) => `lxc.idmap: ${line}\n`).join('')
    const ownUser = ['u 0 900000 5', 'g 0 900000 5', `u 5 ${uid} 1`]
    assert.match(await node.findObstacles(withMap(...ownUser), onServer), 'root cannot read (such as /key')
    assert.is(await node.findObstacles(withMap(...ownUser, `g 5 ${gid} 1`)), '')
  }))

test('the scan reports the names of extended attributes', () =>
  withBackupNode(async (node) => {
    // Only root could set an attribute that a backup drops, so the system call is replaced.
    const names = String.raw`$_[1] eq "./b" ? "user.a\0security.NTACL\0" : ""`
    const override = `BEGIN { *CORE::GLOBAL::syscall = sub { $_[2] = ${names}; length $_[2] } }`
    node.replace('perl', `exec /usr/bin/perl -e '${override}' "$@"`)
    node.sh(inVolume(0, 'touch a b'))

    const { findings } = await scanVolume(node.session, 'host', {
      source: 'fast:vm-130-disk-0',
      idMap: [],
      covered: [],
    })
    assert.equal(
      findings.map(({ detail }) => detail),
      ['user.*', 'security.NTACL'],
    )
    assert.match(await node.findObstacles(container), 'the extended attribute security.NTACL (on /b)')
  }))

test('an extended attribute is refused if the backup drops it, unless it is only a label', () => {
  const names = [
    'user.*',
    'security.capability',
    'system.posix_acl_default',
    'security.selinux',
    'security.NTACL',
    'trusted.overlay.opaque',
    'security.other',
  ]
  const listRefused = (config: string, isOnServer: boolean) => {
    const [volume] = listContainerVolumes(parseGuestConfig(config))
    const backup = { node: 'host', vmid: 130, isOnServer }
    return names.filter(
      (detail) => describeOmission(backup, volume!, { kind: 'attribute', detail, path: '/a' }) !== null,
    )
  }
  assert.equal(listRefused(privileged, false), names.slice(4))
  assert.equal(listRefused(container, true), names.slice(5))
  assert.equal(listRefused(privileged, true), names.slice(6))
})

test('ZFS snapshots and child datasets are refused, except those of replication and of the rescue', () =>
  withBackupNode(async (node) => {
    const config = vm.replace('fast:', 'tank:base-900-disk-0/')
    const harmless = ['0@__replicate_130-0_17__', '0@quorate-boot-17', '01@daily']
    const writeZfs = (names: string[]) =>
      node.write('run/sim/zfs', names.map((name) => `tank/guests/vm-130-disk-${name}\n`).join(''))
    writeZfs(harmless)
    assert.is(await node.findObstacles(config), '')

    writeZfs([...harmless, '0@autosnap_1', '0/child'])
    const named =
      'the ZFS snapshot tank/guests/vm-130-disk-0@autosnap_1, the ZFS dataset tank/guests/vm-130-disk-0/child:'
    assert.match(await node.findObstacles(config), `would lack ${named}`)
    assert.is(await node.findObstacles(config, { backupStorage: undefined } as never), '')
  }))

test('an excluded or unused volume, a snapshot and the exclusions of the node are refused', () =>
  withBackupNode(async (node) => {
    node.write('etc/vzdump.conf', 'exclude-path: /cache\n')
    const more = 'mp0: fast:vm-130-disk-1,mp=/a\nunused0: fast:vm-130-disk-2\n[friday]\n'
    assert.match(await node.findObstacles(container + more), /lack mp0 .*unused0 .*"friday".*vzdump.conf/)
  }))

test('a volume that cannot be looked through is refused', () =>
  withBackupNode(async (node) => {
    node.replace('pvesm', 'echo no such volume >&2; exit 2')
    assert.match(
      await node.findObstacles(container),
      /not known whether its final backup would be complete.*no such volume/,
    )
  }))

test.run()
