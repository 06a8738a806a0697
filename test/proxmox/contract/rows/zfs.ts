/**
 * The calls of zfs and zpool that quorate makes or advises, and those of Proxmox VE's ZFSPoolPlugin.pm. These sections are not
 * in the contract table, because the nodes of test:proxmox have no real ZFS. They expect a pool "tank" with an empty "tank/data".
 */
import type { ContractRow, ContractSection } from '../row.ts'

type Row = Omit<ContractRow, 'doubles'> & Partial<Pick<ContractRow, 'doubles'>>

const section = (name: string, rows: readonly Row[]): ContractSection => ({
  name,
  nodes: 'one',
  rows: rows.map((row) => ({ doubles: ['zfs'], ...row })),
})

const subvol = (vmid: number) => `tank/data/subvol-${vmid}-disk-0`
const create = (dataset: string) => `zfs create -o acltype=posixacl -o xattr=sa -o refquota=102400k ${dataset}`
const get = (properties: string, name: string) => `zfs get -o value -Hp ${properties} ${name}`
const snapshotsOf = (dataset: string) => `zfs list -H -r -t snapshot -o name -s creation ${dataset} | cut -d@ -f2`
const notFound = { exit: 1, stdout: /^$/, stderr: /^cannot open '.*': dataset does not exist$/m }

const pools = section('pools', [
  {
    title: 'zpool list names an imported pool',
    call: 'zpool list -o name -H tank',
    stdout: /^tank\n$/,
  },
  {
    title: 'zpool list fails for a pool that is not imported',
    call: 'zpool list -o name -H absent',
    exit: 1,
    stderr: /^cannot open 'absent': no such pool\n$/,
  },
  {
    title: 'zpool list prints the state of each imported pool',
    call: 'zpool list -H -o name,health,capacity',
    stdout: /^tank\tONLINE\t0%\n$/,
  },
  {
    title: 'zpool status prints the members and the errors of a pool',
    call: 'zpool status tank',
    stdout:
      /^ {2}pool: tank\n state: ONLINE\nconfig:\n\n\tNAME +STATE +READ WRITE CKSUM\n\ttank +ONLINE +0 +0 +0\n\t {2}[\w-]+ +ONLINE +0 +0 +0\n\nerrors: No known data errors\n$/,
  },
  {
    title: 'zpool status -P prints the paths of the members',
    call: 'zpool status -P',
    stdout: /^\t {2}\/\S+ +ONLINE/m,
  },
  {
    title: 'zpool status fails for a pool that is not imported',
    call: 'zpool status absent',
    exit: 1,
    stderr: /^cannot open 'absent': no such pool\n$/,
  },
  {
    title: 'zpool import fails for a pool that is imported already',
    call: 'zpool import -d /dev/disk/by-id/ -o cachefile=none tank',
    exit: 1,
    stderr: /^cannot import 'tank': a pool with that name already exists/,
  },
  {
    title: 'zpool import fails for a pool whose disks are missing',
    call: 'zpool import -d /dev/disk/by-id/ -o cachefile=none absent',
    exit: 1,
    stderr: /^cannot import 'absent': no such pool available\n$/,
  },
  {
    title: 'zfs list names the dataset of a storage',
    call: 'zfs list -H -o name tank/data',
    stdout: /^tank\/data\n$/,
  },
  { title: 'zfs list fails for a pool that is not imported', call: 'zfs list -H -o name absent/data', ...notFound },
  {
    title: 'an empty storage uses less than 1 MB, and has space available',
    call: get('available,used', 'tank/data'),
    stdout: /^\d{9,}\n\d{4,6}\n$/,
  },
  {
    title: 'zfs list -p prints the used and available bytes of a pool, and not of its datasets',
    call: 'zfs list -H -p -o name,used,available tank',
    stdout: /^tank\t\d{4,7}\t\d{9,}\n$/,
  },
  {
    title: 'a dataset is mounted at its name',
    call: get('mountpoint', 'tank/data'),
    stdout: /^(?:\/.*)?\/tank\/data\n$/,
  },
  {
    title: 'zfs list prints nothing if there is no snapshot',
    call: 'zfs list -H -o name,quorate:boot,userrefs -t snapshot',
    stdout: /^$/,
    stderr: /^$/,
  },
])

const disk = subvol(100)

