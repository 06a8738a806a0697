/**
 * The examples shown by the editor, `quorate explain` and the key reference are valid when copied unchanged into the
 * benchmark lab.
 */
import { cpSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { runCheckCommand } from '../../scripts/commands/check.ts'
import { buildSchemaDocs } from '../../scripts/lib/definition/schema/key-docs.ts'
import { assembleLabJsonSchema } from '../../scripts/lib/definition/schema/schema.ts'
import { quoratePackageRoot } from '../../scripts/lib/roots.ts'
import { withWireguard } from '../renderers/services/wireguard-lab.ts'
import { applyLabEdit } from '../rehearsal/edited-lab.ts'
import { createTempFolder } from '../tools/folders.ts'

const folder = createTempFolder()

const topics = buildSchemaDocs(assembleLabJsonSchema(renderers))
/** For folders with one file per host, the host that the example describes. */
const names: Readonly<Record<string, string>> = { nodes: 'pve1', guests: 'dns1' }
/** Files other than the lab's YAML that an example refers to. */
const beside: Readonly<Record<string, Record<string, string>>> = {
  apps: {
    'apps/photos/compose.yaml':
      'services:\n  db: { image: postgres:17.6, environment: [POSTGRES_PASSWORD=$DB_PASSWORD] }\n',
  },
  custom: { 'files/all/etc/apt/apt.conf.d/20auto-upgrades': 'APT::Periodic::Unattended-Upgrade "1";\n' },
}

/** Runs `check` on the benchmark lab with this text in this file, and returns the exit code and messages. */
async function checked(topic: string, file: string, text: string) {
  const lab = join(folder, topic, 'lab')
  cpSync(join(quoratePackageRoot, 'docs/examples/benchmark'), lab, { recursive: true })
  // The lab's files/ folder belongs to the configuration that the example replaces.
  if (topic === 'custom') rmSync(join(lab, 'files'), { recursive: true })
  // So does the datastore, whose ports the example's embedded etcd needs.
  if (topic === 'k3s') rmSync(join(lab, 'services/etcd.yaml'))
  if (topic === 'wireguard') for (const one of withWireguard) applyLabEdit(lab, one)
  if (topic === 'apps') applyLabEdit(lab, ['guests/vdi1.yaml', 'tags: [', 'tags: [docker, '])
  const files = { ...beside[topic], [file.replace('NAME', names[topic] ?? '')]: text }
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(lab, path)), { recursive: true })
    writeFileSync(join(lab, path), content)
  }
  let out = ''
  const print = (more: string) => void (out += more)
  const terminal = { out: print, note: () => {}, colour: false, columns: 120, live: false }
  const exit = await runCheckCommand({ lab, json: true }, terminal)
  const { problems } = JSON.parse(out) as { problems: readonly { severity: string; message: string }[] }
  return { exit, problems: problems.map(({ severity, message }) => `${severity}: ${message}`) }
}

/** The benchmark lab's nodes have only one NIC. */
const sharedNicWarning = `warning: Ceph's network "services" shares eno1 on pve1 with corosync's link "cluster", so Ceph's recovery traffic can delay corosync until nodes lose quorum`
const datastoreWarning =
  'warning: pods can read and change all Kubernetes data at http://10.0.1.41:2379, because it has no authentication and a firewall sees a pod as its host'
const gatewayWarning =
  'warning: ZeroTier users lose access if the gateway in their route fails, because no other gateway takes over'

assert.ok(topics.length >= renderers.length, 'the schema has a topic for each service')
for (const { key, file, example } of topics) {
  test(`${key} has an example that is valid in the benchmark lab`, async () => {
    assert.ok(example)
    const problems = [...(key === 'ceph' ? [sharedNicWarning] : []), ...(key === 'k3s' ? [] : [datastoreWarning])]
    if (key !== 'zerotier') problems.push(gatewayWarning)
    assert.equal(await checked(key, file, example), { exit: 0, problems })
  })
}

test('an invalid example fails the check', async () => {
  const { exit, problems } = await checked('time', 'services/time.yaml', 'hosts: [all]\nserver: [ntp1.example.net]\n')
  assert.is(exit, 1)
  assert.match(problems.join('\n'), 'unknown key "server"')
})

test.run()
