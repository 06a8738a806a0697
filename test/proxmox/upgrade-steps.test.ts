/**
 * Follows the changelog's steps from 0.3.0, on three rented nodes with HA, backups, a destroyed guest and a firewall.
 * rehearsal/machines/upgrade-steps.test.ts has the steps for Docker.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { local } from '../rehearsal/machines/inside/operator.ts'
import { listInterrupted } from '../release/watch-ports.ts'
import { assertFileIsServed, assertNothingToDo, forward, note, servers, waitForWiki } from './harness/rented-lab.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { scanNodes } from './takeover/open-ports.ts'
import {
  bootReleasedLab,
  deployWiki,
  readStored,
  readUnitInvocations,
  rebootEachNode,
  type ReleasedLab,
} from './takeover/released-lab.ts'

const test = sequentialSuite("the changelog's steps from 0.3.0")
let lab: ReleasedLab
let openPorts: readonly string[]
let processes: readonly string[]
let stored: string

const guests = {
  notes: { vmid: 120, node: 'pve3' },
  scratch: { vmid: 130, node: 'pve1' },
  db: { vmid: 140, node: 'pve1' },
}
const guestFiles = Object.entries(guests).map(([name, { vmid, node }]) => [
  `guests/${name}.yaml`,
  `type: lxc\nvmid: ${vmid}\nnode: ${node}\naddresses: { services: 10.1.0.${vmid} }\ncreate: { storage: local-zfs }\n`,
])
const firewall = `hosts: [nodes]\n${forward}flows:\n  web-interface: { from: [anywhere], to: [nodes], tcp: [8006] }\n`

/** A DNAT rule of the user's own, which leads from port 8443 of pve1 to the wiki. */
const ownRule = {
  service: `own-rule:
  hosts: [pve1]
  files: [/etc/own-rule.nft, /etc/systemd/system/own-rule.service]
  onChange: [{ unit: own-rule.service, do: enable }, { unit: own-rule.service, do: restart }]
`,
  files: {
    'files/pve1/etc/own-rule.nft': `table ip own {
  chain prerouting { type nat hook prerouting priority dstnat; fib daddr type local tcp dport 8443 dnat to 10.1.0.20:3000; }
  chain postrouting { type nat hook postrouting priority srcnat; ct status dnat ip daddr 10.1.0.20 masquerade; }
}
`,
    'files/pve1/etc/systemd/system/own-rule.service':
      '[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/usr/sbin/nft -f /etc/own-rule.nft\n[Install]\nWantedBy=multi-user.target\n',
  },
}

const append = (path: string, text: string) => ({ [path]: `${readFileSync(join(lab.user.lab, path), 'utf8')}${text}` })
const scan = () => scanNodes(lab.nodes, [8080, 8443])
const readJob = () => lab.nodes.sh('pve1', "grep -oP '^\\s+vmid \\K.*' /etc/pve/jobs.cfg")

/** Changes when a VPN, the cluster, or a guest that was not destroyed restarts. */
async function readProcesses(): Promise<readonly string[]> {
  const running = [{ vmid: 110, node: await waitForWiki(lab.nodes) }, guests.notes, guests.scratch]
  const ofGuests = running.map(({ vmid, node }) =>
    lab.nodes.sh(node, `lxc-info -p -n ${vmid}; pct exec ${vmid} -- systemctl show -P UserspaceTimestampMonotonic`),
  )
  return [...(await readUnitInvocations(lab.nodes)), ...(await Promise.all(ofGuests))]
}

async function assertPortsAreUnchanged(): Promise<void> {
  assert.equal(await scan(), openPorts)
  await assertFileIsServed(lab.nodes)
  assert.is(await local(`curl --noproxy '*' -fsS -m 10 http://${servers[0]!.address}:8443/note`), note)
}

