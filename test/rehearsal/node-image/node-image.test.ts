/**
 * Tests what "rehearse --node-image" computes before it boots anything. test/proxmox/rehearsal.test.ts boots the nodes.
 */
import { spawnSync } from 'node:child_process'
import { mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import * as assert from 'uvu/assert'
import { FailureError } from '../../../scripts/lib/failure.ts'
import { listRehearsalTestDoubles } from '../../../scripts/lib/rehearsal/limitations.ts'
import {
  nestedGuestNspawnArgs,
  removePathsFromMachineRootfs,
  writeFilesIntoMachineRootfs,
} from '../../../scripts/lib/rehearsal/machines/machine.ts'
import { inspectNodeImage, pveNodeImageOverlayFiles } from '../../../scripts/lib/rehearsal/node-image/image.ts'
import {
  adaptGuestsForRealPveRehearsal,
  zfsDatasetsByStorage,
} from '../../../scripts/lib/rehearsal/node-image/adapt-rehearsal.ts'
import type { RehearsalRequest } from '../../../scripts/lib/rehearsal/request.ts'
import { renderGuestLab } from '../../deployment/labs/guest-lab.ts'
import { repositoryRoot } from '../../conventions/source-tree.ts'
import { suiteWithFolder } from '../../tools/folders.ts'
import { nodeTypeScriptArgs } from '../../tools/typescript.ts'

const test = suiteWithFolder('a node image')

function write(root: string, path: string, text = ''): void {
  mkdirSync(dirname(join(root, path)), { recursive: true })
  writeFileSync(join(root, path), text)
}

function imageIn(root: string, without: readonly string[] = []): string {
  const programs = ['bin/perl', 'bin/pmxcfs', 'bin/pveam', 'bin/pvecm', 'bin/pvesh', 'sbin/pct', 'sbin/qm', 'sbin/sshd']
  for (const program of programs.filter((each) => !without.includes(each))) write(root, `usr/${program}`)
  const status = 'Package: tinc\nStatus: hold ok installed\n\nPackage: haproxy\nStatus: deinstall ok config-files\n'
  write(root, 'var/lib/dpkg/status', status)
  write(root, 'usr/share/perl5/PVE/pvecfg.pm', "sub version {\n    return '9.2.11';\n}\n")
  return root
}

async function failureOf(work: Promise<unknown>): Promise<FailureError> {
  const error = await work.then(
    () => null,
    (thrown: unknown) => thrown,
  )
  assert.instance(error, FailureError)
  return error as FailureError
}

test('an unusable image is refused with exit code 2 and the reason', async ({ folder }) => {
  const cases = [
    [join(folder, 'absent'), [], 'does not exist'],
    ['/', [], 'is the running system'],
    [imageIn(join(folder, 'a,upperdir=b')), [], 'has a comma'],
    [imageIn(join(folder, 'debian'), ['bin/pmxcfs', 'bin/pvecm']), [], 'does not contain pmxcfs, pvecm'],
    [imageIn(join(folder, 'whole')), ['haproxy', 'keepalived', 'tinc'], 'needs (haproxy, keepalived)'],
  ] as const
  for (const [path, packages, reason] of cases) {
    const { exit, failure } = await failureOf(inspectNodeImage(path, packages))
    assert.is(exit, 2)
    assert.match(failure.what, reason)
  }
})

test('only a program that the image lacks gets a test double, and the report names it', async ({ folder }) => {
  const image = await inspectNodeImage(imageIn(folder, ['sbin/qm']), ['tinc'])
  assert.is(image.version, '9.2.11')
  const realNodes = { image, storage: '', datasets: [], files: {} }
  const paths = pveNodeImageOverlayFiles(realNodes).map(({ path }) => path)
  assert.equal(
    paths.filter((path) => /\/(qm|pct|pvecm|pvesh|pveam|pve-cluster\.service)$/.test(path)),
    ['/usr/sbin/qm'],
  )
  const lab = renderGuestLab()
  const simulated = listRehearsalTestDoubles({
    before: lab,
    after: lab,
    realNodes,
  } as unknown as RehearsalRequest).join('\n')
  assert.match(simulated, 'qm: not in the node image')
  assert.not.match(simulated, 'pvecm')
})

test('a node gets no device but loop devices, and cannot load modules or set the clock', () => {
  const options = nestedGuestNspawnArgs({ diskMib: 1, removed: [], writable: {}, readOnly: {} })
  assert.equal(
    options.filter((option) => option.includes('/dev/') && !option.startsWith('--bind=/dev/loop')),
    [],
  )
  assert.not.match(options.join(' '), /=all|SYS_MODULE|SYS_TIME|SYS_RAWIO/)
})

test('a symbolic link in the image never causes a write outside the image', async ({ folder }) => {
  const [root, outside] = [join(folder, 'root'), join(folder, 'outside')]
  write(outside, 'authorized_keys', 'mine\n')
  mkdirSync(join(root, 'root/.ssh'), { recursive: true })
  symlinkSync(join(outside, 'authorized_keys'), join(root, 'root/.ssh/authorized_keys'))
  symlinkSync(outside, join(root, 'etc'))
  await writeFilesIntoMachineRootfs(root, [{ path: '/root/.ssh/authorized_keys', mode: 0o600, content: 'ours\n' }])
  assert.is(readFileSync(join(root, 'root/.ssh/authorized_keys'), 'utf8'), 'ours\n')
  await failureOf(writeFilesIntoMachineRootfs(root, [{ path: '/etc/ssh/key', mode: 0o600, content: '' }]))
  await failureOf(removePathsFromMachineRootfs(root, ['/etc/authorized_*']))
  assert.equal(readdirSync(outside), ['authorized_keys'])
  assert.is(readFileSync(join(outside, 'authorized_keys'), 'utf8'), 'mine\n')
})

test('containers keep a ZFS storage and get a directory for any other, and VMs are not created', () => {
  const guest = (type: string, vmid: number, create: string) =>
    `type: ${type}\nvmid: ${vmid}\nnode: pve1\naddresses: { public: 192.0.2.${vmid} }\ncreate: { ${create} }\n`
  const lab = renderGuestLab({
    'services/proxmox.yaml': 'version: 9\nstorage:\n  tank: { zfspool: tank/guests, content: [rootdir, images] }\n',
    'guests/wiki.yaml': guest('lxc', 110, 'storage: local-lvm, mounts: { /data: { disk: 1GiB } }'),
    'guests/blog.yaml': guest('lxc', 111, 'storage: tank'),
    'guests/app.yaml': guest('vm', 120, 'image: "local:import/debian.qcow2"'),
  })
  const { guests = {}, hosts } = adaptGuestsForRealPveRehearsal(lab, [])
  assert.equal([...zfsDatasetsByStorage(lab)], [['tank', 'tank/guests']])
  assert.equal(Object.keys(guests), ['blog', 'wiki'])
  assert.match(guests['wiki']?.commands[0]?.join(' ') ?? '', '--rootfs rehearsal:8 --mp0 rehearsal:1,mp=/data')
  assert.match(guests['blog']?.commands[0]?.join(' ') ?? '', '--rootfs tank:8')
  assert.is(hosts['app']?.way.guest, undefined)
  assert.match(JSON.stringify(lab.hosts['pve1']?.parts), '120.conf')
  assert.not.match(JSON.stringify(hosts['pve1']?.parts), '120.conf')
  assert.equal(adaptGuestsForRealPveRehearsal(lab, ['pct', 'qm']), lab)
})

test('npm run test:proxmox fails with a message if QUORATE_PVE_ROOT is not set', () => {
  const env = { ...process.env, QUORATE_PVE_ROOT: '' }
  const { status, stdout } = spawnSync(
    process.execPath,
    nodeTypeScriptArgs(join(repositoryRoot, 'test/proxmox/run.ts')),
    { env },
  )
  assert.is(status, 1)
  assert.match(stdout.toString(), /^QUORATE_PVE_ROOT is not set\n[^]*0 passed, 1 failed, 0 skipped\n$/)
})

test.run()
