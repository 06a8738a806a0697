/** What a review says about the disks, backups and replicas of guests. */
import * as assert from 'uvu/assert'
import { assertBecomes, findBothGuests, findVmid, splitNames, type Claim, type DeployedChange } from './claim.ts'
import type { HostFolders } from './hosts.ts'

const ofGuest = (backups: readonly string[], vmid: string) => backups.filter((name) => name.includes(`-${vmid}-`))
const onStorage = (backups: readonly string[], id: string) => backups.filter((name) => name.startsWith(`${id}.`))
const subjectVmid = (change: DeployedChange) => findVmid(change, change.effect.subject)

const listVolumes = (hosts: HostFolders, vmid: string) => hosts.nodes.flatMap((node) => hosts.listVolumes(node, vmid))

const listMacs = (config: string) => config.match(/(?:[0-9A-F]{2}:){5}[0-9A-F]{2}/gi)

function listAddedBackups({ old, now }: DeployedChange, vmid: string): readonly string[] {
  return ofGuest(now.listBackups(), vmid).filter((name) => !old.listBackups().includes(name))
}

function assertBackupsKept(change: DeployedChange, select: (all: readonly string[]) => readonly string[]): void {
  const earlier = select(change.old.listBackups())
  assert.ok(earlier.length > 0, 'there were no backups')
  const remaining = change.runBackupJobs().hosts.listBackups()
  assert.equal(
    earlier.filter((name) => !remaining.includes(name)),
    [],
  )
}

/** `place` is a slot or a mount point. */
function assertNotInBackup(change: DeployedChange, place: string): void {
  const vmid = subjectVmid(change)
  const { hosts, created } = change.runBackupJobs()
  const [backup = ''] = ofGuest(created, vmid).map(hosts.readBackup)
  const slot = new RegExp(`^(\\w+): .*,mp=${place}\\b`, 'm').exec(backup)?.[1] ?? place
  assert.match(backup, `\n${slot}: `)
  assert.not.match(backup, `#volume ${slot} `)
}

/** The VMIDs of the guests that the lab does not have after the change. */
function listForeignGuests({ now, labs }: DeployedChange): readonly string[] {
  const own = Object.values(labs.after.hosts).map(({ guest }) => String(guest?.vmid))
  return now.listGuests().flatMap(({ vmid }) => (own.includes(vmid) ? [] : vmid))
}

function assertBackedUp(expected: boolean, change: DeployedChange, vmids: readonly string[]): void {
  assert.ok(vmids.length > 0)
  for (const vmid of vmids) assert.is(ofGuest(change.runBackupJobs().created, vmid).length > 0, expected, vmid)
}

function listReplicationJobs(hosts: HostFolders, vmid: string): readonly string[] {
  const jobs = hosts.listSections('replication.cfg').filter((job) => job.startsWith(`local: ${vmid}-`))
  return jobs.filter((job) => !job.includes('remove_job'))
}

function hasReplica(hosts: HostFolders, vmid: string, node: string): boolean {
  const hasJob = listReplicationJobs(hosts, vmid).some((job) => job.includes(`target ${node}\n`))
  return hasJob || hosts.listVolumes(node, vmid).length > 0
}

const listGuestAccess = (hosts: HostFolders, vmid: string) =>
  hosts.pve('user.cfg').match(new RegExp(`^pool:\\w+(?=:.*\\b${vmid}\\b)|^acl:.:/vms/${vmid}:.*`, 'gm')) ?? []