async function assertGuestsHaveData(): Promise<void> {
  for (const [name, { vmid, node }] of Object.entries(guests))
    assert.is(await lab.nodes.until(node, `pct exec ${vmid} -- cat /srv/note`, 180), name)
}

test('0.3.0 forms the cluster', async () => {
  lab = await bootReleasedLab('cebd34c1')
})

test('0.3.0 deploys an HA container with backups, three other containers and a firewall', async () => {
  lab.user.commit({ ...append('services/custom.yaml', ownRule.service), ...ownRule.files })
  await deployWiki(lab, 'pve2', { ...Object.fromEntries(guestFiles), 'services/firewall.yaml': firewall })
  for (const [name, { vmid, node }] of Object.entries(guests))
    await lab.nodes.sh(node, `pct exec ${vmid} -- sh -c 'echo ${name} >/srv/note'`)
  assert.is(await readJob(), '110')
})

test('0.3.0 destroys a container', async () => {
  lab.user.commit(append('guests/db.yaml', 'destroy: db\n'))
  lab.user.shell('git tag destruction')
  await lab.user.quorate('deploy --apply')
  assert.is(await lab.nodes.sh('pve1', 'find /etc/pve/nodes -name 140.conf; zfs list -H | grep -e -140- || :'), '')

  ;[openPorts, processes, stored] = await Promise.all([scan(), readProcesses(), readStored(lab.nodes)])
  const ofFirstNode = openPorts.filter((socket) => socket.startsWith(`${servers[0]!.address}:`))
  const ports = ofFirstNode.map((socket) => socket.split(':')[1])
  for (const port of ['22', '80', '8006', '8080', '8443']) assert.ok(ports.includes(port), `${port} in ${ports.join()}`)
  // The firewall is in effect, because spiceproxy listens on this port.
  assert.not(ports.includes('3128'))
})

test("the upgrade refuses to close the port of the user's own rule, and prints its flow", async () => {
  const { user } = lab
  user.useCheckout(repositoryRoot)
  await user.quorate('upgrade')
  user.commit(append('guests/scratch.yaml', 'backup: false\n'))
  await user.quorate('check')

  const { output } = await user.quorate('deploy', 4)
  assert.match(output, 'pve1 closes TCP 8443')
  await user.quorate('deploy --apply', 4)
  await assertPortsAreUnchanged()

  const [, flow] = /flows: \{ (.*? \}) \}/.exec(output.replaceAll(/\s+/g, ' ')) ?? []
  user.commit(append('services/firewall.yaml', `  ${flow}\n`))
  await user.quorate('deploy')
})

test('the upgrade restarts no guest or VPN and closes no port, and a second run has nothing to do', async () => {
  // sshd penalizes a client that connects and does not log in.
  const watched = openPorts.filter((socket) => /:(80|8006|8080|8443)$/.test(socket))
  assert.equal(await listInterrupted(watched, () => lab.user.quorate('deploy --apply')), [])
  await assertNothingToDo(lab.user)
  assert.equal(await readProcesses(), processes)
  await assertPortsAreUnchanged()
  // Only the guest without "backup: false" joins the job.
  assert.is(await readStored(lab.nodes), stored.replace('vmid 110', 'vmid 110,120'))
})

test('a revert brings the container that 0.3.0 destroyed back with its data', async () => {
  assert.match((await lab.user.quorate('status')).output, /140 db .*a revert restores it/)
  lab.user.shell('git revert --no-edit destruction')
  await lab.user.deploy()
  await assertGuestsHaveData()
  await lab.nodes.until('pve2', 'ping -c 1 -W 1 10.1.0.140', 60)
  assert.is(await readJob(), '110,120,140')
  assert.equal(await readProcesses(), processes)
})

test('the ports and the data are the same after a reboot of each node', async () => {
  await rebootEachNode(lab, assertGuestsHaveData)
  await assertPortsAreUnchanged()
})

test.after(() => lab.nodes.twin.close())
test.run()
