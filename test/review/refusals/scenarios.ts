/** Changes that a deployment refuses because of the lab's files alone, each with the way out that the review prints. */
import type { Json } from '../../../renderers/renderer.ts'
import type { DeployCommandOptions } from '../../../scripts/cli/deploy-lab.ts'
import { runReleaseCommand } from '../../../scripts/commands/release.ts'
import type { FailureCode } from '../../../scripts/lib/failure-codes.ts'
import type { RecoveryBench } from '../../procedures/restore/recovery-bench.ts'
import { applyMergePatch, type LabValues } from '../../settings/lab-files.ts'

export interface Scenario {
  readonly name: string
  /** A merge patch for `baseLab`, which gives the deployed lab. */
  readonly deployed: Json
  /** A merge patch for the deployed lab. */
  readonly change: Json
  readonly code: FailureCode
  /** The reason and the advice. */
  readonly says: RegExp
  /** What the review would otherwise promise. */
  readonly promise?: RegExp
  /** Merge patches that follow the advice, one for each deployment, starting from the deployed lab. */
  readonly wayOut: readonly Json[]
  /** Set if the advice is to do something, and then to deploy the same change. */
  readonly byHand?: (bench: RecoveryBench, advice: string) => Promise<Partial<DeployCommandOptions>>
  /** Runs before the last deployment of `wayOut`. */
  readonly meanwhile?: (bench: RecoveryBench) => void
}

export const [mail, crm, proxmox] = ['guests/mail.yaml', 'guests/crm.yaml', 'services/proxmox.yaml']

const node = (id: number) => ({
  id,
  addresses: { lan: { port: 'eno1', address: `192.0.2.1${id}`, gateway: '192.0.2.1' } },
})
const content = ['images', 'rootdir']

export const baseLab: LabValues = {
  'lab.yaml': { name: 'office', platform: 'proxmox', debian: 13, management: { network: 'lan' } },
  'networks.yaml': { lan: { carrier: 'physical', subnets: ['192.0.2.0/24'], bridge: 'vmbr0' } },
  'nodes/pve1.yaml': node(1),
  'nodes/pve2.yaml': node(2),
  'services/corosync.yaml': { cluster: 'office', links: ['lan'] },
  [proxmox]: {
    version: 9,
    watch: false,
    storage: {
      safe: { dir: '/mnt/safe', shared: true, mountpoint: true, content: ['backup'] },
      left: { dir: '/srv/left', content, nodes: ['pve1'] },
      right: { dir: '/srv/right', content, nodes: ['pve2'] },
      both: { dir: '/srv/both', content },
    },
    backups: { storage: 'safe' },
  },
}

export const container = (create: Json = {}, keys: Json = {}): Json =>
  applyMergePatch<Json>(
    { type: 'lxc', vmid: 141, node: 'pve1', addresses: { lan: '192.0.2.41' }, create: { storage: 'both' } },
    { create, ...(keys as object) },
  )

export const vm = (create: Json = {}, keys: Json = {}): Json =>
  applyMergePatch<Json>(
    {
      type: 'vm',
      vmid: 152,
      node: 'pve1',
      os: 'other',
      addresses: { lan: '192.0.2.52' },
      create: { storage: 'both', image: 'local:import/a.qcow2' },
    },
    { create, ...(keys as object) },
  )

const destroyMail = { [mail]: { destroy: 'mail' } }
const destroyCrm = { [crm]: { destroy: 'crm' } }
const destruction = { code: 'guest-not-destroyable', promise: /Destroys|is first backed up/ } as const

