/** A program for `runTwinProgram`. Takes a certificate on three HAProxy hosts through its whole life. */
import { spawn, execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { mkdirSync, writeFileSync } from 'node:fs'
import * as assert from 'uvu/assert'
import type { LabRendering } from '../../../../scripts/lib/bundle/rendering.ts'
import { simulatedWanNetnsName } from '../../../../scripts/lib/rehearsal/machines/network-commands.ts'
import { afterAllSteps } from '../../../../scripts/lib/rehearsal/rehearsal-context.ts'
import { withFailingProbe } from '../../../deployment/labs/small-lab.ts'
import { cloudflareToken, tsigSecret } from '../../../renderers/acme-dns/name-servers.ts'
import type { LabEdit } from '../../edited-lab.ts'
import { requestVerified, underLoad, type HttpsTarget } from '../acme/https-client.ts'
import { authorityAddress, trustAuthority, useCertificate, withCertificate, withWildcard } from '../acme/lab-edits.ts'
import { startPebble } from '../acme/pebble.ts'
import { waitUntil } from './wait-until.ts'
import { startOperatedTwin } from './operator.ts'

const double = join(import.meta.dirname, '../../../renderers/acme-dns/cloudflare-double.py')

/**
 * Serves the zone example.com from a real BIND, behind the test double of Cloudflare's API. `enter` is a command that
 * enters the twin's namespace with `address`. The servers end with the twin.
 */
function startCloudflareZone(folder: string, address: string, enter: readonly string[]) {
  const zone = { zones: ['example.com'], nameServers: [], records: [], primary: address, keyFile: 'key' }
  const files = {
    key: `key "acme" { algorithm hmac-sha256; secret "${tsigSecret}"; };\n`,
    zone: `$TTL 60\n@ SOA ns admin 1 60 60 600 1\n@ NS ns\nns A ${address}\n`,
    'named.conf': `include "${folder}/key"; controls { };
options {
  directory "${folder}"; pid-file none; session-keyfile none; recursion no; notify no; dnssec-validation no;
  listen-on { ${address}; }; listen-on-v6 { none; };
};
zone "example.com" { type primary; file "zone"; update-policy { grant acme zonesub TXT; }; };\n`,
    'api.json': JSON.stringify({ address, port: 8054, token: cloudflareToken, delaySeconds: 2, ...zone }),
  }
  mkdirSync(folder)
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text)
  const start = (...argv: readonly string[]) => spawn('env', [...enter, ...argv], { cwd: folder, stdio: 'ignore' })
  start('named', '-g', '-n', '1', '-c', join(folder, 'named.conf'))
  start('/usr/bin/python3', double, 'api.json')
  return {
    readTxt: (name: string) => execFileSync('dig', [`@${address}`, '+short', name, 'TXT'], { encoding: 'utf8' }),
  }
}

const virtualIp = '192.0.2.2'
const addresses = ['192.0.2.11', '192.0.2.12', '192.0.2.13']
const configFile = '/etc/quorate/acme/certificates/wiki.json'

const operator = await startOperatedTwin()
const { context, nodes, twin } = operator
const enter = ['ip', 'netns', 'exec', simulatedWanNetnsName]
const folder = join(operator.folder, 'pebble')
let pebble = await startPebble({ folder, address: authorityAddress, enter, resolvesTo: virtualIp })
const wikiProgram = "require('http').createServer((_, response) => response.end('wiki')).listen(8080, '192.0.2.1')"
const wiki = spawn('env', [...enter, process.execPath, '-e', wikiProgram], { stdio: 'ignore' })
const certified = [...withCertificate, ...trustAuthority(pebble.directoryRoot)]
const secondName: LabEdit = ['services/acme.yaml', 'wiki.example.com', 'wiki.example.com, www.example.com']
let previous = operator.base

context.reportStage('a commit that is rolled back orders nothing')
const rolledBack = await deploy(withFailingProbe(await operator.changed(certified), 'haproxy'))
assert.is(rolledBack.exit, 3)
assert.match(rolledBack.failure?.what ?? '', 'a probe that always fails')
assert.equal(pebble.counts(), { orders: 0, certificates: 0 })
assert.is(await operator.sh('n1', 'find /etc/quorate -type f -path "*acme*"'), '')

context.reportStage('one commit gives every host a certificate')
assert.match(await operator.sh('n3', 'ip address'), `${virtualIp}/`)
await deploySuccessfully(certified)
assert.equal(pebble.counts(), { orders: 3, certificates: 3 })
const first = await verifyEveryHost()
assert.is(new Set(first).size, 3)

context.reportStage('a retry and the timer order nothing')
await deploySuccessfully(certified)
for (const node of nodes) await operator.sh(node, 'systemctl start quorate-acme.service')
assert.is(pebble.counts().orders, 3)

context.reportStage('a renewal under load loses no request, and is not drift')
const load = await underLoad(targets(), async () => {
  for (const node of nodes) await renewByTimerUnit(node)
  await waitUntil(async () => (await verifyEveryHost()).every((serial) => !first.includes(serial)))
  await sleep(3000)
})
assert.equal(load.errors, [])
assert.equal(
  load.serials.map(({ length }) => length),
  [2, 2, 2],
)
assert.is(pebble.counts().certificates, 6)
const renewed = await verifyEveryHost()
assert.is((await operator.quorate('drift')).exit, 0)

