/**
 * This version takes over a rented lab that release 23013cf3 deployed. The release is built from the git history, so a
 * shallow clone cannot run this file.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { initOptions } from '../docs/first-day.ts'
import { checkOutCommit } from '../release/versions.ts'
import { bootLab, createScratchFolder, type ProxmoxNodes } from './harness/nodes.ts'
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
} from './harness/rented-lab.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { createLabUser, type LabUser } from './harness/user.ts'
import { takeWatchdogExpiries } from './harness/watchdog.ts'
import { webServerService } from './harness/web-server.ts'

const test = sequentialSuite('a lab that an earlier release deployed')
let user: LabUser
let nodes: ProxmoxNodes
let token: string
let storedBefore: string

const release = '23013cf3'
const wiki = `type: lxc
vmid: 110
node: pve1
addresses: { services: 10.1.0.20 }
create: { storage: local-zfs }
survives: { node: 15m }
backup: daily
`
const access = `users: { tofu@pve: { tokens: { ci: {} } } }
access: [{ path: /vms, tokens: [tofu@pve!ci], roles: [PVEAuditor] }]
`

async function checkOutRelease(): Promise<string> {
  const folder = await createScratchFolder('release')
  checkOutCommit(release, folder)
  return folder
}

/** Changes when one of these units, or the container, restarts. */
async function readInvocations(): Promise<readonly string[]> {
  const units = 'tinc@cluster tinc@services corosync pve-cluster keepalived networking'.split(' ')
  const script = units.map((unit) => `echo ${unit} "$(systemctl show -P InvocationID ${unit} | grep .)"`).join('; ')
  const ofNodes = await Promise.all(nodes.names.map((node) => nodes.sh(node, script)))
  const ofGuest = await nodes.sh('pve1', 'lxc-info -p -n 110; pct exec 110 -- systemctl show -P InvocationID web')
  for (const text of ofNodes) assert.is(text.match(/ [0-9a-f]{32}$/gm)?.length, units.length, text)
  return [...ofNodes, ofGuest]
}

/** The backups, the entries for backups, replication and HA, and the accounts. */
function readStored(): Promise<string> {
  const files = 'jobs.cfg replication.cfg ha/resources.cfg user.cfg priv/token.cfg'
  return nodes.sh('pve1', `sha256sum /mnt/rehearsal/dump/*.zst; cd /etc/pve; grep -hv '^#' ${files} | sort`)
}

async function assertTokenWorks(): Promise<void> {
  const request = `curl -fsSk -H 'Authorization: PVEAPIToken=tofu@pve!ci=${token}' https://127.0.0.1:8006/api2/json`
  assert.match(await nodes.until('pve2', `${request}/cluster/resources?type=vm`, 60), '"vmid":110')
}

test('the release forms the cluster', async () => {
  user = await createLabUser(`${initOptions('Rented')} --storage local-zfs`, undefined, await checkOutRelease())
  nodes = await bootLab(user.lab, { preinstall: false })
  for (const node of nodes.names) await connectPackageServers(nodes, node)
  await user.trust(nodes)
  user.commit({ 'services/proxmox.yaml': proxmox })
  await user.deploy('--adopt')
})

test('the release creates an HA container with backups, an API token and a port forward', async () => {
  const web = webServerService('wiki', '10.1.0.20')
  user.commit({
    'guests/wiki.yaml': wiki,
    'services/proxmox.yaml': `${proxmox}${access}`,
    'services/haproxy.yaml': haproxy,
    'services/firewall.yaml': forward,
    'services/custom.yaml': `${readFileSync(join(user.lab, 'services/custom.yaml'), 'utf8')}${web.service}`,
    ...web.files,
  })
  await user.quorate('secrets keygen')
  await user.quorate('secrets generate')
  user.commit()
  token = (await user.quorate('secrets get proxmox.tokens.tofu-pve-ci')).stdout.trim()
  await user.deploy('--accept-outage watchdog --adopt')
  await nodes.sh('pve1', `echo 'echo ${note} >/srv/note' | pct enter 110`)
  await assertFileIsServed(nodes)
  // This fails while a replication holds the guest's lock.
  await nodes.until('pve1', 'vzdump 110 --storage safe --compress zstd', 300)
  await assertFileIsServed(nodes)
  await assertTokenWorks()
  storedBefore = await readStored()
})

test('this version takes over without restarting the guest or a VPN', async () => {
  const before = await readInvocations()
  user.useCheckout(repositoryRoot)
  await user.quorate('upgrade')
  await user.quorate('check')
  user.commit()
  await user.quorate('deploy')
  await user.quorate('deploy --apply')
  await assertLabIsHealthy(user, nodes)
  await user.quorate('status')
  assert.equal(await readInvocations(), before)
  assert.is(await readStored(), storedBefore)
  await assertTokenWorks()
})

test('the lab survives a reboot of each node', async () => {
  for (const node of nodes.names.toReversed()) {
    const booted = followReboot(nodes, node)
    await nodes.run(node, 'systemctl reboot')
    await booted
    await nodes.until(node, 'pvecm status | grep "Total votes: *3"', 180)
    await waitForWiki(nodes)
  }
  await assertLabIsHealthy(user, nodes)
  await assertTokenWorks()
  assert.is(await readStored(), storedBefore)
  assert.equal(takeWatchdogExpiries(nodes), [])
})

test.after(() => nodes.twin.close())
test.run()
