/**
 * The daemons' own configuration checkers accept the rendered files of every lab, and reject files with a planted
 * error.
 */
import { existsSync } from 'node:fs'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import type { FileContent } from '../../../renderers/renderer.ts'
import { renderLab } from '../../../scripts/lib/bundle/render.ts'
import type { PartManifest, LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { runDaemonCheckers } from '../../../scripts/lib/deploy/daemon-checks.ts'
import { FailureError } from '../../../scripts/lib/failure.ts'
import { renderVariant } from '../../analysis/variant.ts'
import { parseValidLab, renderLabFiles } from '../../definition/valid-lab.ts'
import { guestLabFiles } from '../../deployment/labs/guest-lab.ts'
import { labValuesToSources } from '../../settings/lab-files.ts'
import { cachedFakeSecrets } from '../../quick-secrets.ts'
import { labFolders, loadTestLab } from '../lab-folder.ts'
import { daemonSkipReason } from './namespace.ts'
import { sampleCases } from '../../tools/cases.ts'

/**
 * A planted error: its description, the text to find in the file, and the replacement. Without a text to find, the file
 * is emptied.
 */
type Fault = readonly [what: string, from?: RegExp, to?: string]

interface Case {
  readonly lab: keyof typeof labFolders
  readonly host: string
  readonly files: Readonly<Record<string, readonly Fault[]>>
}

const secrets = cachedFakeSecrets()

const empty = ['an empty file'] as const
const corosyncFaults = [
  ['a duplicate node ID', /nodeid: .*/g, 'nodeid: 1'],
  ['a missing brace', /\}\s*$/, '\n'],
  ['an unknown link mode', /link_mode: .*/, 'link_mode: nope'],
] as const
const keepalivedFaults = [
  ['a missing interface', /^    interface .*/m, '    interface nope0'],
  ['an unknown keyword', /advert_int/, 'advert_itn'],
  ['a virtual router id out of range', /virtual_router_id .*/, 'virtual_router_id 256'],
  empty,
] as const
const dnsmasqFaults = [
  ['an unknown option', /^domain-needed/m, 'domain-neded'],
  ['a range outside of any network', /^dhcp-range=.*/m, 'dhcp-range=10.0.1.300,10.0.1.199,12h'],
] as const
const interfacesFaults = [
  ['an invalid address', /address 10\..*/, 'address 10.0.0.999/24'],
  ['an unknown stanza', /^iface (?:vmbr1|br0)/m, 'ifcae x'],
] as const