const datasets = section('datasets', [
  {
    title: 'zfs create mounts a subvol, with its properties',
    call: create(disk),
    effect: [`stat -c %a ${disk}; ${get('mounted,acltype,refquota', disk)}`, /^755\nyes\nposix\n104857600\n$/],
  },
  {
    title: 'zfs create refuses an existing dataset',
    call: create(disk),
    exit: 1,
    stderr: /^cannot create '.*': dataset already exists\n$/,
  },
  {
    title: 'zfs create refuses a dataset without a parent',
    call: create('tank/other/subvol-100-disk-0'),
    exit: 1,
    stderr: /^cannot create '.*': parent does not exist\n$/,
  },
  {
    title: 'zfs list -d1 lists a storage and its volumes',
    call: 'zfs list -o name,volsize,origin,type,refquota -t volume,filesystem -d1 -Hp tank/data',
    stdout: /^tank\/data\t-\t-\tfilesystem\t0\ntank\/data\/subvol-100-disk-0\t-\t-\tfilesystem\t104857600\n$/,
  },
  {
    title: 'zfs set resizes a subvol, which limits its available space',
    call: `zfs set refquota=204800k ${disk}`,
    effect: [get('refquota,usedbydataset,available', disk), /^209715200\n\d+\n209\d{6}\n$/],
  },
  {
    title: 'a subvol has no reservation',
    call: get('refreservation', disk),
    stdout: /^0\n$/,
  },
  {
    title: 'zfs set turns ACLs off',
    call: `zfs set acltype=noacl ${disk}`,
    effect: [get('acltype', disk), /^off\n$/],
  },
  {
    title: 'zfs get finds an existing dataset',
    call: `zfs get -H name ${disk}`,
    stdout: /^(tank\/data\/subvol-100-disk-0)\tname\t\1\t-\n$/,
  },
  { title: 'zfs get fails for a missing snapshot', call: `zfs get -H name ${disk}@absent`, ...notFound },
  {
    title: 'zfs unmount leaves an empty folder',
    given: `echo first >${disk}/file`,
    call: `zfs unmount ${disk}`,
    effect: [`ls -A ${disk} && ${get('mounted', disk)}`, /^no\n$/],
  },
  {
    title: 'zfs unmount fails for a dataset that is not mounted',
    call: `zfs unmount ${disk}`,
    exit: 1,
    stderr: /not currently mounted\n$/,
  },
  { title: 'zfs mount -a mounts every dataset', call: 'zfs mount -a', effect: [`cat ${disk}/file`, /^first\n$/] },
  {
    title: 'zfs mount fails for a mounted dataset',
    call: `zfs mount ${disk}`,
    exit: 1,
    stderr: /^cannot mount '.*': filesystem already mounted\n$/,
  },
  {
    title: 'zfs rename refuses an existing name',
    given: create(subvol(101)),
    call: `zfs rename ${disk} ${subvol(101)}`,
    exit: 1,
    stderr: /^cannot rename '.*': dataset already exists\n$/,
  },
  {
    title: 'zfs rename moves a mounted subvol with its snapshots',
    given: `zfs snapshot ${disk}@one`,
    call: `zfs rename ${disk} tank/data/renamed`,
    effect: [`cat tank/data/renamed/file; ls -d ${disk}; ${snapshotsOf('tank/data/renamed')}`, /^first\none\n$/],
  },
  {
    title: 'zfs rename does not mount a subvol',
    given: `zfs unmount ${subvol(101)}`,
    call: `zfs rename ${subvol(101)} ${disk}`,
    effect: [`ls -d ${disk}; ${get('mounted', disk)}`, /^no\n$/],
  },
  {
    title: 'zfs destroy needs -r for a dataset with snapshots',
    call: 'zfs destroy tank/data/renamed',
    exit: 1,
    stderr: /^cannot destroy '.*': filesystem has children$/m,
  },
  {
    title: 'zfs destroy -r removes a dataset and its folder',
    call: 'zfs destroy -r tank/data/renamed',
    effect: ['ls -d tank/data/renamed; zfs list -H -o name tank/data/renamed', /^$/],
  },
  { title: 'zfs destroy fails for a missing dataset', call: 'zfs destroy -r -- tank/data/renamed', ...notFound },
])

const origin = subvol(200)
const isHeld = /^cannot destroy snapshot \S+@two: it's being held/m

