/**
 * A program for `runTwinProgram`. Runs the Kubernetes API server instead of k3s, on the benchmark lab's etcd and behind
 * its HAProxy and virtual IP. Prints how many client requests fail.
 */
import { execFileSync, spawn } from 'node:child_process'
import { generateKeyPairSync, randomUUID } from 'node:crypto'
import { copyFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import * as assert from 'uvu/assert'
import { k3sSettingsByHost } from '../../../../renderers/k3s/settings.ts'
import {
  findAvailabilityGaps,
  longestGapSeconds,
  countFailedChecks,
  type AvailabilitySample,
} from '../../../../scripts/lib/rehearsal/sampling/series.ts'
import { testClientNetnsName } from '../../../../scripts/lib/rehearsal/machines/network-commands.ts'
import { waitForTwinHealth } from '../../../../scripts/lib/rehearsal/sampling/group-health.ts'
import { renderEdited, type LabEdit } from '../../edited-lab.ts'
import { startOperatedTwin } from './operator.ts'
import { nodeTypeScriptArgs } from '../../../tools/typescript.ts'

const server = execFileSync('/bin/sh', ['-c', 'command -v kube-apiserver'], { encoding: 'utf8' }).trim()
const { sh, deploy, twin, nodes, context, pass } = await startOperatedTwin()
const token = randomUUID()
const key = generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey.export({ type: 'pkcs1', format: 'pem' })
for (const { name, address, cluster } of Object.values(
  k3sSettingsByHost((await renderEdited('docs/examples/benchmark', [])).lab),
)) {
  const { root } = twin.machine(name)
  const flags = [
    `--etcd-servers=${cluster.datastore.join(',')} --advertise-address=${address} --service-cluster-ip-range=${cluster.services}`,
    '--token-auth-file=/etc/tokens --service-account-issuer=lab --service-account-key-file=/etc/key --service-account-signing-key-file=/etc/key',
  ]
  copyFileSync(server, `${root}/usr/bin/kube-apiserver`)
  writeFileSync(`${root}/etc/key`, key)
  writeFileSync(`${root}/etc/tokens`, `${token},client,1,system:masters\n`)
  writeFileSync(
    `${root}/etc/systemd/system/api.service`,
    `[Service]\nExecStart=/usr/bin/kube-apiserver ${flags.join(' ')}\nRestart=always\nRestartSec=5\n[Install]\nWantedBy=multi-user.target\n`,
  )
  await sh(name, 'systemctl enable --now api')
}

const responses: (AvailabilitySample & { readonly isLost: boolean })[] = []
const client = [process.execPath, ...nodeTypeScriptArgs(join(import.meta.dirname, 'kubernetes-client.ts'))]
const { stdout } = spawn('ip', ['netns', 'exec', testClientNetnsName('services'), ...client], {
  env: { ...process.env, TOKEN: token },
})
createInterface({ input: stdout }).on('line', (line) =>
  responses.push({ at: Number.parseInt(line), isUp: line.endsWith('well'), isLost: line.endsWith('lost') }),
)

/** Waits until 150 more requests in a row have succeeded. */
async function waitUntilServing(when: string): Promise<void> {
  const minCount = responses.length + 150
  for (let tries = 0; responses.length < minCount || !responses.slice(-150).every(({ isUp }) => isUp); tries += 1) {
    assert.ok(tries < 300, `the API does not serve ${when}`)
    await sleep(1000)
  }
}

async function measureOutage(title: string, act: () => Promise<unknown>): Promise<void> {
  const from = Date.now()
  await act()
  await waitUntilServing(`after ${title}`)
  const [to, samples] = [Date.now(), responses.toSorted((a, b) => a.at - b.at)]
  const { asked, lost } = countFailedChecks({ samples }, from, to)
  const gaps = findAvailabilityGaps({ samples, intervalMs: 100 }, from, to)
  const span = ((gaps.at(-1)?.to ?? 0) - (gaps[0]?.from ?? 0)) / 1000
  process.stderr.write(
    `client, ${title}: ${lost} of ${asked} failed, within ${span.toFixed(0)} s; none went through for ${longestGapSeconds(gaps).toFixed(1)} s\n`,
  )
}

await waitUntilServing('at all')
const changes: readonly LabEdit[] = [
  ['services/etcd.yaml', 'clients:', 'heartbeat: 150\nelection: 1500\nclients:'],
  ['services/haproxy.yaml', 'kube3: {}', 'kube3: { weight: 2 }'],
  ['services/keepalived.yaml', 'front1: 250, front2: 230', 'front1: 240, front2: 220'],
]
for (const [index, [file]] of changes.entries())
  await measureOutage(`a change of ${file}`, () => deploy(changes.slice(0, index + 1)))
for (const node of nodes) {
  await measureOutage(`the death of ${node}`, () => twin.powerOff(node))
  await measureOutage(`the return of ${node}`, async () => {
    await twin.powerOn(node)
    assert.is(await waitForTwinHealth(context.groups, twin.machine, 120_000), null)
  })
}
assert.equal(
  responses.filter(({ isLost }) => isLost),
  [],
  'what was written can be read',
)
await pass()
