/** Which changes the plan reports as acting only at the next boot. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import type { HostAction } from '../../../renderers/renderer.ts'
import { findRootParameter, grubCommandLine } from '../../../renderers/shared/boot/kernel-command-line.ts'
import { listLabChangeEffects } from '../../../scripts/lib/analysis/effects.ts'
import { listRenderedFileChanges } from '../../../scripts/lib/bundle/compare.ts'
import { renderLab } from '../../../scripts/lib/bundle/render.ts'
import { buildPlanJsonOutput } from '../../../scripts/lib/review/rollout-document.ts'
import { planRollout } from '../../../scripts/lib/rollout/plan.ts'
import { assertContract } from '../../contracts/contract.ts'
import type { GitLabFiles } from '../../deployment/labs/git-lab.ts'
import { parseValidLab } from '../../definition/valid-lab.ts'
import { labValuesToSources } from '../../settings/lab-files.ts'
import { command, labWithItem } from './boot-lab.ts'

function render(files: GitLabFiles) {
  const lab = parseValidLab(labValuesToSources(files))
  return { lab, rendering: renderLab(lab, renderers, {}).rendering }
}

function bootEffects(from: GitLabFiles, to: GitLabFiles) {
  const [before, after] = [render(from), render(to)]
  const changes = listRenderedFileChanges(before.rendering, after.rendering)
  const plan = planRollout(before.rendering, after.rendering, changes, renderers, { last: [] })
  if (plan.kind === 'refused') throw new Error(JSON.stringify(plan))
  const effects = listLabChangeEffects({ before: before.lab, after: after.lab, rollout: plan.rollout, renderers })
  assertContract('rollout', buildPlanJsonOutput(plan, before.rendering.hosts, after.rendering, effects))
  return effects.filter(({ kind, severity }) => kind === 'next-boot' && severity === 'notice')
}

const subjects = (from: GitLabFiles, to: GitLabFiles) => bootEffects(from, to).map(({ subject }) => subject)
const empty = labWithItem({})
const dropIn = '/etc/systemd/system/networking.service.d/wait.conf'

test('the plan reports a boot file only for the commit that adds or changes it', () => {
  const paths = [
    '/etc/crypttab',
    '/etc/default/grub',
    '/etc/default/grub.d/serial.cfg',
    '/etc/fstab',
    '/etc/initramfs-tools/modules',
    '/etc/kernel/cmdline',
    '/etc/modprobe.d/zfs.conf',
    '/etc/modules',
    '/etc/systemd/network/10-wan.link',
    dropIn,
    '/etc/systemd/system/srv.mount',
    '/etc/udev/rules.d/70-net.rules',
  ]
  const lab = (text: string, more = {}) =>
    labWithItem({ ...Object.fromEntries(paths.map((path) => [path, text])), ...more })
  assert.equal(subjects(empty, lab('one\n')), paths)
  assert.equal(subjects(lab('one\n'), lab('two\n')), paths)
  assert.equal(
    subjects(lab('one\n'), lab('one\n', { '/etc/issue': 'x\n', '/etc/systemd/system/app.service': 'x\n' })),
    [],
  )
})

test('a boot file that is removed from the lab is reported only if it is deleted from the host', () => {
  assert.equal(subjects(labWithItem({ '/etc/modprobe.d/a.conf': 'x\n', [dropIn]: 'x\n' }), empty), [dropIn])
})

test('a boot file is not reported if the step already applies it completely', () => {
  const rows: readonly (readonly [string, HostAction, boolean, string?])[] = [
    ['/etc/sysctl.d/a.conf', command('sysctl --system'), false],
    ['/etc/modules-load.d/a.conf', { unit: 'systemd-modules-load.service', do: 'restart' }, false],
    ['/etc/systemd/network/a.network', command('networkctl reload'), false],
    ['/etc/systemd/network/a.network', command('systemctl enable systemd-networkd'), true],
    ['/etc/systemd/network/a.link', command('networkctl reload'), true],
    ['/etc/udev/rules.d/a.rules', command('udevadm trigger'), false],
    ['/etc/udev/rules.d/a.rules', command('udevadm trigger'), true, 'SUBSYSTEM=="net", NAME="wan"\n'],
    ['/etc/fstab', command('mount -a'), true],
    [dropIn, command('systemctl restart networking'), false],
    [dropIn, command('systemctl reload networking'), true],
  ]
  for (const [path, act, counts, text = '# x\n'] of rows)
    assert.is(
      subjects(empty, labWithItem({ [path]: text }, { onChange: [act] })).includes(path),
      counts,
      `${path} ${JSON.stringify(act)}`,
    )
})

test('a unit that is enabled, disabled or masked without --now is reported, in any command syntax', () => {
  const rows: readonly (readonly [HostAction, ...string[]])[] = [
    [{ unit: 'app.service', do: 'enable' }, 'app.service'],
    [command('systemctl enable --now app')],
    [command('systemctl disable --now app')],
    [command('/bin/systemctl --now disable sshd ssh.socket'), 'ssh.service', 'ssh.socket'],
    [command('systemctl mask --runtime ssh')],
    [command('echo systemctl mask ssh')],
    [{ run: ['sh', '-ec', 'true && systemctl mask "networking" 2>/dev/null || :'] }, 'networking.service'],
  ]
  for (const [act, ...units] of rows) {
    assert.equal(subjects(empty, labWithItem({ '/etc/a': 'x\n' }, { onChange: [act] })), units)
    assert.equal(subjects(labWithItem({ '/etc/a': 'x\n' }, { onRemove: [act] }), empty), units)
  }
})

test('the plan names the command that the boot loader needs, unless the item runs it', () => {
  const detail = (keys: object) =>
    bootEffects(empty, labWithItem({ '/etc/default/grub': 'A=1\n' }, keys))[0]?.detail ?? ''
  assert.match(detail({}), 'onChange: [{ run: [update-grub] }]')
  assert.not.match(detail({ onChange: [command('update-grub')] }), 'onChange')
})

test('in services/sysctl.yaml, only removing a variable needs a reboot to take effect', () => {
  const lab = (values: object) => ({ ...empty, 'services/sysctl.yaml': JSON.stringify({ values: { nodes: values } }) })
  const [one, two] = [lab({ 'vm.swappiness': 5 }), lab({ 'vm.swappiness': 9, 'fs.file-max': 99_999 })]
  assert.equal(subjects(one, two), [])
  assert.match(bootEffects(two, one)[0]?.detail ?? '', /^Removing fs.file-max from .* next boot of n1/)
  assert.equal(subjects(two, empty), [], 'the file stays when the whole service is removed')
})

test('root= is found as the kernel and the shell would find it', () => {
  for (const text of ['# root=/dev/a\nquiet', 'nfsroot=x', 'root= quiet']) assert.is(findRootParameter(text), null)
  const root = (next: string) => findRootParameter(grubCommandLine(['GRUB_CMDLINE_LINUX="root=/dev/a"', next]))
  for (const next of [
    'GRUB_CMDLINE_LINUX="${GRUB_CMDLINE_LINUX} b"',
    '#GRUB_CMDLINE_LINUX=',
    'GRUB_CMDLINE_LINUX_DEFAULT=b',
  ])
    assert.is(root(next), 'root=/dev/a')
  for (const next of ['GRUB_CMDLINE_LINUX="b" # root=/dev/a', 'export GRUB_CMDLINE_LINUX=']) assert.is(root(next), null)
})

test.run()
