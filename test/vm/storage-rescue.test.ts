/**
 * Tests the data rescue of a returning node with its rendered units, OpenZFS and power cuts. The pool "other" stands for
 * the node that the guests fail over to, with names that the rescue ignores. /etc/pve is a plain folder, and
 * corosync.service only lists the holds.
 */
import * as assert from 'uvu/assert'
import { renderHealthCheckAndRescueUnits } from '../../renderers/proxmox/health-and-rescue.ts'
import type { HostCommandRunner } from '../../scripts/lib/hosts/command-runner.ts'
import type { RestoreContext } from '../../scripts/lib/deploy/restore/request.ts'
import { planRenamingReplicas } from '../../scripts/lib/deploy/restore/restore-backup.ts'
import { quoteShellWord } from '../../renderers/shared/quote-shell-word.ts'
import { sequentialSuite } from '../proxmox/harness/sequential-suite.ts'
import { serverName } from './server.ts'
import { spareDisks, startStorageServer, type StorageServer } from './storage-server.ts'

const test = sequentialSuite('the data rescue on OpenZFS')
let vm: StorageServer

/** "early" and "full" are in the cache file. The disk of "late" is there at boot, and those of "later" and "raced" are not. */
const disks = {
  subvol: 'early/data/subvol-110-disk-0',
  zvol: 'early/data/vm-111-disk-0',
  stayed: 'early/data/subvol-112-disk-0',
  ownKey: 'early/data/subvol-113-disk-0',
  inheritedKey: 'early/secret/subvol-114-disk-0',
  lateSubvol: 'late/a/b/subvol-120-disk-0',
  lateZvol: 'late/a/b/vm-121-disk-0',
  full: 'full/vm-130-disk-0',
  laterSubvol: 'later/subvol-140-disk-0',
  laterZvol: 'later/vm-141-disk-0',
  received: 'raced/subvol-150-disk-0',
  rolledBack: 'raced/vm-151-disk-0',
}
const { subvol, zvol, stayed, ownKey, inheritedKey, lateSubvol, lateZvol, full, laterSubvol, laterZvol } = disks
const { received, rolledBack } = disks
const replicated = [subvol, zvol, lateSubvol, lateZvol, full, laterSubvol, laterZvol, received]
const heldAtBoot = [subvol, zvol, stayed, ownKey, inheritedKey, lateSubvol, lateZvol]

const parentOf = (disk: string) => disk.slice(0, disk.lastIndexOf('/'))
const nameOf = (disk: string) => disk.slice(disk.lastIndexOf('/') + 1)
const storageOf = (disk: string) => parentOf(disk).replaceAll('/', '-')

function formatGuestConfig(disk: string): readonly [string, string] {
  const [kind, vmid] = nameOf(disk).split('-')
  const [folder, key] = kind === 'vm' ? ['qemu-server', 'scsi0'] : ['lxc', 'rootfs']
  return [`/etc/pve/nodes/${serverName}/${folder}/${vmid}.conf`, `${key}: ${storageOf(disk)}:${nameOf(disk)},size=1G\n`]
}

const storageConfig = [
  ...new Set(Object.values(disks).map((disk) => `zfspool: ${storageOf(disk)}\n\tpool ${parentOf(disk)}\n`)),
  'zfspool: theirs\n\tpool theirs\n\tnodes n2,n11\n',
  'zfspool: disabled\n\tpool disabled\n\tdisable\n',
].join('\n')

const corosync = `[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/sh -c 'zfs list -H -o name,userrefs -t snapshot >/run/snapshots-at-join'

[Install]
WantedBy=multi-user.target
`

/**
 * create, replicate and import_pool use the command lines of pve-storage 9.1.7 (ZFSPoolPlugin.pm), except for the
 * option -U of zfs send, which Debian's OpenZFS lacks.
 */
