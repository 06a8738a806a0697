/** Deploys changes for the next boot to a simulated host. rehearsal/machines/next-boot.test.ts has the real systemd. */
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { runStatusCommand } from '../../../scripts/commands/status.ts'
import { assertContract } from '../../contracts/contract.ts'
import { useAndClose } from '../../tools/closing.ts'
import { recordingTerminal } from '../../tools/recording-terminal.ts'
import { startGitLab, type GitLab, type GitLabFiles } from '../../deployment/labs/git-lab.ts'
import { command, labWithItem } from './boot-lab.ts'

function testOnHost(title: string, run: (lab: GitLab) => Promise<void>): void {
  test(title, () => useAndClose(startGitLab(labWithItem({})), run))
}

/** Returns where a path of the host is, after clearing that place. */
function preparePath(lab: GitLab, path: string): string {
  const file = join(lab.hosts.folder('n1'), path)
  mkdirSync(dirname(file), { recursive: true })
  rmSync(file, { force: true })
  return file
}

function enableUnit(lab: GitLab, unit: string): void {
  symlinkSync(unit, preparePath(lab, `/etc/systemd/system/multi-user.target.wants/${unit}`))
}

async function deploy(lab: GitLab, files: GitLabFiles, expectedExit: number, apply = true): Promise<string> {
  await lab.commit(files)
  const { exit, out, note } = await lab.deploy({ adopt: true, apply })
  assert.is(exit, expectedExit, out + note)
  return (out + note).replaceAll(/\s+/g, ' ')
}

async function status({ lab, reach }: GitLab, json = false): Promise<string> {
  const { printed, terminal } = recordingTerminal({ columns: 120 })
  assert.is(await runStatusCommand({ lab, host: [], json }, terminal, reach), 0)
  return printed.out
}

const options = (value: number, keys = {}) =>
  labWithItem({ '/etc/modprobe.d/kvm.conf': `options kvm a=${value}\n` }, keys)

testOnHost(
  'status lists a change that needs a reboot until the host boots, or the change is reverted or rolled back',
  async (lab) => {
    assert.match(await deploy(lab, options(1), 0), 'kvm.conf takes effect at the next boot of n1')
    assert.match(await status(lab), 'has not booted with the change to /etc/modprobe.d/kvm.conf')
    assertContract('status', JSON.parse(await status(lab, true)))
    await lab.hosts.node('n1').kill()
    await lab.hosts.node('n1').boot()
    assert.not.match(await status(lab), 'booted')
    await deploy(lab, options(2, { probe: [{ title: 'never', run: ['false'], withinSeconds: 0 }] }), 3)
    assert.not.match(await status(lab), 'booted')
    await deploy(lab, options(3), 0)
    assert.match(await status(lab), 'booted')
    await deploy(lab, options(1), 0)
    assert.not.match(await status(lab), 'booted')
  },
)

testOnHost('a change for the next boot is not applied if it cannot be recorded for status', async (lab) => {
  mkdirSync(preparePath(lab, '/run/quorate-next-boot'))
  assert.match(await deploy(lab, options(1), 3), 'cannot write /run/quorate-next-boot')
  assert.is(lab.read('n1', '/etc/modprobe.d/kvm.conf'), null)
})

testOnHost('a step fails for a bad fstab line that it adds, but not for one that the host already had', async (lab) => {
  const old = 'LABEL=q-old /old xfs defaults 0 0\n'
  const fstab = (line: string) => labWithItem({ '/etc/fstab': `${line}\n${old}` })
  writeFileSync(preparePath(lab, '/etc/fstab'), old)
  assert.match(await deploy(lab, fstab('LABEL=q-new /new auto defaults'), 3), 'LABEL=q-new does not exist')
  assert.is(lab.read('n1', '/etc/fstab'), old)
  assert.match(await deploy(lab, fstab('LABEL=q-new /new auto nofail'), 0), 'LABEL=q-new does not exist')
})

testOnHost("a change that removes root= from the host's kernel command line is refused", async (lab) => {
  const preview = (path: string, text: string, exit: number) =>
    deploy(lab, labWithItem({ [path]: `${text}\n` }), exit, false)
  await preview('/etc/kernel/cmdline', 'nomodeset', 0)
  writeFileSync(preparePath(lab, '/etc/kernel/cmdline'), 'root=/dev/md1 ro\n')
  assert.match(await preview('/etc/kernel/cmdline', 'ro', 4), 'removes root=/dev/md1')
  assert.match(await preview('/etc/kernel/cmdline', 'root=/dev/md2', 0), 'replaces root=/dev/md1 with root=/dev/md2')
  writeFileSync(
    preparePath(lab, '/etc/default/grub.d/zfs.cfg'),
    'GRUB_CMDLINE_LINUX="$GRUB_CMDLINE_LINUX root=ZFS=tank/os"\n',
  )
  assert.match(await preview('/etc/default/grub.d/zz.cfg', 'GRUB_CMDLINE_LINUX=quiet', 4), 'removes root=ZFS=tank/os')
  await preview('/etc/default/grub.d/aa.cfg', 'GRUB_CMDLINE_LINUX=quiet', 0)
})

testOnHost(
  'turning off the last unit for SSH or the network is refused, and switching to another is not',
  async (lab) => {
    const preview = (exit: number, ...calls: readonly string[]) =>
      deploy(
        lab,
        labWithItem({ '/etc/a': 'x\n' }, { onChange: calls.map((call) => command(`systemctl ${call}`)) }),
        exit,
        false,
      )
    for (const unit of ['ssh.service', 'networking.service', 'systemd-networkd.service']) enableUnit(lab, unit)
    writeFileSync(preparePath(lab, '/etc/network/interfaces'), 'iface eno1 inet dhcp\n')
    assert.match(await preview(4, 'disable sshd'), 'no other enabled unit provides SSH')
    await preview(0, 'disable ssh.socket', 'mask NetworkManager', 'disable systemd-networkd')
    await preview(0, 'disable ssh', 'enable ssh.socket')
    await preview(4, 'mask ssh', 'enable ssh.socket')
    assert.match(await preview(4, 'disable networking'), 'provides the network', 'systemd-networkd has no files')
    await preview(0, 'disable networking', 'enable NetworkManager')
    writeFileSync(preparePath(lab, '/etc/systemd/network/a.network'), '[Match]\n')
    assert.match(await preview(0, 'mask networking'), 'a rollback would leave networking.service turned off')
  },
)

test.run()
