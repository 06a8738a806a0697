/** Tests the data rescue of a returning node on real ZFS (zfs-fuse), and with test doubles. */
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

/** The pool "dead" is not imported at boot, and its disk is there once `appear` has run. */
const lacksPool = `${failedOver}
printf 'zfspool: tank\\n\\tpool dead\\n' >etc/pve/storage.cfg
echo "rootfs: tank:$disk,size=1G" >etc/pve/local/lxc/110.conf
zpool export dead; mkdir bin disks
cat >bin/zpool <<END
#!/bin/sh
PATH=$PATH
[ "\\$1" != import ] || set -- import -d /mnt/disks "\\$6"
exec zpool "\\$@"
END
chmod +x bin/zpool; script=$1
rescue() { PATH=/mnt/bin:$PATH sh "$script" "$@"; }
appear() { mv dead.img disks; }
leave() { rm etc/pve/local/lxc/110.conf; }
records() { echo records: $(ls var/lib/quorate-rescue | sed 's/@[0-9]*//'); }
copies() { zfs mount -a; echo copies: $(cat dead/quorate-rescued-*/data); }
`
const lateStories: readonly (readonly [string, string, readonly string[]])[] = [
  [
    'a pool that is missing at boot is imported, and two boots in a row leave one copy',
    'appear; rescue hold; sleep 1; rescue hold; leave; replicate; rescue settle 0 && replicate; records; copies',
    ['refused', 'received', 'records:', 'copies: only here'],
  ],
  [
    'a pool that appears after the node has rejoined and rebooted is still saved',
    'rescue hold; leave; rescue settle 0 || records; rescue hold; appear; rescue settle 0 && replicate; records; copies',
    ['records: dead+subvol-110-disk-0.unheld', 'received', 'records:', 'copies: only here'],
  ],
  [
    'a disk that replication has reached first is recorded as overwritten',
    `rescue hold; leave; appear; zpool import -d disks dead; replicate; cd var/lib/quorate-rescue
mv * dead+$disk@1.unheld; cd /mnt; rescue settle 0 && records`,
    ['received', 'records: dead+subvol-110-disk-0.overwritten'],
  ],
  [
    'a late pool leaves no copy, hold or record if its guests have stayed',
    'rescue hold; appear; rescue settle 0 && records; copies; zfs list -H -o name -t snapshot | grep -v __replicate_',
    ['records:', 'copies:'],
  ],
  [
    'a pool that exists only on other nodes, or has a space in its name, does not keep the rescue from finishing',
    `printf '\\nzfspool: theirs\\n\\tpool theirs\\n' >>etc/pve/storage.cfg; truncate -s 100M usb.img; zpool create -m none 'my usb' /mnt/usb.img
appear; rescue hold; leave; rescue settle 0 && rescue settle 0 && copies`,
    ['copies: only here'],
  ],
]
for (const [name, story, lines] of lateStories)
  testUnlessSkipped(why, test)(name, () => {
    const { stdout, stderr } = inNamespaceAsRealRoot(`${lacksPool}${story}`, rescueScript)
    assert.is(stdout, `${lines.join('\n')}\n`, stderr)
  })

testUnlessSkipped(daemonSkipReason('sh'), test)(
  "only this node's enabled pools are imported, after the others are held, and a suspended pool is left alone",
  () => {
    const script = String.raw`
mount -t tmpfs tmpfs /mnt && mkdir -p /mnt/bin /mnt/etc/pve/nodes/pve1/qemu-server && cd /mnt/etc/pve || exit 199
ln -s nodes/pve1 local; touch .version
printf '%s\n' 'scsi0: mine:base-9-disk-0/vm-110-disk-1,size=1G' 'scsi1: mine:vm-110-disk-2,replicate=0' \
  'scsi2: off:vm-110-disk-3' 'unused0: stuck:vm-110-disk-4' '[old]' 'scsi3: mine:vm-110-disk-5' >local/qemu-server/110.conf
printf '%s\n\tpool %s\n\t%s\n\n' 'zfspool: here' tank sparse 'zfspool: mine' a/b/c 'nodes pve2,pve1' \
  'zfspool: again' a/d '# disable' 'zfspool: theirs' b 'nodes pve10,xpve1' 'zfspool: off' c disable \
  'zfspool: off1' d 'disable 1' 'zfspool: on' e 'disable 0' 'zfs: iscsi' f sparse 'zfspool: stuck' stuck sparse >storage.cfg
cat >/mnt/bin/zfs <<'END'
#!/bin/sh
case $* in
'list -H -o name,health') printf 'tank\tONLINE\nstuck\tSUSPENDED\n' ;;
list*' tank') printf 'tank/vm-110-disk-0@__replicate_1__\t-\ntank/vm-111-disk-0@__replicate_1__\t-\n' ;;
get*) ;;
*) echo "$*" | sed -E 's/[0-9]{9,}/T/g' >>/mnt/calls ;;
esac
END
chmod +x /mnt/bin/zfs; ln /mnt/bin/zfs /mnt/bin/zpool; QUORATE_ROOT=/mnt PATH=/mnt/bin:$PATH sh "$1" hold
cat /mnt/calls; ls /mnt/var/lib/quorate-rescue | cut -d@ -f1`
    const { stdout, stderr } = inNamespace(script, rescueScript)
    const lines = [
      'snapshot -o quorate:boot=T tank/vm-110-disk-0@quorate-boot-T',
      'hold quorate tank/vm-110-disk-0@quorate-boot-T',
      ...['a', 'e'].map((pool) => `import -d /dev/disk/by-id/ -o cachefile=none ${pool}`),
      'a+b+c+vm-110-disk-1',
      'stuck+vm-110-disk-4',
    ]
    assert.is(stdout, `${lines.join('\n')}\n`, stderr)
  },
)

test.run()