const destructions: readonly Scenario[] = [
  {
    ...destruction,
    name: 'a VM with a disk outside its backups is destroyed',
    deployed: { [crm]: vm({ disks: { virtio2: { disk: '3GiB', backup: false } } }) },
    // The file of a guest with "destroy" is not applied.
    change: { [crm]: { destroy: 'crm', create: { disks: { virtio2: { backup: true } } } } },
    says: /would lack virtio2 \(a disk on both\)\. Fix: .*first deploy {2}backup: true {2}without "destroy".*crm is destroyed with all its disks/,
    wayOut: [{ [crm]: { create: { disks: { virtio2: { backup: true } } } } }, destroyCrm],
  },
  {
    ...destruction,
    name: 'a container with a mount outside its backups is destroyed',
    deployed: { [mail]: container({ mounts: { '/var/spool': { disk: '2GiB', backup: false } } }) },
    change: destroyMail,
    says: /would lack the mount at \/var\/spool \(a disk on both\).*and reboot the container/,
    wayOut: [{ [mail]: { create: { mounts: { '/var/spool': { backup: true } } } } }, destroyMail],
    meanwhile: (bench) => void bench.sh('pve1', 'pct reboot 141'),
  },
  {
    ...destruction,
    name: 'a protected guest is destroyed without a backup',
    deployed: { [mail]: container({ options: { protection: true } }) },
    change: { [mail]: { destroy: 'mail', finalBackup: false } },
    says: /it is protected.*first deploy it with {2}options: \{ protection: false \}.*its data is lost once/,
    wayOut: [
      { [mail]: { create: { options: { protection: false } } } },
      { [mail]: { destroy: 'mail', finalBackup: false } },
    ],
  },
  {
    ...destruction,
    name: 'a guest is destroyed together with the storage that it serves',
    deployed: {
      [mail]: container(),
      [proxmox]: { storage: { isos: { nfs: { server: '192.0.2.41', export: '/iso' }, content: ['iso'] } } },
    },
    change: { ...destroyMail, [proxmox]: { storage: { isos: null } } },
    says: /it serves the storage "isos"\. Fix: remove the storage "isos" in an earlier deployment/,
    wayOut: [{ [proxmox]: { storage: { isos: null } } }, destroyMail],
  },
  {
    ...destruction,
    name: 'a VM is destroyed whose backup would take too long',
    deployed: { [crm]: vm({ disk: '50GiB' }), [proxmox]: { datacenter: { bandwidth: 1 } } },
    change: destroyCrm,
    says: /would need 853 minutes.*raise "bandwidth"/,
    wayOut: [{ ...destroyCrm, [proxmox]: { datacenter: { bandwidth: 2 } } }],
  },
  {
    ...destruction,
    name: 'a file is renamed as it gets "destroy"',
    deployed: { [mail]: container() },
    change: { [mail]: null, 'guests/old.yaml': container({}, { destroy: 'old' }) },
    says: /VMID 141 belongs to "mail".*write {2}destroy: mail/,
    wayOut: [destroyMail],
  },
]

const successor = { 'guests/post.yaml': vm({}, { vmid: 154, addresses: { lan: '192.0.2.41' } }) }

