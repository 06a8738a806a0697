/** The services of lab/ as one system, on newly installed servers. example-lab/changes.ts lists what differs from lab/. */
import { once } from 'node:events'
import type { IncomingMessage } from 'node:http'
import { request } from 'node:https'
import type { Duplex } from 'node:stream'
import * as assert from 'uvu/assert'
import { parse } from 'yaml'
import { generateSelfSignedCertificate } from '../../scripts/lib/secrets/self-signed-certificate.ts'
import type { LabValues } from '../settings/lab-files.ts'
import {
  addPeople,
  bootExampleServers,
  deployByPage,
  patchLabFiles,
  testPassword,
  type ExampleServers,
} from './example-lab/set-up.ts'
import { callApi, logIn, webInterface } from './example-lab/web-interface.ts'
import type { ProxmoxNodes } from './harness/nodes.ts'
import { mirrorUrl } from './harness/package-mirror.ts'
import { assertNothingToDo } from './harness/rented-lab.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { uploadTinyImage } from './harness/tiny-vm.ts'
import type { LabUser } from './harness/user.ts'
import { webServerService } from './harness/web-server.ts'

const test = sequentialSuite('the example lab')
let servers: ExampleServers | undefined
let user: LabUser
let nodes: ProxmoxNodes

const guests = {
  dns1: { node: 'pve1', vmid: 101 },
  dns2: { node: 'pve2', vmid: 102 },
  front1: { node: 'pve1', vmid: 103 },
  front2: { node: 'pve3', vmid: 104 },
  monitor1: { node: 'pve2', vmid: 105 },
  ldap1: { node: 'pve2', vmid: 107 },
  site: { node: 'pve3', vmid: 130 },
} as const

const desktops = [
  { vmid: 121, owner: 'anna' },
  { vmid: 122, owner: 'ben' },
] as const

const siteAddress = '10.0.1.60'

/** An everyday change to the deployed lab: a web site in a new container, behind HAProxy. */
function commitSite(): void {
  const lease = { mac: 'bc:24:11:00:00:60', address: siteAddress }
  const web = webServerService('site', siteAddress)

  patchLabFiles(user.lab, {
    'guests/site.yaml': { type: 'lxc', ...guests.site, addresses: { services: { dhcp: true, ...lease } }, create: {} },
    'services/dnsmasq.yaml': { reservations: { site: lease } },
    'services/custom.yaml': parse(web.service) as LabValues,
    'services/haproxy.yaml': {
      frontends: { web: { routes: { 'site.example.lab': 'site' } } },
      backends: { site: { network: 'services', port: 3000, servers: { site: {} } } },
    },
  })
  user.commit(web.files)
}

/** Repeats the script until it succeeds. The script must not contain single quotes. */
function runIn(guest: keyof typeof guests, script: string, seconds = 90) {
  const { node, vmid } = guests[guest]
  return nodes.until(node, `lxc-attach -n ${vmid} -- sh -ec '${script}'`, seconds)
}

const requestSite = (path: string) =>
  runIn('ldap1', `wget -t 1 -T 5 -qO- --header "Host: site.example.lab" http://10.0.1.2${path}`)

async function assertLabServes() {
  // Without the option, /etc/hosts would answer.
  assert.match(await runIn('site', 'getent --service=dns ahostsv4 monitor1'), '10.0.1.33')
  await runIn('site', `wget -t 1 -T 5 -qO /dev/null ${mirrorUrl}Packages`)
  assert.match(await runIn('site', 'wget -t 1 -T 5 -qO- http://prometheus.example.lab/-/ready'), 'Prometheus')
  assert.is(await requestSite('/'), 'hello from site')
}

/** Waits until Prometheus, behind HAProxy, reports exactly these hosts as down. */
async function assertHostsDown(expected: readonly string[]) {
  const query = 'http://10.0.1.2/api/v1/query?query=up'
  const script = `import json, sys, urllib.request
result = json.load(urllib.request.urlopen("${query}", timeout=5))["data"]["result"]
down = sorted({each["metric"]["host"] for each in result if each["value"][1] != "1"})
print(*sorted({each["metric"]["host"] for each in result}))
sys.exit(f"down: {down}" if down != ${JSON.stringify(expected)} else 0)`
  const scraped = await nodes.until('pve3', `python3 -c '${script}'`, 180)
  assert.is(scraped, [...nodes.names, ...Object.keys(guests)].toSorted().join(' '))
}

