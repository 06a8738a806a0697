/** A program for `runTwinProgram`. Takes real daemons down, and deploys without any option. */
import * as assert from 'uvu/assert'
import type { LabEdit } from '../../edited-lab.ts'
import { startOperatedTwin } from './operator.ts'
import { waitUntil } from './wait-until.ts'

const { sh, twin, nodes, context, base, changed, sideOf, pass } = await startOperatedTwin()
const guests = ['dns1', 'dns2']
const deployed: LabEdit[] = []

/** Returns the hosts in the order of their activation. */
async function deploy(edits: readonly LabEdit[], exit = 0): Promise<string> {
  const activated: string[] = []
  const side = sideOf(await changed([...deployed, ...edits]))
  const outcome = await context.deploy(side, { previous: base, adopt: false, without: [] }, (event) => {
    if (event.kind === 'phase' && event.phase === 'activated') activated.push(...event.hosts)
    if (event.kind !== 'planned') context.reportEvent(event)
  }).outcome
  assert.is(outcome?.exit, exit, JSON.stringify(outcome?.failure))
  return activated.join()
}

async function assertRepairs(unit: string, down: readonly string[], edit: LabEdit, order: RegExp): Promise<void> {
  for (const host of down) await sh(host, `systemctl stop ${unit}`)
  deployed.push(edit)
  assert.match(await deploy([]), order)
  for (const host of down) await sh(host, `systemctl is-active ${unit}`)
}

await assertRepairs('haproxy', ['pve2'], ['services/haproxy.yaml', '2201', '2202'], /^pve2,pve1$/)
await assertRepairs('dnsmasq', ['dns2'], ['services/dnsmasq.yaml', '48h', '24h'], /^dns2,dns1$/)
const priorities = (digit: number) => `pve1: 25${digit}\n      pve2: 23${digit}\n      pve3: 21${digit}`
await assertRepairs('keepalived', nodes, ['services/keepalived.yaml', priorities(0), priorities(1)], /^pve3,pve2,pve1$/)
await assertRepairs('keepalived', ['pve1'], ['services/keepalived.yaml', priorities(1), priorities(2)], /^pve1,/)

// With a bad file, this unit fails under load, until systemd gives up on it.
const unit = `[Unit]
StartLimitIntervalSec=1h
StartLimitBurst=4
[Service]
ExecStartPre=/bin/sh -c 'test ! -e /var/load || grep -q good /etc/app.conf'
ExecStart=/bin/sleep infinity
ExecReload=/bin/true
Restart=always
[Install]
WantedBy=multi-user.target
`

function app(first: string, second = first, action = 'reload'): readonly LabEdit[] {
  const item = {
    title: 'An application',
    hosts: guests,
    layer: 'monitoring',
    minimum: 1,
    soak: 0,
    files: ['/etc/app.conf', '/etc/systemd/system/app.service'],
    onChange: [{ unit: 'app.service', do: action }],
    probe: [{ title: 'it runs', run: ['systemctl', 'is-active', 'app.service'] }],
  }
  return [
    ['services/custom.yaml', 'masquerade:', `app: ${JSON.stringify(item)}\nmasquerade:`],
    ['files/all/etc/systemd/system/app.service', null, unit],
    ['files/dns1/etc/app.conf', null, `${first}\n`],
    ['files/dns2/etc/app.conf', null, `${second}\n`],
  ]
}

async function crash(host: string): Promise<void> {
  await sh(host, 'touch /var/load; systemctl kill app')
  await waitUntil(() => sh(host, 'systemctl is-failed app'))
}

await deploy(app('good', 'good', 'restart'))
await deploy(app('bad'))
await crash('dns2')
assert.is(await deploy(app('good', 'bad'), 4), '', 'the only healthy member is not interrupted')

await crash('dns1')
await deploy(app('worse'), 3)
for (const guest of guests) assert.is(await sh(guest, 'cat /etc/app.conf'), 'bad')

assert.is(await deploy(app('good')), 'dns1,dns2')
await twin.powerOff('pve2')
await twin.powerOn('pve2')
await waitUntil(() => sh('dns2', 'systemctl is-active app && systemctl is-active dnsmasq && systemctl is-active ssh'))
assert.is(await deploy(app('good')), '', 'a second run has nothing to do')

await sh('dns2', 'systemctl stop app')
await deploy([])
for (const guest of guests) await sh(guest, 'test ! -e /etc/app.conf')
await pass()
