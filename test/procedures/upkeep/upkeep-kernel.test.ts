/**
 * The boot loader commands that a host runs for a new kernel. The boot loaders are test doubles that print their
 * arguments, so no kernel is booted.
 */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { upkeepScript } from '../../../scripts/lib/procedures/upkeep/upkeep-script.ts'
import { testWithFakeCluster, type FakeProxmoxCluster } from '../../deployment/labs/fake-cluster.ts'

function hostWith({ write, on }: FakeProxmoxCluster, ...programs: readonly string[]) {
  for (const name of ['systemd-run', ...programs]) write(`bin/${name}`, `#!/bin/sh\necho ${name} "$@"\n`)
  for (const path of ['boot/vmlinuz-6.9', 'boot/vmlinuz-6.10', 'var/lib/quorate/upkeep/note']) write(path, '')
  write('bin/uname', '#!/bin/sh\necho 6.9\n')
  for (const name of ['systemd-detect-virt', 'systemctl']) write(`bin/${name}`, '#!/bin/sh\nexit 1\n')
  return (...words: readonly string[]) => on('pve1', ['sh', '-c', upkeepScript, 'sh', ...words]).stdout
}

testWithFakeCluster(
  'the old kernel is pinned before the new one is booted once, and the host does not reboot if pinning fails',
  (cluster) => {
    const call = hostWith(cluster, 'proxmox-boot-tool', 'bootctl', 'kexec')
    assert.match(
      call('restart', '6.10'),
      /pin 6\.9\n.*refresh\nkexec --load \/boot\/vmlinuz-6\.10 .*panic=30\n.*systemctl kexec\n$/,
    )
    cluster.write('sys/firmware/efi/efivars/LoaderInfo-4a67b082-0a4c-41cf-b6c7-440b29bb8c4f', 's\0y\0stemd-boot')
    assert.match(
      call('restart', '6.10'),
      /pin 6\.9\n.*refresh\nbootctl set-oneshot proxmox-6\.10\.conf\n.*systemctl reboot\n$/,
    )
    assert.match(call('keep_kernel'), 'unpin')
    cluster.write('bin/proxmox-boot-tool', '#!/bin/sh\nexit 1\n')
    assert.is(call('restart', '6.10'), '')
  },
)

testWithFakeCluster(
  'GRUB provides a kernel fallback only if it can write its environment, and a manually pinned kernel stays',
  (cluster) => {
    const call = hostWith(cluster, 'grub-reboot', 'grub-set-default')
    const setBootDevice = (on: string) =>
      cluster.write('bin/grub-probe', `#!/bin/sh\ncase $1 in *fs) echo ext2 ;; *) echo ${on} ;; esac\n`)
    cluster.write(
      'boot/grub/grub.cfg',
      `set default="$saved_entry"\nentry 'gnulinux-6.9-advanced-u' {\nentry 'gnulinux-6.10-advanced-u' {\n`,
    )
    setBootDevice('lvm')
    assert.match(call('look'), 'kernel 6.9 6.10 none')
    setBootDevice('')
    assert.match(
      call('restart', '6.10'),
      /^grub-set-default gnulinux-advanced-u>gnulinux-6\.9-advanced-u\ngrub-reboot .*6\.10/,
    )
    assert.is(call('keep_kernel'), 'grub-set-default 0\n')
    cluster.write('etc/kernel/proxmox-boot-pin', '6.9\n')
    assert.match(call('look'), 'kernel 6.9 6.9 none')
  },
)

testWithFakeCluster('quorate records its own kernel pin, and leaves a later manual pin alone', (cluster) => {
  const call = hostWith(cluster)
  const tool = `echo "$*"; [ "$2" != pin ] || echo "$3" >"$QUORATE_ROOT/etc/kernel/proxmox-boot-pin"`
  cluster.write('bin/proxmox-boot-tool', `#!/bin/sh\n${tool}\n`)
  cluster.write('etc/kernel/cmdline', '')
  assert.is(call('pin'), 'kernel pin 6.9\nrefresh\n')
  assert.match(call('look'), 'pin quorate proxmox')
  cluster.write('etc/kernel/proxmox-boot-pin', '6.8\n')
  assert.match(call('look'), 'pin person proxmox')
  assert.equal([call('pin'), call('keep_kernel')], ['', ''])
})

testWithFakeCluster('a disk that needs a passphrase blocks a reboot, but one with a key file does not', (cluster) => {
  const call = hostWith(cluster)
  cluster.write('etc/crypttab', '# name device\nswap /dev/sda3 /dev/urandom swap\n')
  assert.not.match(call('look'), 'passphrase')
  cluster.write('etc/crypttab', 'root UUID=1 none luks\n')
  assert.match(call('look'), 'obstacle a disk needs a passphrase')
})

test.run()