const snapshots = section('snapshots', [
  {
    title: 'zfs snapshot keeps the files, for mount.zfs',
    given: `${create(origin)}; echo first >${origin}/file; mkdir view`,
    call: `zfs snapshot ${origin}@one`,
    effect: [
      `echo second >${origin}/file; mount.zfs ${origin}@one "$R/view" -o ro && cat view/file && umount view`,
      /^first\n$/,
    ],
  },
  {
    title: 'zfs snapshot refuses an existing name',
    call: `zfs snapshot ${origin}@one`,
    exit: 1,
    stderr: /^cannot create snapshot '.*': dataset already exists\n$/,
  },
  {
    title: 'zfs set gives a snapshot a user property',
    call: `zfs set pve-storage:refquota=104857600 ${origin}@one`,
    effect: [get('pve-storage:refquota', `${origin}@one`), /^104857600\n$/],
  },
  {
    title: 'zfs snapshot -o sets a user property, and zfs hold counts in userrefs',
    call: `zfs snapshot -o quorate:boot=7 ${origin}@two && zfs hold quorate ${origin}@two`,
    effect: ['zfs list -H -o name,quorate:boot,userrefs -t snapshot -r tank', /^\S+@one\t-\t0\n\S+@two\t7\t1\n$/],
  },
  {
    title: 'zfs list -p prints the GUID and time of each snapshot',
    call: `zfs list -Hp -r -t snapshot -o name,guid,creation ${origin}`,
    stdout: /^\S+@one\t\d+\t\d{10}\n\S+@two\t\d+\t\d{10}\n$/,
  },
  {
    title: 'zfs get -p prints the size of a snapshot in bytes',
    call: `zfs get -H -p -o value referenced ${origin}@two`,
    stdout: /^[1-9]\d+\n$/,
  },
  {
    title: 'written is 0 only if nothing has changed since the previous snapshot',
    call: `${get('written', `${origin}@two`)}; ${get('written', origin)}`,
    stdout: /^[1-9]\d+\n0\n$/,
    effect: [
      `zfs snapshot ${origin}@same; ${get('written', `${origin}@same`)}; mv ${origin}/file ${origin}/moved
      zfs snapshot ${origin}@moved; ${get('written', `${origin}@moved`)}; zfs rollback -r ${origin}@two`,
      /^0\n[1-9]\d+\n$/,
    ],
  },
  {
    title: 'zfs hold refuses a tag twice',
    call: `zfs hold quorate ${origin}@two`,
    exit: 1,
    stderr: /^cannot hold snapshot '.*': tag already exists on this dataset\n$/,
  },
  { title: 'zfs destroy refuses a held snapshot', call: `zfs destroy ${origin}@two`, exit: 1, stderr: isHeld },
  {
    title: 'zfs destroy -r refuses a dataset with a held snapshot, and keeps all of it',
    call: `zfs destroy -r ${origin}`,
    exit: 1,
    stderr: isHeld,
    effect: [`cat ${origin}/file; ${snapshotsOf(origin)}`, /^second\none\ntwo\n$/],
  },
  {
    title: 'zfs rollback needs -r to pass a newer snapshot',
    call: `zfs rollback ${origin}@one`,
    exit: 1,
    stderr: /^cannot rollback to '.*': more recent snapshots or bookmarks exist$/m,
  },
  {
    title: 'zfs rollback -r does not pass a held snapshot',
    call: `zfs rollback -r -- ${origin}@one`,
    exit: 1,
    stderr: /^cannot destroy '\S+@two': dataset is busy\n$/,
    effect: [`cat ${origin}/file`, /^second\n$/],
  },
  {
    title: 'zfs release keeps the snapshot',
    call: `zfs release quorate ${origin}@two`,
    effect: [get('userrefs', `${origin}@two`), /^0\n$/],
  },
  {
    title: 'zfs release fails without that hold',
    call: `zfs release quorate ${origin}@two`,
    exit: 1,
    stderr: /^cannot release hold from snapshot '.*': no such tag on this dataset\n$/,
  },
  {
    title: 'zfs rollback -r restores the files, and destroys newer snapshots',
    call: `zfs rollback -r -- ${origin}@one`,
    effect: [`cat ${origin}/file; ${snapshotsOf(origin)}`, /^first\none\n$/],
  },
  { title: 'zfs list fails for a missing snapshot', call: `zfs list ${origin}@two`, ...notFound },
  {
    title: 'zfs destroy fails for a missing snapshot',
    call: `zfs destroy ${origin}@two`,
    exit: 1,
    stderr: /^could not find any snapshots to destroy/,
  },
  { title: 'zfs destroy removes a snapshot', call: `zfs destroy ${origin}@one`, effect: [snapshotsOf(origin), /^$/] },
])

const [source, replica, copy] = [subvol(300), subvol(301), 'tank/data/quorate-rescued-7-subvol-301-disk-0']
const write = (text: string) => `echo ${text} >${source}/file; zfs snapshot ${source}@${text}`
/** Proxmox VE adds -U, which only its own build of OpenZFS 2.3 has. */
const send = (base: string, snapshot: string) => `zfs send -Rpv ${base} -- ${source}@${snapshot} >stream`
const receive = `zfs recv -F -x encryption -- ${replica} <stream`
const contents = `cat ${replica}/file; ${snapshotsOf(replica)}`

