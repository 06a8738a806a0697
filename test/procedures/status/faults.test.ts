/** What `status` and `drift` report as not working, on simulated hosts. */
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parse, stringify } from 'yaml'
import type { HostTransport } from '../../../scripts/cli/host-transport.ts'
import { runCheckCommand } from '../../../scripts/commands/check.ts'
import { runDriftCommand } from '../../../scripts/commands/drift.ts'
import { runStatusCommand } from '../../../scripts/commands/status.ts'
import type { LabDriftStatus } from '../../../scripts/lib/procedures/status/drift.ts'
import { assertContract } from '../../contracts/contract.ts'
import { guestLabFiles, guestLabYaml } from '../../deployment/labs/guest-lab.ts'
import { recordingTerminal } from '../../tools/recording-terminal.ts'
import { maintenanceRecord } from '../maintenance/record.ts'
import { startBenchForLab, type RecoveryBench } from '../restore/recovery-bench.ts'

/** Each probe runs the script with its name in run/probes/, if the host has one. */
const scriptedProbe = (title: string, name: string) => ({
  title,
  run: ['sh', '-c', `file="$QUORATE_ROOT/run/probes/${name}"; [ ! -e "$file" ] || . "$file"`],
})
const shop = {
  hosts: ['wiki'],
  layer: 'monitoring',
  files: ['shop.service', 'report.service', 'report.timer', 'once.service'].map(
    (unit) => `/etc/systemd/system/${unit}`,
  ),
  onChange: [
    { run: ['systemctl', 'daemon-reload'] },
    { unit: 'shop.service', do: 'enable' },
    { unit: 'shop.service', do: 'restart' },
    { unit: 'report.timer', do: 'enable' },
    { unit: 'once.service', do: 'start' },
  ],
  probe: [scriptedProbe('the shop answers', 'web'), scriptedProbe('orders: queue is short', 'queue')],
}
const backend = (port: number) => ({ network: 'public', port, servers: { wiki: {} } })
const files = {
  ...guestLabFiles,
  'services/corosync.yaml': 'cluster: guests\nlinks: [public]\n',
  'services/custom.yaml': JSON.stringify({ shop }),
  ...Object.fromEntries(shop.files.map((path) => [`files/wiki${path}`, '[Unit]\nDescription=A test\n'])),
  'services/haproxy.yaml': JSON.stringify({
    hosts: ['nodes'],
    frontends: {
      web: { listen: [{ network: 'public', port: 80 }], backend: 'front', routes: { 'api.example.com': 'api' } },
    },
    backends: { front: { ...backend(3000), needed: true }, api: backend(3001) },
  }),
  'guests/wiki.yaml': `${guestLabFiles['guests/wiki.yaml']}backup: daily\n`,
  'services/proxmox.yaml': JSON.stringify({
    version: 9,
    watch: false,
    storage: {
      vault: { dir: '/mnt/vault', shared: true, mountpoint: true, content: ['backup'] },
      attic: { dir: '/mnt/attic', content: ['backup'], nodes: ['pve2'] },
      images: { dir: '/mnt/images', content: ['iso'] },
    },
    backups: { storage: 'vault' },
  }),
}

const nodes = ['pve1', 'pve2']
let bench: RecoveryBench
let repairs: (() => unknown)[] = []

const labFolder = () => join(bench.folders.repository, 'lab')

/** Writes a file on a host until the end of the test. */
function plant(host: string, path: string, text: string): void {
  const old = bench.read(host, path)
  repairs.push(() =>
    old === '' ? rmSync(join(bench.hosts.folder(host), path), { force: true }) : bench.write(host, path, old),
  )
  bench.write(host, path, text)
}

function editLab(name: keyof typeof files, text: string): void {
  repairs.push(() => writeFileSync(join(labFolder(), name), files[name]))
  writeFileSync(join(labFolder(), name), text)
}

const plantUnit = (unit: string, properties: string, host = 'wiki') =>
  plant(host, `run/sim/units/${unit}`, `${properties.replaceAll(' ', '\n')}\n`)
const failUnit = (unit: string, host = 'wiki') => plantUnit(unit, 'ActiveState=failed Result=exit-code', host)
const failServers = (node: string, ...ports: readonly number[]) =>
  plant(node, 'run/sim/servers', ports.map((port) => `192.0.2.110:${port} DOWN L4CON\n`).join(''))
const accept = (...entries: readonly unknown[]) =>
  editLab('lab.yaml', guestLabYaml + stringify({ acceptWarnings: entries }))

function breakOneOfEach(): void {
  plant('wiki', 'run/probes/queue', 'echo "412 orders wait"; exit 3')
  failUnit('shop.service')
  for (const node of nodes) failServers(node, 3000)
  for (const node of nodes) plant(node, 'run/sim/offline-vault', 'nothing matches\n')
}

