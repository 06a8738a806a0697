import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import type { LinkQuality } from '../../renderers/renderer.ts'
import { renderLab } from '../../scripts/lib/bundle/render.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import { formatWithPlaceholders } from '../../scripts/lib/bundle/text.ts'
import {
  manuallyInstalledServices,
  omitRenderedServices,
  hostsWithNetworkBonds,
  simplifyInterfaces,
} from '../../scripts/lib/rehearsal/adapt-rendering.ts'
import { listWhatRehearsalDidNotTest } from '../../scripts/lib/rehearsal/limitations.ts'
import type { RehearsalRequest } from '../../scripts/lib/rehearsal/request.ts'
import { withLabValue } from '../renderers/with-lab-value.ts'
import { loadTestLab } from '../renderers/lab-folder.ts'

const why = 'Error: Specified qdisc kind is unknown.'

/**
 * Returns the limitations reported for a rehearsal whose nodes have these links. `refused` lists the nodes whose link
 * the kernel could not slow down.
 */
function listLimitations(
  lines: Readonly<Record<string, LinkQuality | null>>,
  refused: readonly string[],
  bonded: readonly string[] = [],
): readonly string[] {
  const nodes = Object.entries(lines).map(([name, linkQuality]) => ({ name, nics: [{ linkQuality }] }))
  const request = {
    topology: { nodes, testClients: [] },
    after: { hosts: {} },
    omittedServices: [],
    bonded,
  } as unknown as RehearsalRequest
  return listWhatRehearsalDidNotTest(
    request,
    [],
    { series: [], agreementHistories: [] },
    0,
    false,
    new Map(refused.map((name) => [name, why])),
  )
}

const slow = { latencyMs: 12, lossPercent: 0.5 }
const far = { latencyMs: 9.5, lossPercent: 0 }

test('simulated latency and packet loss are not listed as limitations', () => {
  assert.equal(listLimitations({ a: slow, b: far }, []), [])
})

test("if the kernel cannot simulate latency, the limitation gives the lab's figures and the kernel's error", () => {
  assert.equal(listLimitations({ a: slow, b: far }, ['a', 'b']), [
    `latency and packet loss on the links (a 12 ms and 0.5 % loss; b 9.5 ms and 0 % loss; in each direction): this machine's kernel cannot simulate them (${why})`,
  ])
})

test('a link without "line:" in the lab is listed as a limitation', () => {
  assert.equal(listLimitations({ a: slow, b: null, c: null }, []), [
    'latency and packet loss on the links of b, c: the lab does not specify them (add "line:" next to "port:")',
  ])
})

test('a bond becomes a single NIC in a rehearsal, and is listed as a limitation', async () => {
  const attachment = ['hosts', 'pve1', 'addresses', 'public']
  const bond = { ports: ['eno1', 'eno2'], mode: 'active-backup' }
  const lab = withLabValue(
    withLabValue(await loadTestLab('example'), [...attachment, 'port'], 'bond0'),
    [...attachment, 'bond'],
    bond,
  )
  const { rendering } = renderLab(lab, renderers, {})
  assert.equal(hostsWithNetworkBonds(rendering), ['pve1'])
  assert.equal(listLimitations({ a: slow }, [], ['pve1']), [
    'the bonds on pve1: rehearsal hosts use a single NIC for each bond',
  ])
  const played = simplifyInterfaces(rendering)
  const file = played.hosts['pve1']?.parts
    .flatMap(({ files }) => files)
    .find(({ path }) => path.endsWith('/interfaces'))
  const text = formatWithPlaceholders(played.contents[file!.content]!)
  assert.match(text, /iface bond0 inet manual\n\n/)
  assert.match(text, 'bridge-ports bond0')
  assert.not.match(text, 'bond-')
  assert.equal(played.hosts['pve2'], rendering.hosts['pve2'])
})

test('an address from an external DHCP server becomes a static address in a rehearsal', async () => {
  const attachment = ['hosts', 'pve1', 'addresses', 'public']
  const [address] = (await loadTestLab('example')).hosts['pve1']!.addresses['public']!.addresses
  const fixed = withLabValue(
    withLabValue(await loadTestLab('example'), [...attachment, 'addresses'], [{ ...address! }]),
    [...attachment, 'gateways'],
    [],
  )
  const lab = withLabValue(fixed, [...attachment, 'byDhcp'], true)
  const textOf = ({ hosts, contents }: LabRendering) => {
    const files = hosts['pve1']?.parts.flatMap((part) => part.files) ?? []
    return formatWithPlaceholders(contents[files.find(({ path }) => path.endsWith('/interfaces'))!.content]!)
  }
  const { rendering } = renderLab(lab, renderers, {})
  const { rendering: usual } = renderLab(fixed, renderers, {})
  assert.match(textOf(rendering), /^iface vmbr0 inet dhcp$/m)
  assert.is(textOf(simplifyInterfaces(rendering)), textOf(usual))
})

test('a manually installed service is left out with its groups, and other services stay', async () => {
  const { rendering } = renderLab(await loadTestLab('trinity'), renderers, {})
  assert.equal(manuallyInstalledServices([rendering]), ['k3s'])
  const { hosts } = omitRenderedServices(rendering, ['k3s'])
  const groups = Object.values(hosts).flatMap((bundle) => bundle.groups.map(({ id }) => id))
  assert.ok(groups.includes('etcd') && groups.includes('keepalived.api'))
  assert.not.ok(groups.some((id) => id.startsWith('k3s')))
  assert.equal([...new Set(hosts['k1']?.parts.map(({ service }) => service))], ['keepalived'])
  assert.equal(Object.keys(hosts['k1']?.services ?? {}), ['keepalived'])
  const { rendering: duo } = renderLab(await loadTestLab('duo'), renderers, {})
  assert.equal(manuallyInstalledServices([duo]), [], 'corosync runs without what its quorum device needs')
})

test.run()