const functions = String.raw`set -eu
create() {
  disk=$1; shift
  case $disk in
  */vm-*) zfs create -V 32768k "$@" $disk; until [ -e /dev/zvol/$disk ]; do sleep 0.2; done ;;
  *) zfs create -o acltype=posixacl -o xattr=sa -o refquota=65536k "$@" $disk ;;
  esac
}
write() {
  case $1 in *[/-]vm-*) file=/dev/zvol/$1 ;; *) file=/$1/data ;; esac
  printf '%-15s\n' "$2" | dd of=$file conv=notrunc,fsync status=none
}
replicate() {
  zfs send -Rpv -I __replicate_1__ -- other/of-$(basename $1)@__replicate_2__ 2>/dev/null | zfs recv -F -x encryption -- $1 &&
    echo received || { zfs rollback -r -- $1@__replicate_1__ || true; echo refused; }
}
import_pool() { zpool import -d /dev/disk/by-id/ -o cachefile=none $1; }
plug_in() { ln -s /var/$1.img /dev/disk/by-id/$1; }
await() { for _ in $(seq 150); do ! eval "$1" || return 0; sleep 2; done; journalctl -u quorate-rescue -n 40 >&2; exit 1; }
`
const sh = (script: string) => vm.server.ssh('sh', `${functions}${script}`)
const forEach = (list: readonly string[], script: string) => `for each in ${list.join(' ')}; do ${script}; done`

/** The rescue takes a node for quorate once it can create and remove this folder. */
const quorumBlocker = '/etc/pve/local/quorate-rescue'

const setUp = String.raw`
ln -s nodes/${serverName} /etc/pve/local; mkdir /etc/pve/nodes/n2; touch ${quorumBlocker}
zpool create -O compression=off early ${spareDisks[0]}; zpool create full ${spareDisks[1]}; zpool create other ${spareDisks[2]}
zpool create -o cachefile=none late ${spareDisks[3]}
for pool in later raced theirs disabled; do truncate -s 256M /var/$pool.img; zpool create -o cachefile=none $pool /var/$pool.img; done
zpool export theirs disabled
printf 'L /dev/disk/by-id/%s - - - - /var/%s.img\n' theirs theirs disabled disabled >/etc/tmpfiles.d/pools.conf
head -c 32 /dev/urandom >/root/key; encrypted='-o encryption=on -o keyformat=raw -o keylocation=file:///root/key'
zfs create early/data; zfs create $encrypted early/secret; zfs create -p late/a/b
create ${ownKey} $encrypted
${forEach([...replicated, stayed, inheritedKey, rolledBack], 'create $each')}
zfs set compression=lz4 ${subvol}; yes | head -c 30M >/${subvol}/compressible
${forEach([subvol, lateSubvol, laterSubvol, ownKey, inheritedKey], `write $each replicated; setfacl -m u:1234:r /$each/data`)}
python3 -c 'import os; os.setxattr("/${subvol}/data", "user.note", b"kept")'
${forEach(Object.values(disks), 'zfs snapshot $each@__replicate_1__')}
${forEach(
  replicated,
  `copy=other/of-$(basename $each); zfs send -Rp -- $each@__replicate_1__ | zfs recv -F -x encryption -- $copy
  case $each in */vm-*) until [ -e /dev/zvol/$copy ]; do sleep 0.2; done ;; esac
  write $copy 'went on'; zfs snapshot $copy@__replicate_2__`,
)}
${forEach([ownKey, inheritedKey], `write $each 'only here'`)}
head -c 12M /dev/urandom | dd of=/dev/zvol/${full} bs=1M seek=1 iflag=fullblock conv=fsync status=none
zpool sync
zfs create -o refreservation=$(($(zfs get -Hpo value available full) - 6000000)) full/filler
zpool sync; sync
# From here on, only the intent log has what is written.
echo 3600 >/sys/module/zfs/parameters/zfs_txg_timeout; zpool sync
${forEach([...replicated, stayed, rolledBack], `write $each 'only here'`)}
`

