/**
 * The lab in lab/ as one system, on newly installed servers. It has no k3s or ZeroTier here, and only one LDAP server
 * and one Prometheus. Its desktops boot no operating system.
 */
import { once } from 'node:events'
import { cpSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { request } from 'node:https'
import { join } from 'node:path'
import type { Duplex } from 'node:stream'
import { json } from 'node:stream/consumers'
import * as assert from 'uvu/assert'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { applyLabEdit } from '../rehearsal/edited-lab.ts'
import { addSite, baseDn, cutDown, desktops, guests, siteAddress } from './example-lab/edits.ts'
import { bootLab, type ProxmoxNodes } from './harness/nodes.ts'
import { mirrorUrl, startPackageMirror, type PackageMirror } from './harness/package-mirror.ts'
import { assertNothingToDo } from './harness/rented-lab.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { readTestBedSettings } from './harness/settings.ts'
import { uploadTinyImage } from './harness/tiny-vm.ts'
import { createLabUser, type LabUser } from './harness/user.ts'

const test = sequentialSuite('the example lab')
let user: LabUser
let nodes: ProxmoxNodes
let mirror: PackageMirror | undefined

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

/** The web interface of pve3, as a user on the internet reaches it. */
const webInterface = { host: '192.0.2.13', port: 8006, rejectUnauthorized: false }

async function post(path: string, body: object, headers: object = {}) {
  const options = { path: `/api2/json${path}`, method: 'POST' }
  const sent = request({ ...webInterface, ...options, headers: { 'content-type': 'application/json', ...headers } })
  const [response] = (await once(sent.end(JSON.stringify(body)), 'response')) as [IncomingMessage]
  const { data } = (await json(response)) as { data: Record<string, string> }
  return { status: response.statusCode, data }
}

async function logIn(name: string) {
  const { status, data } = await post('/access/ticket', { username: `${name}@people`, password: `of-${name}` })
  assert.is(status, 200, `${name} cannot log in`)
  return { cookie: `PVEAuthCookie=${data['ticket']}`, CSRFPreventionToken: data['CSRFPreventionToken'] }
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

async function assertConsolesArePrivate() {
  for (const { owner } of desktops) {
    const login = await logIn(owner)
    for (const desktop of desktops) {
      const vm = `/nodes/${desktop.node}/qemu/${desktop.vmid}`
      const spice = await post(`${vm}/spiceproxy`, {}, login)
      const vnc = await post(`${vm}/vncproxy`, { websocket: 1 }, login)
      const expected = desktop.owner === owner ? 200 : 403
      assert.equal([owner, vm, spice.status, vnc.status], [owner, vm, expected, expected])
      if (expected === 200) assert.match(await readVncGreeting(vm, vnc.data, login.cookie), 'RFB 003.008')
    }
  }
}

test('one deployment forms the cluster, and creates guests that download their packages through the router', async () => {
  user = await createLabUser(null)
  cpSync(join(repositoryRoot, 'lab'), user.lab, { recursive: true })
  for (const edit of cutDown) applyLabEdit(user.lab, edit)
  nodes = await bootLab(user.lab, { preinstall: false })
  mirror = await startPackageMirror(nodes, readTestBedSettings().archive)
  await uploadTinyImage(nodes)
  await user.trust(nodes)
  await user.quorate('secrets keygen')
  user.shell(`quorate() { '${process.execPath}' '${repositoryRoot}/scripts/launcher.js' "$@"; }
    openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=ldap1 -keyout - | quorate secrets set slapd.certificate
    for id in tinc.{cluster,services}.pve{1,2,3}; do openssl genrsa -traditional 2048 | quorate secrets set $id; done
    for id in keepalived.{ingress,services}.password prometheus.webhook.token proxmox.people.password; do
      openssl rand -hex 4 | quorate secrets set $id
    done`)
  user.commit()
  await user.deploy('--adopt')
})

test('a container gets its lease and names from another node, and is served and scraped', async () => {
  for (const edit of addSite) applyLabEdit(user.lab, edit)
  user.commit()
  await user.deploy()
  await runIn('site', `ip address show eth0 | grep "inet ${siteAddress}/24 .*dynamic"`)
  const leases = await Promise.all((['dns1', 'dns2'] as const).map((dns) => runIn(dns, 'cat /var/lib/misc/*.leases')))
  assert.match(leases.join('\n'), `${siteAddress} site`)
  await assertLabServes()
  await assertHostsDown([])
})

test("an LDAP user opens the console of their own desktop, and gets no ticket for another's", async () => {
  const people = desktops.map(({ owner }) => ({ owner, dn: `uid=${owner},ou=people,${baseDn}` }))
  const entries = [
    ...people.map(
      ({ owner, dn }) => `dn: ${dn}\nobjectClass: inetOrgPerson\ncn: x\nsn: x\nuserPassword: of-${owner}\n`,
    ),
    `dn: cn=lab,ou=groups,${baseDn}\nobjectClass: groupOfNames\n${people.map(({ dn }) => `member: ${dn}\n`).join('')}`,
  ]
  await runIn('ldap1', `echo "${entries.join('\n')}" | ldapadd -Q -Y EXTERNAL -H ldapi:///`, 0)
  // The lab's job does this only once an hour.
  await nodes.sh('pve2', 'pveum realm sync people --scope both')
  await assertConsolesArePrivate()
  await assertNothingToDo(user)
})

test('the node with the router, the first DNS server and the active HAProxy loses power', async () => {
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
  await assertNothingToDo(user)
})

test('a revert of the site removes its route, and leaves its container running', async () => {
  user.shell('git revert --no-edit HEAD')
  await user.deploy()
  assert.match(await requestSite('/-/ready'), 'Prometheus')
  await runIn('site', 'systemctl is-active web', 0)
})

test.after(async () => {
  mirror?.close()
  await nodes.twin.close()
})
test.run()
