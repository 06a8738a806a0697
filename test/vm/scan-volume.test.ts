/**
 * Runs scan-volume.sh on real LVM-thin, thick LVM and a raw image. pvesm and PVE::Storage are test doubles that follow pve-storage
 * 9.1.7, and a mount namespace takes the place of a container, with the commands of pve-container 6.1.10 (LXC.pm).
 */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import scanScript from '../../scripts/lib/proxmox/guests/backup/scan-volume.sh'
import { spareDisks, startStorageServer } from './storage-server.ts'

const pvesm = `#!/bin/sh
case $2 in
  ceph:*) echo "rbd:pool/\${2#*:}:conf=/etc/pve/ceph.conf" ;;
  local:*) echo "/mnt/pve/my images,1/\${2#*:}" ;;
  stacked:*) echo "/mnt/pve/stacked/\${2#*:}" ;;
  *) echo "/dev/pve/\${2#*:}" ;;
esac
`

/**
 * Thin volumes stay active. "ceph" is an external RBD storage without krbd, whose images are logical volumes here. It
 * activates nothing until map_volume, where PVE::RADOS needs an environment, and "rbd map" prints a device.
 */
const storageModule = String.raw`package PVE::Storage;
my $has_environment;
sub PVE::RPCEnvironment::setup_default_cli_env { $has_environment = 1 }
sub config { {} }
sub lvchange { system("lvchange", @_) == 0 or die "lvchange @_ failed\n" }
sub activate_volumes {
  my ($storage, $name) = split /:/, $_[1][0];
  lvchange("-ay", "-K", "pve/$name") if $storage eq "thin";
  lvchange($_, "/dev/pve/$name") for $storage eq "thick" ? ("-aey", "--refresh") : ();
}
sub map_volume {
  my ($storage, $name) = split /:/, $_[1];
  die "REST environment not initialized\n" if $storage eq "ceph" && !$has_environment;
  if ($storage eq "ceph" && !-b "/dev/pve/$name") {
    lvchange("-ay", "pve/$name");
    print "/dev/rbd0\n";
  }
  return "/dev/pve/$name";
}
sub deactivate_volumes {
  my ($storage, $name) = split /:/, $_[1][0];
  lvchange("-aln", "/dev/pve/$name") if $storage ne "thin" && -b "/dev/pve/$name";
}
1;
`

/**
 * `start NAME OPTIONS` mounts a logical volume or a device in a namespace of its own, where it is at $root. `pause_scan`
 * returns once a scan has mounted the volume.
 */
const containerFunctions = String.raw`
start() {
  rm -f /run/started; mkfifo /run/started
  unshare --mount setsid sh -c 'mount -o "$2" "$(cd /dev/pve; realpath "$1")" /media; echo "$? $$" >/run/started; exec sleep 9999' sh "$@" >/run/start.log 2>&1 &
  read -r code pid </run/started
  cat /run/start.log
  root=/proc/$pid/root/media
  [ "$code" = 0 ]
}
stop() { kill "$pid"; wait "$pid" 2>/dev/null || true; }
scan() { sh /root/scan-volume.sh "$1" 'u 0 100000 65536,g 0 100000 65536' /data; }
pause_scan() {
  rm -f /run/scanning /run/proceed; mkfifo /run/scanning /run/proceed
  (PATH=/root/pausing:$PATH; scan "$1") &
  scanner=$!
  read -r _ </run/scanning
}
finish_scan() { echo >/run/proceed; wait "$scanner"; }
list_state() { losetup --list; cat /proc/self/mountinfo; ls /proc/fs/ext4; }
`

/** Holds the scan while it has the volume mounted. */
const pausingPerl = `#!/bin/sh
[ "$3" != /mnt ] || { echo >/run/scanning; read -r _ </run/proceed; }
exec /usr/bin/perl "$@"
`

const storage = await startStorageServer({
  system: 'lvm',
  units: [],
  files: {
    '/root/scan-volume.sh': scanScript.text,
    '/root/container.sh': containerFunctions,
    '/root/pausing/perl': pausingPerl,
    '/usr/sbin/pvesm': pvesm,
    '/usr/share/perl5/PVE/Storage.pm': storageModule,
  },
})
const sh = (script: string) => storage.server.console(`. /root/container.sh\n${script}`, 300)

const sizeOptions = { thin: '-V 32M --thinpool data', thick: '-Wy --yes --size 32M' }

/** The volume has a covered file, one that the container's root cannot read, and one with an extended attribute. */
function createVolume(kind: keyof typeof sizeOptions, name: string): Promise<string> {
  return sh(`lvcreate -aly ${sizeOptions[kind]} --name ${name} pve
    mkfs.ext4 -q -O mmp -E root_owner=100000:100000 /dev/pve/${name}
    start ${name} rw
    mkdir $root/data; echo covered >$root/data/file
    echo secret >$root/secret; chmod 600 $root/secret
    echo marked >$root/marked; setfattr -n trusted.mark -v 1 $root/marked
    stop`)
}

const findings = ['covered\t/data\t/data/file', 'attribute\ttrusted.mark\t/marked', 'unreadable\t\t/secret']
const report = [...findings, 'bytes\t14'].join('\n')

/** Commands that scan a volume, and print any mount, loop device or file system that is left. */
const scanAndCompare = (volume: string) =>
  `list_state >/run/state; scan ${volume} || echo "exit $?"; list_state | diff /run/state -`

test.before(async () => {
  await sh(`vgcreate pve ${spareDisks[0]}; lvcreate --size 200M --thinpool data pve`)
})

