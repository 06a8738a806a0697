import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { builtinRequirementChecks } from '../../scripts/lib/analysis/requirement-checks.ts'
import {
  evaluateLabRequirements,
  type EvaluatedLabRequirement,
  unmetRequirementFindings,
} from '../../scripts/lib/analysis/evaluate-requirements.ts'
import { assembleLabJsonSchema } from '../../scripts/lib/definition/schema/schema.ts'
import { type VariantEdits, renderVariant } from './variant.ts'

async function evaluateVariant(edits: VariantEdits = {}) {
  const { lab, rendering, definition } = await renderVariant(edits)
  const evaluated = evaluateLabRequirements(definition.requirements, lab, rendering, renderers)
  const problems = unmetRequirementFindings(evaluated).map(definition.locate)
  return { evaluated, said: problems.map((one) => `${one.line} ${one.severity} ${one.rule}: ${one.message}`) }
}

test('the example lab meets its six "must" requirements, but not its two "could" requirements', async () => {
  const { evaluated, said } = await evaluateVariant()
  const counted = (priority: string, kept: boolean) =>
    evaluated.filter((one) => one.priority === priority && one.kept === kept).length
  assert.equal([counted('must', true), counted('could', false), counted('wont', true)], [6, 2, 1])
  assert.is(evaluated.length, 9)
  assert.equal(said, [])
})

const fourth = `id: 4
addresses:
  public: { port: eno1, address: 198.51.100.200/24, gateway: 198.51.100.1 }
  cluster: 10.0.0.14
  services: 10.0.1.14
`
const oneNode = [['node: pve2', 'node: pve1']] as const

/** Each row has a requirement, the edits that violate it, and the expected message. */
const broken: readonly (readonly [title: string, edits: VariantEdits, said: string])[] = [
  [
    'three nodes',
    { 'nodes/pve4.yaml': fourth },
    '5 error must-fails: the requirement "The cluster has three nodes" is not met: the lab has 4 nodes',
  ],
  [
    'hosted externally',
    {
      'nodes/pve2.yaml': [
        ["[203.0.113.12/24, '2001:db8:2::12/64']", "[192.168.1.12/24, '2001:db8:2::12/64']"],
        ['203.0.113.1', '192.168.1.1'],
      ],
    },
    '9 error must-fails: the requirement "It is hosted externally" is not met: pve2 has the private address 192.168.1.12 in "public"',
  ],
  [
    "an isolated network for the cluster's own traffic",
    { 'services/corosync.yaml': [['links: [cluster]', 'links: [cluster, services]']] },
    '14 error must-fails: the requirement "The nodes share an isolated network for the cluster\'s own traffic" is not met: corosync uses the network "services"',
  ],
  [
    'an isolated network for guests',
    { 'guests/web1.yaml': 'type: lxc\nvmid: 110\nnode: pve3\naddresses: { public: 192.0.2.60/24 }\n' },
    '19 error must-fails: the requirement "The nodes share an isolated network for guests" is not met: web1 has no address in "services"',
  ],
  [
    'no production services',
    { 'guests/dns1.yaml': [['node: pve1', 'node: pve1\ntags: [production]']] },
    '28 warning wont-came-true: the requirement "Production services run here" has the priority "wont", but the lab meets it (the tag "production" is on dns1)',
  ],
  [
    'nodes that work as one',
    { 'services/corosync.yaml': null, 'requirements.yaml': [['isolated: true, onlyFor: corosync', 'isolated: true']] },
    '32 error must-fails: the requirement "The nodes work as one" is not met: no service in this lab has a quorum',
  ],
  [
    'any one node may die',
    { 'guests/dns2.yaml': oneNode },
    '36 error must-fails: the requirement "Any one node may die, and nothing is lost" is not met: a failure of pve1 would stop dnsmasq, because dns1 and dns2, which provide dnsmasq, are on the same node',
  ],
]

for (const [title, edits, expected] of broken) {
  test(`a violated requirement is reported on its line: ${title}`, async () => {
    const { said } = await evaluateVariant(edits)
    assert.ok(said.includes(expected), said.join('\n'))
  })
}

const storage = `
storage:
  carrier: tinc
  subnets: [10.0.2.0/24]
`
const realm = `
version: 9
realms:
  office: { servers: [ldap.example.com], baseDn: 'dc=example,dc=com', userAttribute: uid }
`
const attachment = (octet: number) => [[/ {2}services: .*\n/, `$&  storage: 10.0.2.${octet}\n`]] as const