const guests: readonly Scenario[] = [
  {
    name: 'a new guest gets the address of one that the same commit destroys',
    deployed: { [mail]: container(), [crm]: vm() },
    change: { ...destroyMail, ...successor },
    code: 'address-in-use',
    says: /unless mail is stopped: post would get 192\.0\.2\.41 .*deploy the destruction of mail first/,
    promise: /post (?:is|will be) created/,
    wayOut: [destroyMail, successor],
  },
  {
    name: 'a guest gets the address of one that only leaves the lab',
    deployed: { [mail]: container(), [crm]: vm() },
    change: { [crm]: null, [mail]: { addresses: { lan: '192.0.2.52' } } },
    code: 'address-in-use',
    says: /crm still has that address.*or destroy crm in an earlier deployment/,
    promise: /is connected to/,
    wayOut: [destroyCrm, { [mail]: { addresses: { lan: '192.0.2.52' } } }],
  },
  {
    name: 'a guest gets another VMID',
    deployed: { [crm]: vm() },
    change: { [crm]: { vmid: 153 } },
    code: 'guest-conflict',
    says: /crm is VM 152 and cannot be changed to VM 153.*first deploy {2}destroy: crm/,
    promise: /(?:is|will be) created|no longer backed up/,
    wayOut: [destroyCrm, { [crm]: { destroy: null, vmid: 153 } }],
  },
  {
    name: 'a VM gets the VMID of a container',
    deployed: { [mail]: container(), 'guests/desk.yaml': vm({}, { vmid: 155, addresses: { lan: '192.0.2.55' } }) },
    change: { [mail]: null, [crm]: vm({}, { vmid: 141 }) },
    code: 'guest-conflict',
    says: /container 141 and cannot be changed to VM 141/,
    promise: /(?:is|will be) created/,
    wayOut: [{ [crm]: vm() }],
  },
  {
    name: 'a new guest needs packages that quorate may not install',
    deployed: {},
    change: { [mail]: container(), 'services/firewall.yaml': { hosts: ['mail'] } },
    code: 'prerequisite-missing',
    says: /mail would be created and needs nftables\. Fix: write {2}packages: install/,
    promise: /(?:is|will be) created/,
    wayOut: [
      { [mail]: container(), 'services/firewall.yaml': { hosts: ['mail'] }, 'lab.yaml': { packages: 'install' } },
    ],
  },
  {
    name: 'a bind mount takes the place of a disk',
    deployed: { [mail]: container({ mounts: { '/data': { disk: '2GiB' } } }) },
    change: { [mail]: { create: { mounts: null, bindMounts: { '/data': { source: '/etc' } } } } },
    code: 'hardware-conflict',
    says: /has a disk at \/data, which the bind mount would hide\. Fix: use another mount point.*--delete mpN/,
    wayOut: [{ [mail]: { create: { bindMounts: { '/more': { source: '/etc' } } } } }],
  },
  {
    name: 'a CD drive takes the slot of a disk',
    deployed: { [crm]: vm({ disks: { sata1: { disk: '3GiB' } } }) },
    change: { [crm]: { create: { disks: null, cdroms: { sata1: 'none' } } } },
    code: 'hardware-conflict',
    says: /crm already has a disk on both in sata1\. Fix: use a free slot/,
    wayOut: [{ [crm]: { create: { disks: null, cdroms: { sata2: 'none' } } } }],
  },
  {
    name: 'the first disk gets another slot',
    deployed: { [crm]: vm({ disk: '9GiB' }) },
    change: { [crm]: { create: { bootDisk: 'sata0', disk: '10GiB' } } },
    code: 'hardware-conflict',
    says: /crm has no disk sata0\. Fix: set "bootDisk"/,
    wayOut: [{ [crm]: { create: { bootDisk: 'scsi0', disk: '10GiB' } } }],
  },
  {
    name: 'a new default storage would end the replication of a guest',
    deployed: {
      [mail]: container({ storage: null }, { survives: { node: '15m' } }),
      [proxmox]: { storage: { both: null, left: null, right: null, tank: { zfspool: 'tank', content } } },
    },
    change: { [proxmox]: { storage: { big: { dir: '/mnt/big', shared: true, content } } } },
    code: 'storage-mismatch',
    says: /but its disk is on tank\. Fix: write {2}storage: tank/,
    wayOut: [
      {
        [proxmox]: { storage: { big: { dir: '/mnt/big', shared: true, content } } },
        [mail]: { create: { storage: 'tank' } },
      },
    ],
  },
]

const toRight = { node: 'pve2', create: { storage: 'right' } }
const move = { code: 'guest-migration-blocked', promise: /are copied|migrates from|is live-migrated/ } as const
const underHa = { datacenter: { bandwidth: 50 }, ha: { resources: { mail: {} } } }
const preferring = (pve1: number, pve2: number) => ({
  ha: { placement: { home: { guests: ['mail'], nodes: { pve1, pve2 } } } },
})