async function print(command: typeof runDriftCommand, options = {}, transport = bench.transport) {
  const { printed, terminal } = recordingTerminal()
  const exit = await command({ lab: labFolder(), host: [], json: false, ...options }, terminal, transport)
  return { exit, text: printed.out }
}

async function listFaults(name: 'status' | 'drift', host: readonly string[] = [], transport?: HostTransport) {
  const { exit, text } = await print(
    name === 'drift' ? runDriftCommand : runStatusCommand,
    { host, json: true },
    transport,
  )
  const document = JSON.parse(text) as LabDriftStatus
  assertContract(name, document)
  return [exit, ...(document.faults ?? []).map(({ rule, subject, state }) => `${rule} ${subject} ${state}`)]
}

/** Calls `effect` when a command pauses for the given time or longer. */
function onPause(minMs: number, effect: () => void): HostTransport {
  const { clock } = bench.transport
  const sleep = (ms: number) => {
    if (ms >= minMs) effect()
    return clock.sleep(ms)
  }
  return { ...bench.transport, clock: { ...clock, sleep } }
}

function repairAll(): void {
  for (const repair of repairs.toReversed()) repair()
  repairs = []
}

test.after.each(repairAll)

test('a lab that works has no fault, and no command waits for anything', async () => {
  bench = await startBenchForLab(files)
  const { exit, printed } = await bench.deploy({ adopt: true })
  assert.is(exit, 0, printed)

  const neverPausing = onPause(0, () => assert.unreachable('it has paused'))
  assert.equal(await listFaults('drift', [], neverPausing), [0])
  assert.equal(await listFaults('status', [], neverPausing), [0])
})

const oneOfEach = [
  'backend-down haproxy:front down',
  'storage-offline vault down',
  'unit-failed wiki:shop.service down',
  'probe-failed wiki:custom.shop:orders: queue is short down',
]

test('both commands name each kind of fault once, and only drift exits with 1', async () => {
  breakOneOfEach()
  assert.equal(await listFaults('status'), [0, ...oneOfEach])
  assert.equal(await listFaults('drift'), [1, ...oneOfEach])
  assert.equal(await listFaults('drift', ['wiki']), [1, ...oneOfEach.slice(2)])

  const { text } = await print(runStatusCommand)
  assert.match(text, /^wiki .* no drift · 2 faults$/m)
  assert.match(
    text,
    'the backend "front" of haproxy on pve1, pve2 has no working server (wiki at 192.0.2.110:3000: conn',
  )
  assert.match(text, 'the backup storage "vault" is offline on pve1, pve2\n')
  assert.match(text, 'shop.service on wiki has failed (exit-code)\n')
  assert.match(
    text,
    /a probe of custom\.shop on wiki fails: expected "orders: queue is short", .* 3 \(412 orders wait\)/,
  )
  assert.match((await print(runDriftCommand)).text, /^not working:\n[^]*\nno drift on 3 hosts, 4 faults\n$/)
})

test('each printed entry passes check, and exempts nothing but its own fault', async () => {
  breakOneOfEach()
  const entries = (await print(runStatusCommand)).text.match(/\{ rule: .* \}/g)!.map((text) => parse(text) as unknown)
  for (const [index, entry] of entries.entries()) {
    accept(entry)
    assert.equal(await listFaults('status'), [0, ...oneOfEach.toSpliced(index, 1)])
  }

  accept(...entries)
  assert.equal(await listFaults('drift'), [0])
  assert.not.match((await print(runCheckCommand)).text, 'acceptance-unused')

  plant('wiki', 'run/probes/web', 'exit 1')
  failServers('pve1', 3000, 3001)
  plant('pve2', 'run/sim/offline-attic', 'nothing matches\n')
  assert.equal(await listFaults('drift'), [
    1,
    'backend-down pve1:haproxy:api down',
    'storage-offline attic down',
    'probe-failed wiki:custom.shop:the shop answers down',
  ])
})

test('check warns about an entry for something that the lab does not have, and suggests the subject', async () => {
  const warn = async (rule: string, subject: string) => {
    accept({ rule, subject, reason: 'A test' })
    return (await print(runCheckCommand)).text.replaceAll(/\s+/g, ' ')
  }
  assert.match(await warn('storage-offline', 'vaullt'), /acceptance-unused.* subject: vault /)
  assert.match(await warn('storage-offline', 'proxmox.storage.vault'), /acceptance-unused.* subject: "pve1:vault"/)
  assert.match(await warn('unit-failed', 'pve1:shop.service'), /acceptance-unused.* subject: "wiki:shop.service"/)
  assert.match(await warn('unit-failed', 'vault'), 'acceptance-unused')
  assert.not.match(await warn('probe-failed', 'custom.shop'), 'acceptance-unused')
})

test('only the deployed probes run, whatever the checkout has', async () => {
  const mark = { title: 'new', run: ['sh', '-c', 'echo ran >"$QUORATE_ROOT/run/undeployed"; exit 1'] }
  editLab('services/custom.yaml', JSON.stringify({ shop: { ...shop, probe: [mark] } }))
  plant('wiki', 'run/probes/web', 'exit 1')
  for (const command of ['status', 'drift'] as const)
    assert.equal((await listFaults(command)).slice(1), ['probe-failed wiki:custom.shop:the shop answers down'])
  assert.is(bench.read('wiki', 'run/undeployed'), '')
})

