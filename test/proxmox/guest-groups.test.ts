/** A group of three containers without a login, and anti-affinity, on three real nodes. */
import { setTimeout as sleep } from 'node:timers/promises'
import * as assert from 'uvu/assert'
import { samplePackageScript } from '../rehearsal/machines/inside/sample-package.ts'
import { bootLab, lanLab, writeLab, type ProxmoxNodes } from './harness/nodes.ts'
import { installerSourcesScript } from './harness/package-servers.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { createLabUser, type LabUser } from './harness/user.ts'

const test = sequentialSuite('guest-groups')
let user: LabUser
let nodes: ProxmoxNodes

const ids = [1, 2, 3]
const members = (more = '') =>
  Object.fromEntries(
    ids.map((id) => [
      `guests/cp${id}.yaml`,
      `type: lxc\nvmid: 10${id}\nnode: pve${id}\nos: other\nwork: talos\naddresses: { lan: 192.0.2.10${id} }\ncreate: { template: debian-13-standard, storage: local-zfs, disk: 2GiB }\n${more}`,
    ]),
  )
const proxmox = `version: 9
repository: no-subscription
datacenter: { bandwidth: 200 }
storage: { local-zfs: { zfspool: rpool/data, content: [images, rootdir] } }
`
/** The server starts late, so that a running container is not yet a healthy one. */
const unit = String.raw`[Service]\nExecStartPre=sleep 10\nExecStart=python3 -m http.server -b 0.0.0.0 -d /etc 3000\n[Install]\nWantedBy=multi-user.target\n`
const inGuest = (id: number, script: string) => nodes.sh(`pve${id}`, `pct exec 10${id} -- sh -c '${script}'`)
/**
 * Replication freezes a container for its snapshot, which takes seconds with the ZFS test double. A frozen container
 * accepts the connection and responds late, and a stopped one does not accept it.
 */
const countUpScript =
  'for id in 1 2 3; do curl -fsS --connect-timeout 3 -m 30 -o /dev/null 192.0.2.10$id:3000/hostname && echo up || echo "cp$id is down" >&2; done | wc -l'
/** A node that is shutting down or booting may not reach guests that are up. */
const isNodeUpScript = 'systemctl is-system-running | grep -qE "running|degraded"'
const flatten = ({ output }: { readonly output: string }) => output.replaceAll(/\s+/g, ' ')

test('the members are probed from their nodes, and status shows one that is down', async () => {
  user = await createLabUser(null)
  writeLab(user.lab, {
    ...lanLab(3),
    'services/corosync.yaml': 'cluster: bed\nlinks: [lan]\n',
    'services/proxmox.yaml': proxmox,
  })
  nodes = await bootLab(user.lab)
  for (const node of nodes.names) await nodes.sh(node, installerSourcesScript)
  await user.trust(nodes)
  user.commit({
    ...members(),
    'services/groups.yaml': 'talos: { minimum: 2, probe: { port: 3000, http: /hostname } }\n',
  })
  await user.deploy('--adopt')
  const install = `printf "${unit}" >/etc/systemd/system/web.service; systemctl enable --now web`
  await Promise.all([1, 2].map((id) => inGuest(id, install)))
  assert.match(flatten(await user.quorate('status')), /groups\.talos 2 of 3 up, needs 2 ! cp3 is down: .*refused/)
  await inGuest(3, install)
  assert.match(flatten(await user.quorate('status')), 'groups.talos 3 of 3 up')
})

test('HA accepts anti-affinity together with the placements, and a rule made by hand stays', async () => {
  user.commit(members('survives: { node: 15m }\n'))
  await user.deploy('--accept-outage watchdog')
  await nodes.sh('pve1', 'ha-manager rules add resource-affinity own --affinity negative --resources ct:101,ct:102')
  user.commit({ 'services/proxmox.yaml': `${proxmox}antiAffinity: { talos: [cp1, cp2, cp3] }\n` })
  await user.deploy()
  const json = await nodes.sh('pve1', 'pvesh get /cluster/ha/rules --output-format json')
  const rules = JSON.parse(json) as readonly { readonly rule: string; readonly errors?: unknown }[]
  assert.equal(
    rules.flatMap(({ rule, errors }) => (errors === undefined ? [rule] : [])).toSorted(),
    ['own', 'survives-cp1', 'survives-cp2', 'survives-cp3', 'talos'],
    json,
  )
  await nodes.until('pve1', 'test "$(ha-manager status | grep -c "^service .*started")" = 3', 120)
  const { stdout, stderr } = await nodes.run('pve1', 'ha-manager migrate ct:101 pve3')
  assert.match(stdout + stderr, /ct:103/)
})

test('upkeep reboots the nodes, and keeps two of the three guests up', async () => {
  for (const node of nodes.names) {
    await nodes.sh(node, `${samplePackageScript()}; apt-get update; apt-get install -y quorate-sample`)
    await nodes.sh(node, samplePackageScript({ version: '2.0', after: 'touch /run/reboot-required' }))
  }
  const { twin } = nodes
  const rebooting = new Set<string>()
  const reboots = nodes.names.map(async (node) => {
    await twin.machine(node).ended()
    rebooting.add(node)
    await twin.powerOff(node)
    await twin.powerOn(node)
    rebooting.delete(node)
  })
  const counts: number[] = []
  const sampling = new AbortController()
  const sampler = (async () => {
    for (; !sampling.signal.aborted; await sleep(2000)) {
      for (const node of nodes.names) {
        if (rebooting.has(node)) continue
        const { exit, stdout, stderr } = await nodes.run(node, `${countUpScript}; ${isNodeUpScript}`)
        if (exit !== 0) continue
        counts.push(Number(stdout))
        if (counts.at(-1) !== counts.at(-2)) process.stderr.write(`${node} reaches ${stdout.trim()} guests\n${stderr}`)
        break
      }
    }
  })()
  await user.quorate('upkeep --apply --power-switch-tried').finally(() => sampling.abort())
  await Promise.all([sampler, ...reboots])
  assert.is(Math.min(...counts), 2, counts.join(' '))
  assert.match(flatten(await user.quorate('status')), 'groups.talos 3 of 3 up')
  assert.is(await nodes.sh('pve1', 'ha-manager status | grep -cE "^service ct:10(.) .pve\\1, started"'), '3')
  await user.quorate('drift')
})

test.after(() => nodes.twin.close())
test.run()