async function cutPowerAndBoot(): Promise<void> {
  await vm.server.cutPower()
  await vm.server.boot()
}

function parseHeldDisks(snapshots: string): readonly string[] {
  return [...snapshots.matchAll(/^(\S+)@\S+\t1$/gm)].map(([, disk]) => disk!).toSorted()
}

/** The rescue's messages by "KIND DATASET", without the time in a copy's name. */
async function readProblems(): Promise<ReadonlyMap<string, string>> {
  const print = `import json, runpy
print(json.dumps([[" ".join(key), text] for key, text in runpy.run_path("/etc/quorate/health.py")["troubles"].items()]))`
  const problems = JSON.parse(await vm.server.ssh('python3', print)) as readonly (readonly [string, string])[]
  return new Map(
    problems
      .filter(([key]) => /^(held|unheld|overwritten|rescued) /.test(key))
      .map(([key, text]) => [key.replace(/rescued-\d+-/, ''), text]),
  )
}

const rescuedKey = (disk: string) => `rescued ${parentOf(disk)}/quorate-${nameOf(disk)}`

function assertProblems(problems: ReadonlyMap<string, string>, expected: readonly string[]): void {
  assert.equal([...problems.keys()].toSorted(), expected.toSorted())
}

/** Follows a message about a rescued disk, and returns the path of the data. */
async function reachData(message: string | undefined): Promise<string> {
  const [, commands = '', path = ''] = /: (?:run (.*), and find its data in|its data is in) (\S+);/.exec(message!) ?? []
  assert.ok(path, message)
  if (commands !== '') await sh(commands)
  return path.startsWith('/dev/') ? path : `${path}/data`
}

/** The command that ends a problem. */
const lastCommand = (message: string | undefined) => /.*(?:, then|give it up,|data up,) (.*)$/.exec(message!)![1]!
// udev can miss a zvol that appears during an import.
const read = (path: string) => sh(`await '[ -e ${path} ] || ! udevadm trigger --sysname-match=zd*'; head -c 15 ${path}`)

test('after a power cut, the disks are held before corosync starts, also on a pool that is not imported', async () => {
  const guests = [{ name: 'wiki', vmid: 110, copies: [serverName], lossMinutes: null, backupHours: null }]
  const rendered = renderHealthCheckAndRescueUnits(serverName, { backups: null, guests }).flatMap(({ files }) => files)
  const files = {
    ...Object.fromEntries(rendered.map(({ path, text }) => [path, text[0] as string])),
    ...Object.fromEntries(Object.values(disks).map(formatGuestConfig)),
    '/etc/pve/storage.cfg': storageConfig,
    '/etc/pve/.version': '',
    '/etc/systemd/system/corosync.service': corosync,
  }
  vm = await startStorageServer({ files, units: ['corosync.service'] })
  await sh(`systemctl stop quorate-rescue; rm -r /var/lib/quorate-rescue\n${setUp}`)
  await cutPowerAndBoot()
  const log = await sh('journalctl -b -u quorate-hold')
  assert.equal(parseHeldDisks(await sh('cat /run/snapshots-at-join')), heldAtBoot.toSorted(), log)
  assert.match(log, /vm-130-disk-0.*out of space/)
  assert.is(await sh('zpool list -H -o name | xargs'), 'early full late other')
  assert.is(await sh('systemctl is-active quorate-hold'), 'active')
})

test('nothing is reported while the guests have not moved', async () => {
  assertProblems(await readProblems(), [])
})

test('once the guests have failed over, replication is refused, and the disks that are not held are reported', async () => {
  await sh(`systemctl stop quorate-rescue
find /etc/pve/local/ -name '*.conf' ! -name 112.conf -exec mv -t /etc/pve/nodes/n2 {} +; sync`)
  const attempts = await sh(forEach([subvol, zvol, lateSubvol, lateZvol, full], 'replicate $each') + ' | uniq')
  assert.is(attempts, 'refused')
  assertProblems(await readProblems(), [
    ...heldAtBoot.filter((disk) => disk !== stayed).map((disk) => `held ${disk}`),
    ...[full, laterSubvol, laterZvol, received, rolledBack].map((disk) => `unheld ${disk}`),
  ])
})