test('a unit counts if the lab enables it or its timer, and also if systemd keeps restarting it', async () => {
  failUnit('once.service')
  failUnit('foreign.service')
  plantUnit('shop.service', 'ActiveState=activating SubState=auto-restart Result=success')
  plant('pve1', 'run/sim/offline-images', 'nothing matches\n')
  assert.equal(await listFaults('drift'), [0])

  failUnit('report.service')
  plantUnit('shop.service', 'ActiveState=activating SubState=auto-restart Result=exit-code NRestarts=1')
  let restarts = 1
  const crashing = onPause(0, () => plantUnit('shop.service', `ActiveState=active NRestarts=${(restarts += 1)}`))
  assert.equal(await listFaults('drift', [], crashing), [
    1,
    'unit-failed wiki:shop.service down',
    'unit-failed wiki:report.service down',
  ])
})

test('what recovers after a moment is no fault', async () => {
  for (const command of ['status', 'drift'] as const) {
    breakOneOfEach()
    assert.equal(await listFaults(command, [], onPause(1000, repairAll)), [0])
  }
})

test('drift waits for a run that is changing the hosts', async () => {
  const boot = bench.sh('pve1', 'cat proc/sys/kernel/random/boot_id 2>/dev/null || cat /proc/sys/kernel/random/boot_id')
  plant('pve1', 'var/lib/quorate/lease', `token 999999999 ${boot.trim()} ${btoa('alice')} ${btoa('by hand')}\n`)
  failUnit('shop.service')
  assert.equal(await listFaults('drift', [], onPause(10_000, repairAll)), [0])
})

test('a probe that hangs is ended, and is not repeated while the others get their time', async () => {
  plant('wiki', 'run/probes/web', 'echo x >>"$QUORATE_ROOT/run/attempts"; exec sleep 600')
  failUnit('shop.service')
  const { exit, text } = await print(runDriftCommand)
  assert.is(exit, 1)
  assert.match(text, /expected "the shop answers", .* timed out after 10 s/)
  assert.is(bench.read('wiki', 'run/attempts'), 'x\nx\n')
})

test('what cannot be read is a fault', async () => {
  const systemctl = bench.read('wiki', '../.lab/bin/systemctl')
  const refusal = 'case "$*" in *NRestarts*shop*) echo "Failed to connect to bus" >&2; exit 1 ;; esac'
  plant('wiki', '../.lab/bin/systemctl', systemctl.replace('\n', `\n${refusal}\n`))
  plant('pve1', 'run/sim/servers', '192.0.2.110:3001 UP\n')
  plant('pve2', '../.lab/bin/pvesh', '#!/bin/sh\nexit 255\n')
  assert.equal(await listFaults('drift'), [
    1,
    'backend-down pve1:haproxy:api unknown',
    'storage-offline vault unknown',
    'storage-offline attic unknown',
    ...['report.timer', 'shop.service', 'report.service'].map((unit) => `unit-failed wiki:${unit} unknown`),
  ])
})

test('a proxy that is down is reported by its unit and probes, and not once more for each backend', async () => {
  failUnit('haproxy.service', 'pve2')
  plant('pve2', 'run/sim/loaded/haproxy', '')
  rmSync(join(bench.hosts.folder('pve2'), 'run/sim/loaded/haproxy'))
  const faults = (await listFaults('drift')).join('\n')
  assert.match(faults, /^1\nunit-failed pve2:haproxy.service down\nprobe-failed pve2:haproxy:/)
  assert.not.match(faults, 'backend-down')
})

test('a maintenance explains its own hosts and the backends that they serve, but nothing else', async () => {
  breakOneOfEach()
  const record = JSON.stringify({ ...maintenanceRecord, down: ['wiki'] })
  for (const node of nodes) plant(node, 'var/lib/quorate/maintenance', record)
  assert.equal(await listFaults('drift'), [1, 'storage-offline vault down'])
  assert.equal(await listFaults('drift', ['pve2']), [1, 'storage-offline vault down'])
  assert.equal(await listFaults('drift', ['wiki']), [0])
})

test('a stopped guest is no fault, but a backend that it leaves without a server is', async () => {
  bench.sh('pve1', 'pct stop 110')
  while (bench.hosts.node('wiki').reachable()) await bench.hosts.clock.sleep(2000)
  assert.equal(await listFaults('drift'), [0])

  for (const node of nodes) failServers(node, 3001)
  const { exit, text } = await print(runDriftCommand)
  assert.is(exit, 1)
  assert.match(text, /"api" of haproxy .*\n +start wiki \("pct start 110" on pve1\)\n/)
})

test.after(() => bench.close())
test.run()