const moves: readonly Scenario[] = [
  {
    ...move,
    name: 'a guest under "ha.resources" moves to another storage',
    deployed: { [mail]: container({ storage: 'left' }), [proxmox]: underHa },
    change: { [mail]: toRight },
    says: /HA cannot change the storage of a guest\. Fix: restore {2}node: pve1 .*take it out of HA/,
    wayOut: [{ [proxmox]: { ha: null } }, { [mail]: toRight }],
  },
  {
    ...move,
    name: 'a guest moves together with the HA rule that prefers its node',
    deployed: { [mail]: container(), [proxmox]: applyMergePatch<Json>(underHa, preferring(5, 0)) },
    change: { [mail]: { node: 'pve2' }, [proxmox]: preferring(0, 5) },
    says: /the HA rule "home" prefers another node.*in a separate deployment/,
    wayOut: [{ [proxmox]: preferring(0, 0) }, { [mail]: { node: 'pve2' } }],
  },
  {
    ...move,
    name: 'a container moves in the commit that removes its bind mount',
    deployed: { [mail]: container({ bindMounts: { '/data': { source: '/etc' } } }) },
    change: { [mail]: { node: 'pve2', create: { bindMounts: null } } },
    says: /it uses devices or directories of pve1.*in a separate deployment/,
    wayOut: [{ [mail]: { create: { bindMounts: null } } }, { [mail]: { node: 'pve2' } }],
  },
  {
    ...move,
    name: 'the disks on one storage move to two',
    deployed: { [mail]: container({ storage: 'left', mounts: { '/data': { disk: '2GiB' } } }) },
    change: { [mail]: { node: 'pve2', create: { storage: 'right', mounts: { '/data': { storage: 'both' } } } } },
    says: /copies the disks on left to only one storage\. Fix: restore {2}node: pve1/,
    wayOut: [{}],
  },
  {
    ...move,
    name: 'a container moves from a folder to ZFS',
    deployed: {
      [mail]: container({ storage: 'left' }),
      [proxmox]: { storage: { tank: { zfspool: 'tank', content, nodes: ['pve2'] } } },
    },
    change: { [mail]: { node: 'pve2', create: { storage: 'tank' } } },
    says: /cannot copy its rootfs from left \(dir\) to tank \(zfspool\)\. Fix: restore {2}node: pve1/,
    wayOut: [{}],
  },
]

const inner = (id: number) => ({ addresses: { inner: { port: 'eno2', address: `10.7.0.${id}` } } })
const vlan = { carrier: 'physical', subnets: ['10.9.0.0/24'], bridge: 'vmbr0', vlan: 9 }
const acceptsAsAdvised = (_: RecoveryBench, advice: string) =>
  Promise.resolve({ acceptOutage: advice.match(/address@\w+/g) ?? [] })