test('a "could" requirement is met once the lab has the feature', async () => {
  const of = async (check: (one: EvaluatedLabRequirement) => boolean, edits: VariantEdits) =>
    (await evaluateVariant(edits)).evaluated.find(check)?.kept
  const isStorage = ({ text }: EvaluatedLabRequirement) => text.includes('storage')
  const shared: VariantEdits = {
    'networks.yaml': [[/$/, storage]],
    'services/tinc.yaml': [[/$/, '  storage:\n    port: 657\n']],
    'nodes/pve1.yaml': attachment(11),
    'nodes/pve2.yaml': attachment(12),
  }
  assert.equal(
    [await of(isStorage, shared), await of(isStorage, { ...shared, 'nodes/pve3.yaml': attachment(13) })],
    [false, true],
    'a node without an address in it does not share it',
  )
  assert.is(await of(({ check }) => check === 'users', { 'services/proxmox.yaml': realm }), true)
})

/** Each row has a check with its arguments, and the expected finding. A leading "-" means that the check fails. */
const asked: readonly (readonly [check: string, found: string, edits?: VariantEdits])[] = [
  ['nodes: { atLeast: 2 }', 'the lab has 3 nodes'],
  ['nodes: { atLeast: 4 }', '-the lab has 3 nodes'],
  ['replicated: dnsmasq', 'dnsmasq keeps running if any one host fails'],
  ['replicated: keepalived', 'keepalived keeps running if any one host fails'],
  ['replicated: dnsmasq', '-a failure of pve1 would stop dnsmasq', { 'guests/dns2.yaml': oneNode }],
  ['replicated: haproxy', '-the lab does not run a service "haproxy"'],
  ['tagged: production', '-no host has the tag "production"'],
  ['quorum: [nodes, dns1]', '-dns1 has no vote in corosync'],
  ['quorum: [pve9]', '-there is no host or group "pve9"'],
  ['network: { name: clutser }', '-there is no network "clutser"'],
  ['network: { name: services, onlyFor: dnsmasq }', '-guest@dns1 also uses "services"'],
  [
    'network: { name: public, isolated: true }',
    '-"public" is a physical network in which pve1, pve2, pve3 have a gateway or a public address',
  ],
  ['manual: { by: Ana, on: 2026-05-01 }', 'checked by Ana on 2026-05-01'],
]

for (const [check, found, edits] of asked) {
  test(`a requirement check reports its finding: ${check}${edits === undefined ? '' : ', in another lab'}`, async () => {
    const text = `- { priority: should, text: It is so, check: { ${check} } }\n`
    const { evaluated, said } = await evaluateVariant({ ...edits, 'requirements.yaml': text })
    assert.equal(
      evaluated.map((one) => `${one.kept ? '' : '-'}${one.found}`),
      [found],
    )
    assert.is(said.length, found.startsWith('-') ? 1 : 0, 'an unmet "should" is a warning')
  })
}

test('a requirement for a tag in another case is met with the spelling of its help', async () => {
  const evaluateTag = async (tag: string) => {
    const text = `- { priority: should, text: It is so, check: { tagged: ${tag} } }\n`
    const edits = { 'nodes/pve4.yaml': `${fourth}tags: [Spare]\n`, 'requirements.yaml': text }
    return (await evaluateVariant(edits)).evaluated[0]!
  }

  const { kept, help } = await evaluateTag('spare')
  assert.not.ok(kept)
  assert.ok((await evaluateTag(help.split('"')[1]!)).kept)
})

test('the schema offers exactly the requirement checks that are implemented', () => {
  const { $defs } = assembleLabJsonSchema(renderers) as { $defs: { 'base.check': { properties: object } } }
  const brought = renderers.flatMap(({ checks: all = {} }) => Object.keys(all))
  assert.equal(
    Object.keys($defs['base.check'].properties).toSorted(),
    [...Object.keys(builtinRequirementChecks), ...brought].toSorted(),
  )
})

test('the registry rejects two checks with the same name', () => {
  const check = { schema: {}, verdict: () => ({ holds: true, found: '', help: '' }) }
  assert.throws(
    () => assembleLabJsonSchema([{ service: 'a', schema: {}, checks: { nodes: check } }]),
    /"nodes" already/,
  )
})

test.run()