const replication = section('replication', [
  {
    title: 'a replication stream creates a mounted replica, with all snapshots and properties',
    given: `${create(source)}; ${write('zero')}; touch ${source}/old; ${write('one')}`,
    call: `${send('', 'one')} && ${receive}`,
    effect: [`${contents}; ${get('acltype,refquota', replica)}`, /^one\nzero\none\nposix\n104857600\n$/],
  },
  {
    title: 'a received snapshot keeps its GUID',
    call: `${get('guid', `${source}@one`)}; ${get('guid', `${replica}@one`)}`,
    stdout: /^(\d+)\n\1\n$/,
  },
  {
    title: 'zfs recv -F refuses a full stream for a dataset with snapshots',
    call: receive,
    exit: 1,
    stderr: /^cannot receive new filesystem stream: destination has snapshots/m,
  },
  {
    title: 'an incremental stream overwrites changes, and destroys the snapshots that the sender lacks',
    given: `rm ${source}/old; ${write('two')}; zfs destroy ${source}@zero; touch ${replica}/changed`,
    call: `${send('-I one', 'two')} && ${receive}`,
    effect: [`ls ${replica}; ${contents}`, /^file\ntwo\none\ntwo\n$/],
  },
  {
    title: 'a held snapshot stops an incremental stream, and is renamed',
    given: `${write('three')}; echo unsent >${replica}/file
      zfs snapshot -o quorate:boot=7 ${replica}@boot; zfs hold quorate ${replica}@boot`,
    call: `${send('-i two', 'three')} && ${receive}`,
    exit: 1,
    stderr: /^cannot receive incremental stream: dataset is busy$/m,
    effect: [`${contents} | tee names`, /^unsent\none\ntwo\nrecv-\d+-1\n$/],
  },
  {
    title: 'a held snapshot is renamed only once',
    call: receive,
    exit: 1,
    effect: [`${snapshotsOf(replica)} | cmp - names && echo same`, /^same\n$/],
  },
  { title: 'zfs send -n sends nothing', call: `zfs send -n -Lc ${replica}@two`, stdout: /^$/ },
  {
    title: 'a plain stream carries no properties, and zfs recv -u leaves no folder',
    call: `zfs send -Lc "${replica}@$(tail -n 1 names)" | zfs recv -u ${copy}`,
    effect: [
      `ls -d ${copy}; ${get('mounted,acltype,refquota', copy)}; zfs list -H -o quorate:boot,userrefs -t snapshot ${copy}`,
      /^no\noff\n0\n-\t0\n$/,
    ],
  },
  {
    title: 'zfs set changes several properties, and does not mount',
    call: `zfs set readonly=on acltype=posixacl xattr=sa ${copy}`,
    effect: [
      `zfs get -H -o property,value readonly,mounted,mountpoint,acltype,keystatus,encryptionroot ${copy}`,
      /^readonly\ton\nmounted\tno\nmountpoint\t\S+-301-disk-0\nacltype\tposix\nkeystatus\t-\nencryptionroot\t-\n$/,
    ],
  },
  {
    title: 'zfs mount mounts a received dataset',
    call: `zfs mount ${copy}`,
    effect: [`cat ${copy}/file`, /^unsent\n$/],
  },
  {
    title: 'zfs recv needs -F for an existing dataset',
    call: `zfs send ${source}@one 2>/dev/null | zfs recv -u ${copy}`,
    exit: 1,
    stderr: /^cannot receive new filesystem stream: destination '.*' exists$/m,
  },
  {
    title: 'zfs release destroys a snapshot that a stream has renamed',
    call: `zfs release quorate "${replica}@$(tail -n 1 names)"`,
    effect: [snapshotsOf(replica), /^one\ntwo\n$/],
  },
  {
    title: 'a stream that ends early changes no file',
    call: `head -c -1000 stream | zfs recv -F -x encryption -- ${replica}`,
    exit: 1,
    effect: [contents, /^unsent\none\ntwo\n$/],
  },
  {
    title: 'a replication stream mounts its replica',
    given: `zfs unmount ${replica}`,
    call: receive,
    effect: [contents, /^three\none\ntwo\nthree\n$/],
  },
  {
    title: 'zfs recv refuses an incremental stream whose base the replica lacks',
    given: `${write('four')}; ${write('five')}`,
    call: `${send('-I four', 'five')} && ${receive}`,
    exit: 1,
    stderr: /^cannot receive incremental stream: most recent snapshot of \S+ does not\smatch incremental source$/m,
  },
])