const cluster: readonly Scenario[] = [
  {
    name: 'a storage is removed in the commit that moves its guest away',
    deployed: { [mail]: container({ storage: 'left' }) },
    change: { [mail]: toRight, [proxmox]: { storage: { left: null } } },
    code: 'cluster-config-unsafe',
    says: /"left" would be removed, but it is used by guest 141 on pve1.*first move everything/,
    promise: /storage left is removed/,
    wayOut: [{ [mail]: toRight }, { [proxmox]: { storage: { left: null } } }],
  },
  {
    name: 'a storage with disks gets another folder',
    deployed: { [mail]: container() },
    change: { [proxmox]: { storage: { both: { dir: '/srv/other' } } } },
    code: 'cluster-config-unsafe',
    says: /"both" would point to .*--accept-loss storage@both/,
    wayOut: [],
    byHand: (_, advice) => Promise.resolve({ acceptLoss: advice.match(/storage@\w+/g) ?? [] }),
  },
  {
    name: 'a node is removed in the commit that moves its guest away',
    deployed: { 'nodes/pve3.yaml': node(3), [mail]: container({}, { node: 'pve3' }) },
    change: { 'nodes/pve3.yaml': null, [mail]: { node: 'pve1' } },
    code: 'node-has-guests',
    says: /pve3 would leave the cluster but still has guests.*remove the node in a later commit/,
    promise: /pve3 leaves the lab/,
    wayOut: [{ [mail]: { node: 'pve1' } }, { 'nodes/pve3.yaml': null }],
  },
  {
    name: "a node's address goes with the bridge that its guest uses",
    deployed: {
      'networks.yaml': { phones: vlan },
      'nodes/pve1.yaml': { addresses: { phones: '10.9.0.2' } },
      'nodes/pve3.yaml': node(3),
      'services/interfaces.yaml': { hosts: ['nodes'] },
      [mail]: container({}, { addresses: { phones: '10.9.0.5' } }),
    },
    change: { 'nodes/pve1.yaml': { addresses: { phones: null } } },
    code: 'bridge-missing',
    says: /would remove the bridge vmbr0v9, and disconnect mail.*in this commit and add it again in the next/,
    wayOut: [
      { 'nodes/pve1.yaml': { addresses: { phones: null } }, [mail]: { addresses: { phones: null } } },
      { [mail]: { addresses: { phones: '10.9.0.5' } } },
    ],
  },
  {
    name: "/etc/hosts gives the nodes' names other addresses",
    deployed: {
      'networks.yaml': { inner: { carrier: 'physical', subnets: ['10.7.0.0/24'] } },
      'nodes/pve1.yaml': inner(1),
      'nodes/pve2.yaml': inner(2),
      'services/hosts.yaml': { network: 'lan' },
    },
    change: { 'services/hosts.yaml': { network: 'inner' } },
    code: 'node-identity-mismatch',
    says: /would resolve pve1 to 10\.7\.0\.1.*--accept-outage address@pve1 address@pve2/,
    wayOut: [],
    byHand: acceptsAsAdvised,
  },
  {
    name: 'the lab gets another name',
    deployed: { [mail]: container() },
    change: { 'lab.yaml': { name: 'branch' } },
    code: 'foreign-lab',
    says: /run quorate release pve1 pve2 --apply/,
    wayOut: [],
    async byHand(bench, advice) {
      await bench.run(runReleaseCommand, {
        positionals: /quorate release (.*?) --apply/.exec(advice)?.[1]?.split(' ') ?? [],
      })
      return {}
    },
  },
]

const compose = (more: object): string =>
  JSON.stringify({
    services: { web: { image: 'web:1.0', restart: 'always', volumes: ['files:/srv'] } },
    volumes: { files: {} },
    ...more,
  })
const [notes, stats] = ['apps/notes/compose.yaml', 'apps/stats/compose.yaml']
const withApps = (...names: readonly string[]) => ({
  'lab.yaml': { packages: 'install' },
  [crm]: vm({}, { os: null }),
  'services/apps.yaml': Object.fromEntries(names.map((name) => [name, { hosts: ['crm'] }])),
})
const onNetwork = (keys: object) => compose({ networks: { default: keys } })

const applications: readonly Scenario[] = [
  {
    name: "an application's network becomes internal",
    deployed: { ...withApps('notes'), [notes]: compose({}) },
    change: { [notes]: onNetwork({ internal: true }) },
    code: 'application-setting-fixed',
    says: /the settings of the network notes_default on crm.*give the network a new "name"/,
    wayOut: [{ [notes]: onNetwork({ internal: true, name: 'closed' }) }],
  },
  {
    name: 'an application is removed whose network another one uses',
    deployed: {
      ...withApps('notes', 'stats'),
      [notes]: onNetwork({ name: 'front' }),
      [stats]: onNetwork({ name: 'front', external: true }),
    },
    change: { 'services/apps.yaml': { notes: null }, [notes]: null },
    code: 'application-dependency-missing',
    says: /notes would no longer define the network front.*define it in stats/,
    promise: /containers of notes stop/,
    wayOut: [{ 'services/apps.yaml': { notes: null }, [notes]: null, [stats]: onNetwork({ name: 'front' }) }],
  },
]

export const scenarios: readonly Scenario[] = [...destructions, ...guests, ...moves, ...cluster, ...applications]

/** The deployed lab, the refused one, and the labs on the way out. */
export function listLabs({ deployed, change, wayOut }: Scenario) {
  const first = applyMergePatch(baseLab, deployed)
  const steps: LabValues[] = []
  for (const patch of wayOut) steps.push(applyMergePatch(steps.at(-1) ?? first, patch))
  return { first, refused: applyMergePatch(first, change), steps }
}