test('after a second power cut, a pool that appears later and the thick zvol in the full pool are held too', async () => {
  await cutPowerAndBoot()
  await sh(`plug_in later; await '! ls /var/lib/quorate-rescue | grep -qE "^(later|full).*unheld"'`)
  assert.is(await sh(`${forEach([laterSubvol, laterZvol, full], 'replicate $each')} | uniq`), 'refused')
})

test('a disk that replication reaches first is reported, although its last snapshot was held', async () => {
  const script = `systemctl stop quorate-rescue; plug_in raced; import_pool raced
zfs hold test ${received}@__replicate_1__
sent=other/of-${nameOf(received)}@__replicate_2__; zfs destroy $sent; zfs snapshot $sent
replicate ${received}; zfs rollback -r -- ${rolledBack}@__replicate_1__`
  assert.is(await sh(script), 'received')
  await sh(`rm ${quorumBlocker}; systemctl start quorate-rescue
await 'journalctl -u quorate-rescue -b | grep -q "no room for a copy of full"'
await '[ $(systemctl show --value -p NRestarts quorate-rescue) != 0 ]'; systemctl stop quorate-rescue`)
  const problems = await readProblems()
  assertProblems(problems, [
    ...[received, rolledBack].map((disk) => `overwritten ${disk}`),
    ...[full, inheritedKey].map((disk) => `held ${disk}`),
    ...[subvol, zvol, ownKey, lateSubvol, lateZvol, laterSubvol, laterZvol, rolledBack].map(rescuedKey),
  ])
  assert.is(await read(`/${received}/data`), 'went on')
  for (const key of [`overwritten ${received}`, `overwritten ${rolledBack}`, rescuedKey(rolledBack)])
    await sh(lastCommand(problems.get(key)))
})

test('the printed commands reach the data that was never replicated, and replication works again', async () => {
  const reservation = `zfs get -Hpo value refreservation`
  await sh('zfs destroy full/filler; zfs load-key early/secret; zpool sync; sh /etc/quorate/rescue.sh settle 0')
  assert.is(await sh(`${reservation} ${full}`), await sh(`${reservation} other/of-${nameOf(full)}`))
  const saved = replicated.filter((disk) => disk !== received)
  assert.is(await sh(`${forEach(saved, 'replicate $each')} | uniq`), 'received')
  assert.equal([await read(`/${lateSubvol}/data`), await read(`/dev/zvol/${lateZvol}`)], ['went on', 'went on'])
  const problems = await readProblems()
  assertProblems(problems, [...saved, ownKey, inheritedKey].map(rescuedKey))
  for (const [key, message] of problems) assert.is(await read(await reachData(message)), 'only here', key)

  const file = '/early/data/quorate-rescued-*-subvol-110-disk-0/data'
  assert.match(await sh(`getfacl -n ${file}`), 'user:1234:r--')
  assert.is(await sh(`python3 -c 'import os, sys; print(os.getxattr(sys.argv[1], "user.note"))' ${file}`), "b'kept'")
  assert.match(await sh(`touch ${file} 2>&1 || true`), 'Read-only file system')
  const copies = (await sh('zfs list -Hp -o name,used,encryption -r early | grep quorate-rescued')).split('\n')
  assert.is(copies.length, 4)
  for (const [name, used, encryption] of copies.map((line) => line.split('\t'))) {
    assert.ok(Number(used) < 4 * 2 ** 20, `${name} uses ${used} bytes`)
    assert.is(encryption !== 'off', /subvol-11[34]/.test(name!), name)
  }
  await sh([...problems.values()].map(lastCommand).join('\n'))
})

