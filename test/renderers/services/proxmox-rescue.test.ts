/** Tests the data rescue of a returning node on real ZFS (zfs-fuse). */
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { testUnlessSkipped } from '../../tools/unless.ts'
import { inNamespace, inNamespaceAsRealRoot, daemonSkipReason } from '../daemons/namespace.ts'

/**
 * Guests 110 and 111 run on "dead", and wrote more data after their last replication to "other". Guest 110 fails over
 * to "other".
 */
const failedOver = `
for folder in /run /var/lib /mnt; do mount -t tmpfs tmpfs $folder || exit; done
mkdir -p /run/lock /mnt/etc/pve/local/lxc; cd /mnt; touch etc/pve/.version
export QUORATE_ROOT=/mnt
zfs-fuse --no-daemon --no-kstat-mount >/dev/null 2>&1 &
until zpool list >/dev/null 2>&1; do sleep 0.1; done
for pool in dead other; do truncate -s 200M $pool.img; zpool create -m /mnt/$pool $pool /mnt/$pool.img; done
for id in 111 110; do
  disk=subvol-$id-disk-0; touch etc/pve/local/lxc/$id.conf
  zfs create dead/$disk; echo copied >dead/$disk/data; zfs snapshot dead/$disk@__replicate_1__
  zfs send dead/$disk@__replicate_1__ | zfs recv other/$disk
  echo 'only here' >dead/$disk/data; zfs unmount dead/$disk
done
echo 'went on' >other/$disk/data; zfs snapshot other/$disk@__replicate_2__
zfs send -R -I @__replicate_1__ other/$disk@__replicate_2__ >stream; zpool export other
replicate() { zfs recv -F dead/$disk <stream >&2 && echo received || echo refused; }
`
const returns = `${failedOver}
sh "$1" hold; replicate
mv etc/pve etc/away; sh "$1" settle 0 || echo 'waits for the cluster'; mv etc/away etc/pve
rm etc/pve/local/lxc/110.conf
sh "$1" settle 0 && replicate
zfs mount -a; cat dead/*/data
zfs list -H -o name -t snapshot | grep -vc __replicate_
`
/** The first refused receive renames the held snapshot. Here it comes right after the rescue's call of `command`. */
const returnsWithReplicationAfter = (command: string) => `${failedOver}
sh "$1" hold; rm etc/pve/local/lxc/110.conf
mkdir bin; cat >bin/sleep <<END
#!/bin/sh
PATH=$PATH
"\\\${0##*/}" "\\$@" || exit
[ "\\\${0##*/} \\$1" != '${command}' ] || ! zfs recv -F dead/$disk </mnt/stream
END
chmod +x bin/sleep; ln bin/sleep bin/zfs
PATH=/mnt/bin:$PATH sh "$1" settle 0 && replicate
zfs mount -a; cat dead/*/data
`
const why = daemonSkipReason('zfs-fuse') ?? (process.getuid?.() === 0 ? null : 'not root')
const rescueScript = join(import.meta.dirname, '../../../renderers/proxmox/rescue.sh')

testUnlessSkipped(why, test)('data that was not yet replicated is saved when a failed node returns', () => {
  const { stdout, stderr } = inNamespaceAsRealRoot(returns, rescueScript)
  assert.is(stdout, 'refused\nwaits for the cluster\nreceived\nonly here\nwent on\nonly here\n1\n', stderr)
})

for (const command of ['sleep 0', 'zfs recv'])
  testUnlessSkipped(why, test)(`the rescue finishes if replication is tried after its "${command}"`, () => {
    const { stdout, stderr } = inNamespaceAsRealRoot(returnsWithReplicationAfter(command), rescueScript)
    assert.match(stderr, 'cannot receive incremental stream')
    assert.is(stdout, 'received\nonly here\nwent on\nonly here\n', stderr)
  })

testUnlessSkipped(daemonSkipReason('sh'), test)(
  'a rescued disk in a pool with a longer name does not count for another pool',
  () => {
    const script = `
mount -t tmpfs tmpfs /mnt && mkdir -p /mnt/bin /mnt/etc/pve/local || exit 199
cat >/mnt/bin/zfs <<'END'
#!/bin/sh
case $* in
'list -H'*) printf 'tank/vm-110-disk-0@held\\t1\\nbigtank/quorate-rescued-1-vm-110-disk-0@held\\t1\\n' ;;
*available*) echo 9 ;;
get*) echo 1 ;;
recv*) echo "$*" ;;
esac
END
chmod +x /mnt/bin/zfs; QUORATE_ROOT=/mnt PATH=/mnt/bin:$PATH sh "$1" settle 0`
    const { stdout, stderr } = inNamespace(script, rescueScript)
    assert.is(stdout, 'recv -u tank/quorate-rescued-1-vm-110-disk-0\n', stderr)
  },
)

test.run()