const cases: readonly Case[] = [
  { lab: 'example', host: 'dns1', files: { '/etc/dnsmasq.conf': dnsmasqFaults } },
  { lab: 'pair', host: 'node-b', files: { '/etc/dnsmasq.conf': dnsmasqFaults } },
  {
    lab: 'example',
    host: 'pve1',
    files: {
      '/etc/keepalived/keepalived.conf': keepalivedFaults,
      '/etc/pve/corosync.conf': corosyncFaults,
      '/etc/network/interfaces': interfacesFaults,
      '/etc/nftables.conf': [['an unknown chain', /postrouting priority/, 'posttrouting priority']],
    },
  },
  {
    lab: 'pair',
    host: 'node-b',
    files: {
      '/etc/keepalived/keepalived.conf': keepalivedFaults,
      '/etc/corosync/corosync.conf': corosyncFaults,
      '/etc/network/interfaces': interfacesFaults,
    },
  },
  { lab: 'duo', host: 'right', files: { '/etc/corosync/corosync.conf': corosyncFaults } },
  {
    lab: 'watched',
    host: 'eye',
    files: {
      '/etc/prometheus/prometheus.yml': [
        ['an unknown key', /^scrape_configs:/m, 'scrape_config:'],
        ['a target with a path', /:8404"/, ':8404/metrics"'],
        ['a missing rule file', /quorate\.rules\.yml/, 'other.rules.yml'],
      ],
      '/etc/prometheus/quorate.rules.yml': [
        ['an invalid expression', /\) < 3"/, ') < 3)"'],
        ['a duplicate alert', /"VirtualAddressGone"/, '"VirtualAddressTwice"'],
        ['an alert that would never fire', /quorate_quorum == 1/, 'quorate_quorum >= 0'],
        ['an alert that would always fire', /\) > 300/, ') > -300'],
        ['an alert with the wrong text', /does not answer/, 'is well'],
      ],
      '/etc/prometheus/alertmanager.yml': [
        ['a missing receiver', /receiver: lab/, 'receiver: lap'],
        ['an invalid URL', /url: "https:/, 'url: "htps:'],
      ],
    },
  },
  {
    lab: 'front',
    host: 'edge1',
    files: {
      '/etc/haproxy/haproxy.cfg': [
        ['an unknown keyword', /^    balance/m, '    balence'],
        ['a missing backend', /default_backend wiki/, 'default_backend wikki'],
        ['an unresolvable server', /server wiki1 .*/, 'server wiki1 wiki1.invalid:80'],
        ['a frontend without timeouts', /.*timeout.*\n/g, ''],
        ['a missing map', /web\.map/, 'webb.map'],
        empty,
      ],
    },
  },
  {
    lab: 'walled',
    host: 'gate1',
    files: {
      '/etc/quorate/firewall.nft': [['an unknown keyword', /tcp dport/, 'tcp dprot']],
      '/etc/quorate/firewall.shut.nft': [['a port out of range', /8010/, '80100']],
    },
  },
  {
    lab: 'visited',
    host: 'people1',
    files: {
      '/etc/ldap/slapd.conf': [
        ['an unknown keyword', /^limits/m, 'limitz'],
        ['a missing module', /^moduleload refint/m, 'moduleload refnit'],
        empty,
      ],
    },
  },
  {
    lab: 'visited',
    host: 'home1',
    files: { '/etc/quorate/visitors.nft': [['an unknown keyword', /daddr/, 'dadr']] },
  },
  {
    lab: 'basics',
    host: 'host1',
    files: {
      '/etc/ssh/sshd_config.d/00-quorate.conf': [
        ['an unknown keyword', /^PermitRootLogin/m, 'PermitRotLogin'],
        ['an invalid port', /^Port 22$/m, 'Port 22222222'],
        ['an invalid address', /^ListenAddress .*/m, 'ListenAddress 10.6.0.999'],
      ],
      '/etc/chrony/sources.d/quorate.sources': [
        ['an unknown keyword', /^server/m, 'sever'],
        ['an unknown option', /iburst/, 'ibrust'],
      ],
    },
  },
]

/** Defines a test that runs the checkers of these parts. It is skipped if one of them is not installed. */
function testWithCheckers(parts: readonly PartManifest[], name: string, run: () => Promise<void>): void {
  const packages = parts
    .filter(({ check, needs }) => check.length > 0 && needs.hasVendorProgram !== true)
    .flatMap(({ needs }) => Object.entries(needs.packages))
  const absent = packages.filter(([, path]) => !existsSync(path)).map(([each]) => each)
  const why = absent.length > 0 ? `${[...new Set(absent)].join(', ')} not installed` : daemonSkipReason('ip')
  if (why === null) test(name, run)
  else test.skip(`${name} (skipped: ${why})`, run)
}

const partsIn = ({ hosts }: LabRendering) => Object.values(hosts).flatMap(({ parts }) => parts)

for (const name of [...Object.values(labFolders), 'lab']) {
  const { lab, rendering } = await renderVariant({}, name)
  testWithCheckers(partsIn(rendering), `every checker accepts the files of ${name}`, async () => {
    assert.equal(await runDaemonCheckers(lab, rendering, true, secrets), [])
  })
}

for (const [turn, { lab: name, host, files }] of cases.entries()) {
  const lab = await loadTestLab(name)
  const { rendering } = renderLab(lab, renderers, {})
  for (const [path, faults] of Object.entries(files)) {
    for (const [what, ...edit] of sampleCases(faults, Math.min(2, faults.length), turn)) {
      const wrong = plantError(rendering, host, path, edit)
      testWithCheckers(
        partsIn(wrong),
        `the checker finds ${what} in ${host}:${path} of the lab "${name}"`,
        async () => {
          // Tries the checkers that name the file first, because one failing checker is enough and the alert rule tests
          // are slow.
          const named = await runDaemonCheckers(lab, withCheckersOf(path, wrong), true, secrets)
          const found = named.length > 0 ? named : await runDaemonCheckers(lab, wrong, true, secrets)
          assert.ok(found.length > 0)
          assert.equal(
            found.map(({ rule }) => rule),
            found.map(() => 'checker-refuses'),
          )
        },
      )
    }
  }
}

const demo = await renderVariant()
testWithCheckers(
  partsIn(demo.rendering),
  'a failure to write the files for the checkers is reported as such, not as a problem in those files',
  async () => {
    const { lab, rendering } = demo
    const before = process.env['TMPDIR']
    process.env['TMPDIR'] = import.meta.filename
    try {
      const failure = await runDaemonCheckers(lab, rendering, true, secrets).then(
        () => null,
        (error: unknown) => error,
      )
      assert.instance(failure, FailureError)
      assert.is((failure as FailureError).failure.code, 'file-unwritable')
      assert.match(String(failure), 'ENOTDIR')
    } finally {
      if (before === undefined) delete process.env['TMPDIR']
      else process.env['TMPDIR'] = before
    }
  },
)

const dnsInVm = (options: readonly string[]) => {
  const files = {
    ...guestLabFiles,
    'guests/wiki.yaml': { type: 'vm', vmid: 110, node: 'pve1', addresses: { public: '192.0.2.110' } },
    'services/dnsmasq.yaml': { network: 'public', servers: { wiki: {} }, options },
  }
  return [parseValidLab(labValuesToSources(files)), renderLabFiles(files)] as const
}
const builtInScript = dnsInVm(['log-queries'])
testWithCheckers(
  partsIn(builtInScript[1]),
  "dnsmasq's checker runs quorate's conf-script, but not the lab's",
  async () => {
    assert.equal(await runDaemonCheckers(...builtInScript, true, secrets), [])

    const [finding] = await runDaemonCheckers(...dnsInVm(['conf-script=/bin/true']), true, secrets)
    assert.is(finding?.rule, 'checker-skipped')
  },
)

testWithCheckers([], 'a checker that times out is blamed on this machine, and one that fails on the file', async () => {
  const bundle = demo.rendering.hosts['pve1']!
  const part = bundle.parts.find(({ check }) => check.length > 0)!
  const check = [124, 1].map((exit) => ({
    title: 'a check',
    run: ['sh', '-c', `exit ${exit}`],
    exit: [0],
    withinSeconds: 0,
  }))
  const hosts = { pve1: { ...bundle, parts: [{ ...part, needs: { ...part.needs, packages: {} }, check }] } }
  const [slow, wrong] = await runDaemonCheckers(demo.lab, { ...demo.rendering, hosts }, true, secrets)
  assert.match(slow?.help ?? '', 'less busy')
  assert.match(wrong?.help ?? '', 'quorate render --host pve1')
})

/** Keeps only the checkers that name the file. */
function withCheckersOf(path: string, rendering: LabRendering): LabRendering {
  const hosts = Object.entries(rendering.hosts).map(([host, bundle]) => {
    const parts = bundle.parts.map((part) => ({ ...part, check: part.check.filter(({ run }) => run.includes(path)) }))
    return [host, { ...bundle, parts }] as const
  })
  return { ...rendering, hosts: Object.fromEntries(hosts) }
}

/** Reduces the rendering to this host and the services that the file belongs to, and plants the error in the file. */
function plantError(
  rendering: LabRendering,
  host: string,
  path: string,
  [from, to = '']: readonly [RegExp?, string?],
): LabRendering {
  const bundle = rendering.hosts[host]
  const part = bundle?.parts.find(({ files }) => files.some((file) => file.path === path))
  const file = part?.files.find((each) => each.path === path)
  if (bundle === undefined || part === undefined || file === undefined) throw new Error(`${host} has no ${path}`)
  const before = rendering.contents[file.content] ?? []
  const after: FileContent =
    from === undefined
      ? []
      : before.map((segment) => (typeof segment === 'string' ? segment.replace(from, to) : segment))
  assert.not.equal(after, before, `${String(from)} is in ${path}`)
  return {
    ...rendering,
    hosts: { [host]: { ...bundle, parts: bundle.parts.filter(({ service }) => service === part.service) } },
    contents: { ...rendering.contents, [file.content]: after },
  }
}

test.run()