export const dataClaims: readonly Claim[] = [
  [
    /^(\S+) \((?:VM|container) (\d+)\) is shut down after the last step, and destroyed with its configuration and all its disks: (.*)\.$/,
    ({ old, now, printed }, name, vmid, disks) => {
      assert.equal(disks.match(/[^ ]+(?= \()/g)?.toSorted(), Object.keys(old.findGuest(vmid)!.disks).toSorted())
      assert.equal([now.findGuest(vmid), listVolumes(now, vmid)], [undefined, []])
      assert.not.match(printed.split(new RegExp(`${name} +shutting down`))[1] ?? '· confirmed', '· confirmed')
    },
  ],
  [/^Its bind-mounted folders stay\.$/, ({ now }) => assert.ok(now.read('pve1', 'mnt/rows'))],
  [
    /^It is first backed up to the storage (\S+), and a revert restores that backup\.$/,
    async (change, storage) => {
      const vmid = subjectVmid(change)
      assert.is(onStorage(listAddedBackups(change, vmid), storage).length, 1)
      assert.equal((await change.revert()).findGuest(vmid)?.disks, change.old.findGuest(vmid)!.disks)
    },
  ],
  [
    /^It has "finalBackup: false", so no backup is made, and its data is lost\.$/,
    (change) => assert.equal(listAddedBackups(change, subjectVmid(change)), []),
  ],
  [
    /^\S+ is restored from its final backup, with its data, MAC addresses, pool and permissions\.$/,
    (change) => {
      const vmid = subjectVmid(change)
      const [earlier, restored] = [change.lastSeen.get(vmid)!, change.now.findGuest(vmid)!]
      assert.equal([restored.disks, listMacs(restored.config)], [earlier.disks, listMacs(earlier.config)])
      assert.equal(listGuestAccess(change.now, vmid).length, 2)
    },
  ],
  [
    /^\S+ was destroyed with "finalBackup: false", so it is created again without its data, and will be empty\.$/,
    (change) => {
      const { disks } = change.now.findGuest(subjectVmid(change))!
      assert.not.match(Object.values(disks).join(), '+data')
    },
  ],
  [
    /^\S+ has the VMID of \S+, so that guest is renamed and keeps its data\.$/,
    (change) => {
      const [old, now] = findBothGuests(change)
      assert.equal(now.disks, old.disks)
      assert.not.match(now.config, `name: ${change.effect.subject}\n`)
    },
  ],
  [
    /^\S+ loses the bind mount at (\S+)\.$/,
    (change, place) =>
      assertBecomes(false, change, (hosts) => hosts.findGuest(subjectVmid(change))!.config.includes(`mp=${place}`)),
  ],
  [
    /^No data is deleted\.$/,
    (change) => {
      const [old, now] = findBothGuests(change)
      assert.equal([now.disks, change.now.read('pve1', 'mnt/rows')], [old.disks, change.old.read('pve1', 'mnt/rows')])
    },
  ],

  [
    /^(\S+) is backed up (daily|weekly)(?:, at up to (\d+) MB\/s \(datacenter\.bandwidth\))?\.$/,
    (change, name, interval) => {
      const vmid = findVmid(change, name)
      assertBackedUp(true, change, [vmid])
      const covers = (job: string) => new RegExp(`\\t(?:vmid .*\\b${vmid}\\b|all 1)`).test(job)
      const schedule = /schedule (.*)/.exec(change.now.listSections('jobs.cfg').find(covers)!)![1]!
      assert.is(/[a-z]/i.test(schedule) ? 'weekly' : 'daily', interval, schedule)
    },
  ],
  [
    /^\S+ is backed up to (\S+) only if no earlier backup of VMID (\d+) is on that storage, .*\.$/,
    (change, storage, vmid) => {
      assertBackedUp(false, change, [vmid])
      assertBackupsKept(change, (all) => ofGuest(onStorage(all, storage), vmid))
    },
  ],
  [/^(\S+) is no longer backed up\.$/, (change, name) => assertBackedUp(false, change, [findVmid(change, name)])],
  [
    /^Its existing backups are kept\.$/,
    (change) => assertBackupsKept(change, (all) => ofGuest(all, subjectVmid(change))),
  ],
  [
    /^Guests that the lab does not have are backed up daily, at up to .*\.$/,
    (change) => assertBackedUp(true, change, listForeignGuests(change)),
  ],
  [
    /^Guests that the lab does not have are no longer backed up\.$/,
    (change) => assertBackedUp(false, change, listForeignGuests(change)),
  ],
  [/^Guest (\d+) is excluded from the job for all guests\.$/, (change, vmid) => assertBackedUp(false, change, [vmid])],
  [/^(\/\S+) in \S+ is no longer backed up\.$/, assertNotInBackup],
  [
    /^A running container applies that at its next start\.$/,
    (change) => assert.match(findBothGuests(change)[1].config, 'pending]'),
  ],
  [/^Backups of \S+ no longer include (\S+)\.$/, assertNotInBackup],
  [
    /^No backup (?:of \S+ )?has (.*)\.$/,
    (change, list) => {
      for (const place of list.match(/(?<= at )\S+/g)!) assertNotInBackup(change, place)
    },
  ],
  [
    /^Older backups on (\S+) will be deleted at the next backup run \(days \d+ → (\d+), weeks \d+ → 0\)\.$/,
    (change, storage, days) => {
      const count = (hosts: HostFolders) => ofGuest(onStorage(hosts.listBackups(), storage), '120').length
      assert.equal([count(change.now), count(change.runBackupJobs().hosts)], [count(change.old), Number(days)])
      assert.ok(count(change.old) > Number(days))
    },
  ],
  [
    /^If there are any, the deployment stops without --accept-loss\.$/,
    ({ printed }) => assert.match(printed, /not deployed[^]*--accept-loss/),
  ],
  [
    /^The nodes no longer prune backups on (\S+), so its server must\.$/,
    (change, storage) => assertBackupsKept(change, (all) => onStorage(all, storage)),
  ],
  [
    /^New backups are stored on (\S+)\.$/,
    (change, storage) => {
      const { created } = change.runBackupJobs()
      assert.ok(created.length > 0)
      assert.equal(onStorage(created, storage), created)
    },
  ],
  [/^Existing backups remain on (\S+)\.$/, (change, id) => assertBackupsKept(change, (all) => onStorage(all, id))],
  [
    /^The storage (\S+) is removed\.$/,
    (change, id) => assertBecomes(false, change, (hosts) => hosts.pve('storage.cfg').includes(`: ${id}\n`)),
  ],
  [
    /^Its data is not deleted\.$/,
    (change) => assertBackupsKept(change, (all) => onStorage(all, change.effect.subject)),
  ],

  [
    /^(\S+) is replicated to (.*)\.$/,
    (change, name, nodes) => {
      for (const node of splitNames(nodes))
        assertBecomes(true, change, (hosts) => hasReplica(hosts, findVmid(change, name), node))
    },
  ],
  [
    /^(\S+) is no longer replicated, and its replicas are deleted\.$/,
    (change, name) => {
      const [{ vmid, node }] = findBothGuests(change, name)
      const others = change.now.nodes.filter((each) => each !== node)
      for (const other of others) assertBecomes(false, change, (hosts) => hasReplica(hosts, vmid, other))
    },
  ],
  [
    /^(\S+) loses its replica on (\S+)\.$/,
    (change, name, node) => assertBecomes(false, change, (hosts) => hasReplica(hosts, findVmid(change, name), node)),
  ],
  [
    /^(\S+) may lose (\d+) min of data if its node fails, instead of (\d+)\.$/,
    (change, name, minutes, earlier) => {
      const [old = 0, now = 0] = [change.old, change.now].map((hosts) => {
        const [job = ''] = listReplicationJobs(hosts, findVmid(change, name))
        return Number(/schedule \*\/(\d+)/.exec(job)?.[1] ?? NaN)
      })
      assert.ok(old <= Number(earlier) && Number(earlier) < now && now <= Number(minutes), `every ${old}, then ${now}`)
    },
  ],
]
