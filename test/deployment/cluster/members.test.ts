/** Nodes of Proxmox VE that come to a running cluster and leave it, by one deployment each. */
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { requireRendering } from '../../../scripts/lib/bundle/lab-rendering.ts'
import { loadRenderers } from '../../../scripts/lib/definition/registry.ts'
import { withDeparting } from '../../../scripts/lib/deployment/state/departing.ts'
import { packageRoot } from '../../../scripts/lib/roots.ts'
import { startBench, type Bench } from '../bench.ts'
import { closing } from '../../tools/closing.ts'

const folder = mkdtempSync(join(tmpdir(), 'quorate-members-'))
const lab = join(folder, 'lab')
const renderers = await loadRenderers(packageRoot)
cpSync(join(packageRoot, 'scripts/demo/lab'), lab, { recursive: true })
// The rest only takes time.
for (const name of ['custom', 'dnsmasq', 'keepalived']) rmSync(join(lab, `services/${name}.yaml`))
rmSync(join(lab, 'files'), { recursive: true })
rmSync(join(lab, 'guests'), { recursive: true })
const rendered = () => requireRendering(lab, folder, renderers, { note: () => {}, colour: false, warnings: false })
const three = await rendered()
const third = readFileSync(join(lab, 'nodes/pve3.yaml'), 'utf8')
const fourth = third.replaceAll('.13', '.14').replaceAll('::13', '::14').replace('id: 3', 'id: 4')
writeFileSync(join(lab, 'nodes/pve4.yaml'), fourth)
const four = await rendered()
const leaving = withDeparting(three, four.hosts)
test.after(() => rmSync(folder, { recursive: true, force: true }))

const membersIn = ({ lab: hosts }: Bench, node: string) => {
  const conf = join(hosts.folder(node), 'etc/corosync/corosync.conf')
  return existsSync(conf) ? [...readFileSync(conf, 'utf8').matchAll(/\bname: (\S+)/g)].map(([, name]) => name) : []
}

async function typed({ connect }: Bench, node: string, command: string): Promise<void> {
  const remote = await connect(node, four.hosts[node]!.way)
  const said = await remote.exec('/bin/sh -s', command, 60_000)
  remote.close()
  if (said.exit !== 0) throw new Error(`${node}: ${said.stderr}`)
}

test('a fourth node joins a cluster and leaves it again, and is still reached after a restart', () =>
  closing(startBench(four, 20, renderers), async (bench) => {
    const first = await bench.deploy(three)
    assert.is(first.exit, 0, JSON.stringify(first.failure))
    assert.equal(membersIn(bench, 'pve1'), ['pve1', 'pve2', 'pve3'])
    const joined = await bench.deploy(four)
    assert.is(joined.exit, 0, JSON.stringify(joined.failure))
    for (const node of ['pve1', 'pve4']) assert.equal(membersIn(bench, node), ['pve1', 'pve2', 'pve3', 'pve4'])
    const same = await bench.deploy(four)
    assert.equal([same.exit, same.steps], [0, []])

    const left = await bench.deploy(leaving)
    assert.is(left.exit, 0, JSON.stringify(left.failure))
    assert.equal(membersIn(bench, 'pve1'), ['pve1', 'pve2', 'pve3'])
    assert.equal(membersIn(bench, 'pve4'), [], 'its old corosync must never come back')
    await bench.lab.node('pve4').kill()
    await bench.lab.node('pve4').boot()
    await typed(bench, 'pve4', 'true')
    assert.equal(membersIn(bench, 'pve4'), [])
  }))

test('a dead node is taken out of the cluster by a person, as printed, and then of the lab', () =>
  closing(startBench(four, 20, renderers, { configured: true }), async (bench) => {
    const first = await bench.deploy(four, { adopt: true })
    assert.is(first.exit, 0, JSON.stringify(first.failure))
    await bench.lab.node('pve4').kill()
    const without = { without: ['pve4'] }
    const early = await bench.deploy(leaving, without)
    assert.is(early.exit, 4)
    assert.match(early.failure?.what ?? '', 'pve4 leaves the cluster, and cannot be asked')
    assert.match(early.failure?.next ?? '', /on pve1: pvecm delnode pve4; then quorate deploy --without pve4/)
    assert.equal(membersIn(bench, 'pve1').length, 4, 'nothing goes before')
    await typed(bench, 'pve1', 'pvecm delnode pve4')
    // Each VPN promises all but one, and one is gone for good.
    const left = await bench.deploy(leaving, { ...without, acceptOutage: ['tinc.cluster', 'tinc.services'] })
    assert.is(left.exit, 0, JSON.stringify(left.failure))
    assert.equal(membersIn(bench, 'pve1'), ['pve1', 'pve2', 'pve3'])
    assert.not.ok(existsSync(join(bench.lab.folder('pve1'), 'etc/tinc/cluster/hosts/pve4')))
  }))

test.run()
