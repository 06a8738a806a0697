/**
 * A rented lab that an earlier release has deployed, and its takeover by this version. The release is built from the
 * git history, which a shallow clone lacks.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { repositoryRoot } from '../../conventions/source-tree.ts'
import { initOptions } from '../../docs/first-day.ts'
import { checkOutCommit } from '../../release/versions.ts'
import { bootLab, createScratchFolder, type ProxmoxNodes } from '../harness/nodes.ts'
import {
  assertFileIsServed,
  assertLabIsHealthy,
  connectPackageServers,
  followReboot,
  forward,
  haproxy,
  note,
  proxmox,
  waitForWiki,
} from '../harness/rented-lab.ts'
import { createLabUser, type LabUser } from '../harness/user.ts'
import { takeWatchdogExpiries } from '../harness/watchdog.ts'
import { webServerService } from '../harness/web-server.ts'

export interface ReleasedLab {
  readonly nodes: ProxmoxNodes
  readonly user: LabUser
  /** Whether the release is older than 0.3.0, and so needs two workarounds. */
  readonly isOld: boolean
}

const wiki = (node: string) => `type: lxc
vmid: 110
node: ${node}
addresses: { services: 10.1.0.20 }
create: { storage: local-zfs }
survives: { node: 15m }
backup: daily
`
const access = `users: { tofu@pve: { tokens: { ci: {} } } }
access: [{ path: /vms, tokens: [tofu@pve!ci], roles: [PVEAuditor] }]
`

const releasesBefore030 = ['23013cf3', '1726e8c3', '054aba69']

/** The old releases refuse their own `bridge-fd 0`, because the ifupdown2 of Proxmox VE 9 warns about it. */
const interfaces = `hosts: [nodes]
options:
  pve1: &bridges { vmbr0: [bridge-fd 2], vmbr1: [bridge-fd 2] }
  pve2: *bridges
  pve3: *bridges
`

export async function bootReleasedLab(release: string): Promise<ReleasedLab> {
  const checkout = await createScratchFolder('release')
  checkOutCommit(release, checkout)
  const user = await createLabUser(`${initOptions('Rented')} --storage local-zfs`, undefined, checkout)
  const nodes = await bootLab(user.lab, { preinstall: false })
  for (const node of nodes.names) await connectPackageServers(nodes, node)
  await user.trust(nodes)
  const isOld = releasesBefore030.includes(release)
  user.commit({ 'services/proxmox.yaml': proxmox, ...(isOld && { 'services/interfaces.yaml': interfaces }) })
  await user.deploy('--adopt')
  return { nodes, user, isOld }
}

/** Deploys an HA container on `node` with backups, an API token, a port forward, and `moreFiles`. */
export async function deployWiki(lab: ReleasedLab, node: string, moreFiles: Record<string, string> = {}) {
  const { nodes, user } = lab
  const web = webServerService('wiki', '10.1.0.20')
  user.commit({
    'guests/wiki.yaml': wiki(node),
    'services/proxmox.yaml': `${proxmox}${access}`,
    'services/haproxy.yaml': haproxy,
    'services/firewall.yaml': forward,
    'services/custom.yaml': `${readFileSync(join(user.lab, 'services/custom.yaml'), 'utf8')}${web.service}`,
    ...web.files,
    ...moreFiles,
  })
  await user.quorate('secrets keygen')
  await user.quorate('secrets generate')
  user.commit()
  await user.deploy('--accept-outage watchdog --adopt')
  await nodes.sh(node, `echo 'echo ${note} >/srv/note' | pct enter 110`)
  await assertFileIsServed(nodes)
  // These fail while another replication holds the guest's lock.
  await nodes.until(node, 'pvesr run --id 110-0; pvesr run --id 110-1', 300)
  // The old releases create this folder with the mode 0700, and the changelog says to correct that.
  if (lab.isOld) await nodes.sh(node, 'chmod 755 /mnt/rehearsal/dump')
  await nodes.until(node, 'vzdump 110 --storage safe --compress zstd', 300)
  await assertFileIsServed(nodes)
  await assertTokenWorks(lab)
}

/** Changes when a VPN, the cluster, the router or the network restarts. */
export async function readUnitInvocations(nodes: ProxmoxNodes): Promise<readonly string[]> {
  const units = 'tinc@cluster tinc@services corosync pve-cluster keepalived networking'.split(' ')
  const script = units.map((unit) => `echo ${unit} "$(systemctl show -P InvocationID ${unit} | grep .)"`).join('; ')
  const ofNodes = await Promise.all(nodes.names.map((node) => nodes.sh(node, script)))
  for (const text of ofNodes) assert.is(text.match(/ [0-9a-f]{32}$/gm)?.length, units.length, text)
  return ofNodes
}

/** The backups, the entries for backups, replication and HA, and the accounts. */
export function readStored(nodes: ProxmoxNodes): Promise<string> {
  const files = 'jobs.cfg replication.cfg ha/resources.cfg user.cfg priv/token.cfg'
  return nodes.sh('pve1', `sha256sum /mnt/rehearsal/dump/*.zst; cd /etc/pve; grep -hv '^#' ${files} | sort`)
}

async function assertTokenWorks({ nodes, user }: ReleasedLab): Promise<void> {
  const token = (await user.quorate('secrets get proxmox.tokens.tofu-pve-ci')).stdout.trim()
  const request = `curl -fsSk -H 'Authorization: PVEAPIToken=tofu@pve!ci=${token}' https://127.0.0.1:8006/api2/json`
  assert.match(await nodes.until('pve2', `${request}/cluster/resources?type=vm`, 60), '"vmid":110')
}

/** Deploys, which must restart nothing and keep what is stored. */
export async function deployWithoutRestarts(lab: ReleasedLab): Promise<void> {
  const { nodes, user } = lab
  const node = await waitForWiki(nodes)
  const readState = async () => [
    ...(await readUnitInvocations(nodes)),
    await nodes.sh(node, 'lxc-info -p -n 110; pct exec 110 -- systemctl show -P InvocationID web'),
    // The guests that are now backed up by default join the job in one of these deployments.
    (await readStored(nodes)).replace('vmid 110,120,130', 'vmid 110'),
  ]
  const before = await readState()
  await user.quorate('deploy')
  await user.deploy()
  await assertFileIsServed(nodes)
  await user.quorate('status')
  assert.equal(await readState(), before)
  await assertTokenWorks(lab)
}

export async function takeOver(lab: ReleasedLab): Promise<void> {
  const { user } = lab
  user.useCheckout(repositoryRoot)
  await user.quorate('upgrade')
  await user.quorate('check')
  user.commit()
  await deployWithoutRestarts(lab)
}

export async function rebootEachNode(
  lab: ReleasedLab,
  waitForOtherGuests?: (nodes: ProxmoxNodes) => Promise<void>,
): Promise<void> {
  const { nodes, user } = lab
  const stored = await readStored(nodes)
  for (const node of nodes.names.toReversed()) {
    const booted = followReboot(nodes, node)
    await nodes.run(node, 'systemctl reboot')
    await booted
    await nodes.until(node, 'pvecm status | grep "Total votes: *3"', 180)
    await waitForWiki(nodes)
    await waitForOtherGuests?.(nodes)
  }
  await assertLabIsHealthy(user, nodes)
  await assertTokenWorks(lab)
  assert.is(await readStored(nodes), stored)
  assert.equal(takeWatchdogExpiries(nodes), [])
}