const zvol = 'other/vm-400-disk-0'
const noZvols = { except: { zfs: 'it has no zvols' } }
const noExport = { except: { zfs: 'its pools are always imported' } }

/** The pool "other" is created on $spare_disk, which has 512 MiB. */
const realOnly = section('real ZFS only', [
  {
    title: 'zpool create imports a pool',
    call: 'zpool create other "$spare_disk"',
    doubles: [],
  },
  {
    title: 'zpool list does not count the reservation of a zvol, whereas zfs does',
    call: `zfs create -V 327680k ${zvol}`,
    effect: [`zpool list -H -o capacity other; ${get('used', 'other')}`, /^0%\n3\d{8}\n$/],
    doubles: [],
  },
  {
    title: 'a snapshot of a zvol with a reservation needs as much free space as the zvol has data',
    given: `udevadm settle; dd if=/dev/urandom of=/dev/zvol/${zvol} bs=1M count=32 conv=fsync; zpool sync other`,
    call: `zfs snapshot ${zvol}@one`,
    exit: 1,
    stderr: /out of space/,
    ...noZvols,
  },
  {
    title: 'a zvol without its reservation has room for a snapshot',
    call: `zfs set refreservation=none ${zvol}`,
    effect: [`zfs snapshot ${zvol}@one && zfs destroy -r ${zvol} && echo done`, /^done\n$/],
    ...noZvols,
  },
  {
    title: 'zfs list -o space shows what uses the space',
    call: 'zfs list -o space,quota -r tank/data',
    stdout: /^NAME +AVAIL +USED +USEDSNAP +USEDDS +USEDREFRESERV +USEDCHILD +QUOTA\n/,
    doubles: [],
  },
  {
    title: 'zfs clone creates a linked clone',
    given: `${create('other/basevol-401-disk-0')}; zfs snapshot other/basevol-401-disk-0@__base__`,
    call: 'zfs clone other/basevol-401-disk-0@__base__ other/subvol-402-disk-0 -o refquota=none',
    doubles: [],
  },
  {
    title: 'zfs get accepts a path, and names the encryption of its dataset',
    given: 'echo a-passphrase | zfs create -o encryption=on -o keyformat=passphrase -o pbkdf2iters=100000 other/secret',
    call: 'zfs get -H -o value encryption /other && zfs get -H -o value encryption /other/secret',
    stdout: /^off\naes-256-gcm\n$/,
    doubles: [],
  },
  {
    title: 'a raw stream stays encrypted',
    given: 'zfs snapshot other/secret@one',
    call: 'zfs send -w other/secret@one | zfs recv -u -o keylocation=prompt other/copy',
    effect: [get('keystatus,encryptionroot,keylocation', 'other/copy'), /^unavailable\nother\/copy\nprompt\n$/],
    doubles: [],
  },
  {
    title: 'zfs load-key unlocks a dataset',
    call: 'echo a-passphrase | zfs load-key other/copy',
    effect: [get('keystatus', 'other/copy'), /^available\n$/],
    doubles: [],
  },
  {
    title: 'zpool scrub -w waits for the end of the scrub',
    call: 'zpool scrub -w other',
    effect: ['zpool status -v other', /^ {2}scan: scrub repaired 0B in \S+ with 0 errors/m],
    doubles: [],
  },
  {
    title: 'zpool status -v lists damaged files',
    call: 'zpool status -v tank',
    stdout: /^errors: No known/m,
    doubles: [],
  },
  { title: 'zpool clear accepts a healthy pool', call: 'zpool clear other', doubles: [] },
  {
    title: 'zpool list omits an exported pool, and succeeds',
    call: 'zpool export other',
    effect: ['zpool list -H -o name && echo succeeded', /^tank\nsucceeded\n$/],
    doubles: [],
  },
  {
    title: 'zpool import -f imports a pool by its name',
    call: 'zpool import -f other',
    effect: ['zpool list -H -o name', /^other\ntank\n$/],
    doubles: [],
  },
  {
    title: 'a pool that Proxmox VE imports is not in the cache file, so the next boot lacks it',
    given: 'zpool export other',
    call: 'zpool import -d /dev/disk/by-id/ -o cachefile=none other',
    effect: ['zdb | grep "^[a-z]"', /^tank:\n$/],
    ...noExport,
  },
])

export const zfsContract: readonly ContractSection[] = [pools, datasets, snapshots, replication, realOnly]