context.reportStage('a failed order leaves HAProxy serving, and is reported')
pebble.resolve('www.example.com', '192.0.2.1')
const failed = await deploy(await operator.changed([...certified, secondName]))
assert.equal([failed.exit, failed.failure?.code], [4, 'task-failed'])
assert.match(failed.failure?.what ?? '', /on n1: the authority says: .*www\.example\.com.*connection refused/)
assert.equal(pebble.counts(), { orders: 7, certificates: 6 }, 'the other hosts do not repeat the failure')
assert.equal(await verifyEveryHost(), renewed)
assert.match((await operator.quorate('status')).out, /! the certificate "wiki" .*the authority says: .*refused/)

context.reportStage('once the cause is fixed, one deployment completes the order')
pebble.resolve('www.example.com', virtualIp)
await deploySuccessfully([...certified, secondName])
await waitUntil(() => verifyEveryHost('www.example.com'))
assert.not.match((await operator.quorate('status')).out, 'the certificate')

context.reportStage('going back, removing the certificate and adding it again order nothing')
await deploySuccessfully(certified)
await waitUntil(async () => (await verifyEveryHost()).join() === renewed.join())
await deploySuccessfully([])
const leftovers = 'find /etc -type f -path "*acme*" ! -path "/etc/ssl/*"; systemctl list-timers --no-legend "*acme*"'
assert.is(await operator.sh('n1', leftovers), '')
await deploySuccessfully(certified)
assert.equal(await verifyEveryHost(), renewed)

context.reportStage('the certificate and the timer survive a reboot')
await twin.powerOff('n1')
await twin.powerOn('n1')
await waitUntil(async () => (await verifyEveryHost()).join() === renewed.join())
await waitUntil(() => operator.sh('n1', 'systemctl is-active quorate-acme.timer'))
assert.equal(pebble.counts(), { orders: 10, certificates: 9 })

context.reportStage('after a switch from a secret, HAProxy serves that certificate until an order succeeds')
pebble.stop()
const bought = await operator.sh('n2', 'cat /var/lib/quorate/acme/wiki/server.pem')
operator.setSecret('certificate-and-key', 'haproxy.certificates.bought', bought)
await deploySuccessfully([...withCertificate, ...useCertificate('bought'), ['services/acme.yaml', '', null]])
const renamed: LabEdit = ['services/acme.yaml', 'wiki: { names: [', 'site: { names: [blog.example.com, ']
const switched = await deploy(await operator.changed([...certified, ...useCertificate('site'), renamed]))
assert.is(switched.failure?.code, 'task-failed')
assert.equal(await verifyEveryHost(), [renewed[1], renewed[1], renewed[1]])

context.reportStage('a wildcard is issued by DNS')
const zone = startCloudflareZone(join(operator.folder, 'zone'), authorityAddress, enter)
const dnsServer = `${authorityAddress}:53`
pebble = await startPebble({
  folder: `${folder}-dns`,
  address: authorityAddress,
  enter,
  resolvesTo: virtualIp,
  dnsServer,
})
operator.setSecret('text', 'acme.dns.main', cloudflareToken)
await deploySuccessfully([...withCertificate, ...trustAuthority(pebble.directoryRoot), ...withWildcard])
await waitUntil(() => verifyEveryHost('anything.example.com'))
assert.equal(pebble.counts(), { orders: 3, certificates: 3 })
assert.is(zone.readTxt('_acme-challenge.example.com'), '')

pebble.stop()
wiki.kill()
await operator.pass()

async function deploy(target: LabRendering) {
  const options = { previous, adopt: true, without: [], fullSoaksFrom: afterAllSteps }
  const outcome = await context.deploy(operator.sideOf(target), options, context.reportEvent).outcome
  assert.ok(outcome !== null)
  if (outcome.exit !== 3) previous = target
  return outcome
}

async function deploySuccessfully(edits: readonly LabEdit[]): Promise<void> {
  const { exit, failure } = await deploy(await operator.changed(edits))
  assert.is(exit, 0, JSON.stringify(failure))
}

function targets(name = 'wiki.example.com'): readonly HttpsTarget[] {
  return addresses.map((address) => ({ address, name, root: pebble.issuingRoot }))
}

/** Returns the serial number of each host's certificate. */
function verifyEveryHost(name?: string): Promise<readonly string[]> {
  return Promise.all(targets(name).map((target) => requestVerified(target)))
}

/** Makes the certificate due for one run of the unit, because the test cannot wait for two months. */
async function renewByTimerUnit(node: string): Promise<void> {
  await operator.sh(
    node,
    `cp -p ${configFile} /run/wiki.json
    sed -i 's/"renewAtPercent": [0-9.]*/"renewAtPercent": 100/' ${configFile}
    touch -d '60 days ago' /var/lib/quorate/acme/_issued/*
    systemctl start quorate-acme.service
    cp -p /run/wiki.json ${configFile}`,
  )
}