/** Opens the console as noVNC does, and returns the first message of the VM's VNC server. */
async function readVncGreeting(vm: string, { port = '', ticket = '' }: Record<string, string>, cookie: string) {
  const path = `/api2/json${vm}/vncwebsocket?${new URLSearchParams({ port, vncticket: ticket }).toString()}`
  const upgrade = { connection: 'upgrade', upgrade: 'websocket', 'sec-websocket-version': '13' }
  const key = { 'sec-websocket-key': Buffer.alloc(16).toString('base64'), 'sec-websocket-protocol': 'binary' }
  const signal = AbortSignal.timeout(60_000)
  const sent = request({ ...webInterface, path, headers: { cookie, ...upgrade, ...key } }).end()
  const [, socket, head] = (await once(sent, 'upgrade', { signal })) as [IncomingMessage, Duplex, Buffer]
  const [frame] = head.length > 0 ? [head] : ((await once(socket, 'data', { signal })) as [Buffer])
  socket.destroy()
  return frame.toString('latin1')
}

/** Waits until HA runs the desktop on a node that is on, and returns its path in the API. */
async function waitForDesktop(vmid: number): Promise<string> {
  const running = nodes.names.filter((name) => nodes.twin.machine(name).isOn).join('|')
  const node = await nodes.until(
    'pve3',
    `ha-manager status | grep -oP 'vm:${vmid} \\(\\K(${running})(?=, started)'`,
    420,
  )
  await nodes.until(node, `qm status ${vmid} | grep running`, 60)
  return `/nodes/${node}/qemu/${vmid}`
}

async function assertConsolesArePrivate() {
  for (const { owner } of desktops) {
    const login = await logIn(owner)
    for (const desktop of desktops) {
      const vm = await waitForDesktop(desktop.vmid)
      const spice = await callApi('POST', `${vm}/spiceproxy`, {}, login)
      const vnc = await callApi('POST', `${vm}/vncproxy`, { websocket: 1 }, login)
      const expected = desktop.owner === owner ? 200 : 403
      assert.equal([owner, vm, spice.status, vnc.status], [owner, vm, expected, expected])
      if (expected === 200) assert.match(await readVncGreeting(vm, vnc.data, login.cookie), 'RFB 003.008')
    }
  }
}

test('one deployment forms the cluster, and creates guests that download their packages through the router', async () => {
  servers = await bootExampleServers('services')
  user = servers.user
  nodes = servers.nodes
  await uploadTinyImage(nodes)
  await deployByPage(servers)
})

test('a container gets its lease and names from another node, and is served and scraped', async () => {
  commitSite()
  await user.deploy()
  await runIn('site', `ip address show eth0 | grep "inet ${siteAddress}/24 .*dynamic"`)
  const leases = await Promise.all((['dns1', 'dns2'] as const).map((dns) => runIn(dns, 'cat /var/lib/misc/*.leases')))
  assert.match(leases.join('\n'), `${siteAddress} site`)
  await assertLabServes()
  await assertHostsDown([])
})

test("an LDAP user opens the console of their own desktop, and gets no ticket for another's", async () => {
  await addPeople(nodes)
  await assertConsolesArePrivate()
  await assertNothingToDo(user)
})

test('the nodes send no password to an LDAP server that has the right address and another certificate', async () => {
  const { node, vmid } = guests.ldap1
  await runIn('ldap1', 'cp -p /etc/ldap/slapd.pem /root/')
  const replace = `lxc-attach -n ${vmid} -- sh -ec 'cat >/etc/ldap/slapd.pem; systemctl restart slapd'`
  assert.is((await nodes.run(node, replace, generateSelfSignedCertificate(['ldap1', '10.0.1.55']))).exit, 0)

  const account = { username: 'anna@people', password: testPassword('anna') }
  assert.is((await callApi('POST', '/access/ticket', account)).status, 401)
  const { stderr } = await nodes.run('pve3', 'pveum realm sync people --scope both --dry-run 1 >&2')
  assert.match(stderr, /certificate verify failed|SSL connect attempt failed/)

  await runIn('ldap1', 'cp -p /root/slapd.pem /etc/ldap/; systemctl restart slapd')
  await logIn('anna')
})

test('the node with the router, the first DNS server, the active HAProxy and a desktop loses power', async () => {
  assert.match(await waitForDesktop(121), '/pve1/')
  await nodes.sh('pve1', 'ip -o address show to 10.0.1.1 | grep .')
  await runIn('front1', 'ip -o address show to 10.0.1.2 | grep .')
  await nodes.twin.powerOff('pve1')
  await assertLabServes()
  await assertHostsDown(['dns1', 'front1', 'pve1'])
  await assertConsolesArePrivate()
})

test('the node returns with its guests, and a deployment has nothing to do', async () => {
  await nodes.twin.powerOn('pve1')
  await assertHostsDown([])
  await assertLabServes()
  await waitForDesktop(121)
  await assertNothingToDo(user)
})

test('a revert of the site removes its route, and leaves its container running', async () => {
  user.shell('git revert --no-edit HEAD')
  await user.deploy()
  assert.match(await requestSite('/-/ready'), 'Prometheus')
  await runIn('site', 'systemctl is-active web', 0)
})

test.after(async () => {
  await servers?.close()
})
test.run()