test('nothing is left over, and a second run for a guest that stays leaves nothing either', async () => {
  const leftovers = 'ls /var/lib/quorate-rescue; zfs list -H -o name -t all | grep -E "quorate|recv-" || true'
  assert.is(await sh(leftovers), '')
  assert.is(await sh(`for verb in hold hold 'settle 0'; do sh /etc/quorate/rescue.sh $verb; done; ${leftovers}`), '')
  assert.is(await read(`/${stayed}/data`), 'only here')
})

test("the printed commands reach the replicas that a restore has renamed, and the last release's copies", async () => {
  await sh(`printf 'local: 110-0\\n' >/etc/pve/replication.cfg
zfs snapshot -o quorate:boot=1 ${lateSubvol}@quorate-boot-1; zfs hold quorate ${lateSubvol}@quorate-boot-1
zfs send ${lateSubvol}@quorate-boot-1 | zfs recv -u ${parentOf(lateSubvol)}/quorate-rescued-1-${nameOf(lateSubvol)}
zfs snapshot -o quorate:boot=1 ${laterSubvol}@quorate-boot-1; zfs hold quorate ${laterSubvol}@quorate-boot-1
zfs snapshot -o quorate:boot=1 ${subvol}@quorate-boot-1; zfs hold quorate ${subvol}@quorate-boot-1`)
  const run: HostCommandRunner['run'] = async (_, argv) => {
    const stdout = await vm.server.ssh(argv.map(quoteShellWord).join(' '))
    return { exit: 0, stdout: `\n${stdout}\n`, stderr: '' }
  }
  const context = {
    commands: { query: run, run },
    clock: { now: Date.now },
    target: { hosts: {} },
  } as unknown as RestoreContext
  const [renaming] = await planRenamingReplicas(
    context,
    { name: 'wiki', vmid: 110, tool: 'pct', node: 'n2', addresses: [] },
    [subvol, zvol].map((disk) => ({ node: serverName, id: `${storageOf(disk)}:${nameOf(disk)}` })),
  )
  await renaming!.run(context, () => undefined)
  assert.is(await sh('zfs list -H -o name,refreservation -r early | grep -c "rescued.*none$"'), '2')
  const sendAll = 'zfs send -Rp -- other/of-$(basename $each)@__replicate_2__ | zfs recv -F -x encryption -- $each'
  await sh(`${forEach([subvol, zvol], sendAll)}; sh /etc/quorate/rescue.sh settle 0
zfs list -H -o name -r late | grep quorate-rescued-1- | xargs zfs inherit acltype`)
  const problems = await readProblems()
  assertProblems(problems, [subvol, zvol, lateSubvol, laterSubvol].map(rescuedKey))
  for (const [key, message] of problems) {
    const path = await reachData(message)
    assert.is(await read(path), 'went on', key)
    if (key.includes('subvol')) assert.match(await sh(`getfacl -n ${path}`), 'user:1234:r--')
    await sh(lastCommand(message))
  }
  assertProblems(await readProblems(), [])
})

test('imports that hang and cannot be killed delay corosync by a minute at most', async () => {
  const seconds = await sh(String.raw`printf '\nzfspool: %s\n\tpool %s\n' x x y y z z zz zz >>/etc/pve/storage.cfg
dmsetup create dead --noudevrules --table "0 262144 linear $(losetup -f --show /var/theirs.img) 0"
dmsetup mknodes dead; dmsetup suspend dead; ln -s /dev/mapper/dead /dev/disk/by-id/dead
systemctl stop corosync quorate-hold quorate-rescue
start=$(date +%s); systemctl start --no-block quorate-hold; systemctl start corosync; echo $(($(date +%s) - start))`)
  assert.ok(Number(seconds) >= 55 && Number(seconds) <= 65, `${seconds} s`)
  assert.match(await sh('ps -eLo stat,comm'), /^D\S* +zpool$/m)
  assert.equal(parseHeldDisks(await sh(`grep ^early /run/snapshots-at-join`)), [stayed])
})

test.after(() => vm.close())
test.run()