for (const kind of ['thin', 'thick'] as const) {
  const name = `vm-100-${kind}`
  const [volume, device] = [`${kind}:${name}`, `/dev/pve/${name}`]

  test(`${kind}: a stopped container's active volume is scanned, unchanged, and stays active`, async () => {
    await createVolume(kind, name)
    const output = await sh(`md5sum ${device} >/run/sum; ${scanAndCompare(volume)}; md5sum --quiet -c /run/sum`)
    assert.is(output, report)
  })

  test(`${kind}: a running container's volume is scanned with its unsynced files, and no access time changes`, async () => {
    const quota = 'usrjquota=aquota.user,grpjquota=aquota.group,jqfmt=vfsv0'
    for (const options of ['rw', `acl,discard,lazytime,nodev,noexec,nosuid,${quota}`]) {
      const output = await sh(`start ${name} ${options} >/dev/null
        touch $root/lost+found/new; touch -a -d @1 $root $root/data
        ${scanAndCompare(volume)}
        stat -c %X $root $root/data; rm $root/lost+found/new; stop`)
      const [covered, ...others] = findings
      assert.equal(output.split('\n'), [covered, 'lost+found\t\t/lost+found/new', ...others, 'bytes\t14', '1', '1'])
    }
  })

  test(`${kind}: a running container's read-only mount point is scanned, and unchanged`, async () => {
    const output = await sh(`md5sum ${device} >/run/sum
      start ${name} ro,nodev; ${scanAndCompare(volume)}; stop; md5sum --quiet -c /run/sum`)
    assert.is(output, report)
  })

  test(`${kind}: an inactive volume is scanned and unchanged, and Proxmox VE deactivates it as after a stop`, async () => {
    const output = await sh(`md5sum ${device} >/run/sum; lvchange -an ${device}
      ${scanAndCompare(volume)}
      [ -b ${device} ] || echo inactive
      lvchange -ay ${device}; md5sum --quiet -c /run/sum`)
    assert.is(output, kind === 'thin' ? report : `${report}\ninactive`)
  })

  test(`${kind}: the container can start during a scan and right after one, and its volume can be removed`, async () => {
    const output = await sh(`pause_scan ${volume}; start ${name} rw; touch $root/marked; finish_scan; stop
      scan ${volume}; start ${name} rw; touch $root/marked; stop
      scan ${volume}; lvremove -f pve/${name} >/dev/null`)
    assert.is(output, [report, report, report].join('\n'))
  })

  test(`${kind}: after a power cut, the scan fails and changes nothing, until fsck has replayed the journal`, async () => {
    await createVolume(kind, 'before-cut')
    await sh(`lvcreate -aly ${sizeOptions[kind]} --name ${name} pve
      start before-cut rw; touch $root/lost+found/new; sync $root/lost+found/new
      dd if=/dev/pve/before-cut of=${device} bs=1M iflag=direct conv=fsync
      stop; lvremove -f pve/before-cut; md5sum ${device} >/run/sum; lvchange -an ${device}`)

    const refusal = await sh(`${scanAndCompare(volume)}; [ -b ${device} ] || echo inactive`)
    assert.match(refusal, /^.*not unmounted cleanly.*"pct fsck.*\nexit 1(?:\ninactive)?$/, refusal)
    assert.is(refusal.endsWith('inactive'), kind === 'thick')

    await sh(`lvchange -ay ${device}; md5sum -c /run/sum; fsck -a -l ${device}`)
    assert.match(await sh(`scan ${volume}; lvremove -f pve/${name}`), '/lost+found/new')
  })
}

test('a volume that has to be mapped is scanned and unmapped again, unless its container runs', async () => {
  await createVolume('thick', 'vm-100-rbd')
  const output = await sh(`start vm-100-rbd rw; scan ceph:vm-100-rbd; stop
    lvchange -an pve/vm-100-rbd; scan ceph:vm-100-rbd 2>/dev/null; [ -b /dev/pve/vm-100-rbd ] || echo unmapped`)
  assert.is(output, [report, report, 'unmapped'].join('\n'))
})

test('a container on a raw image starts writable during a scan, and is scanned while it runs', async () => {
  await createVolume('thick', 'template')
  const output = await sh(`image=$(pvesm path local:disk.raw); mkdir -p "\${image%/*}"; cat /dev/pve/template >"$image"
    start_image() {
      loop=$(losetup --noheadings --output NAME --associated "$image")
      [ -n "$loop" ] || loop=$(losetup --show -f "$image" $2)
      start $loop $1; losetup -d $loop
    }
    ${scanAndCompare('local:disk.raw')}; cmp /dev/pve/template "$image"
    start_image ro -r; ${scanAndCompare('local:disk.raw')}; stop
    pause_scan local:disk.raw; start_image rw; touch $root/marked; finish_scan
    ${scanAndCompare('local:disk.raw')}; stop`)
  assert.is(output, [report, report, report, report].join('\n'))
})

test('an image below /mnt is scanned if its file system cannot be part of an overlay', async () => {
  await createVolume('thick', 'original')
  // The kernel stacks at most two overlays.
  const output = await sh(`mkdir -p /mnt/pve/stacked /root/images /root/inner /root/empty
    cat /dev/pve/original >/root/images/disk.raw
    mount -t overlay -o lowerdir=/root/images:/root/empty none /root/inner
    mount -t overlay -o lowerdir=/root/inner:/root/empty none /mnt/pve/stacked
    ${scanAndCompare('stacked:disk.raw')}`)
  assert.is(output, report)
})

test.after(() => storage.close())
test.run()
