/** Values that the schema accepts but that cannot work, and the messages about secrets without a key. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { validateBackupEncryptionKeys } from '../../renderers/proxmox/backup-jobs.ts'
import { analyzeFailureScenarios, collectFailureFixes } from '../../scripts/lib/analysis/analyze-failures.ts'
import { parseAndValidateLab } from '../../scripts/lib/definition/definition.ts'
import { readSecretsMetadata, fingerprintsAfterSopsKeyRotation } from '../../scripts/lib/definition/secrets-file.ts'
import { formatFailureAnalysis } from '../../scripts/lib/review/text/failures-text.ts'
import { findUnsetSecrets } from '../../scripts/lib/secrets/audit.ts'
import { applyMergePatch, labValuesToSources, type LabValues } from '../settings/lab-files.ts'
import { requireValidLabState } from '../settings/state.ts'
import { docker, everydayLab, proxmox, wiki } from '../review/everyday-lab.ts'

function problemsOf(edit: LabValues, texts: Readonly<Record<string, string>> = {}): string {
  const more = labValuesToSources(texts)
  const { problems } = parseAndValidateLab(
    [...labValuesToSources(applyMergePatch(everydayLab, edit)), ...more],
    'lab',
    renderers,
  )
  return problems
    .filter(({ rule }) => rule !== 'survives-by-watchdog')
    .map(({ severity, rule, message, help }) => `${severity} ${rule}: ${message}: ${help}`)
    .join('\n')
}

const vpn = (mtu: number) => ({
  'networks.yaml': { fast: { carrier: 'wireguard', subnets: ['10.0.2.0/24'], mtu } },
  ...Object.fromEntries([1, 2, 3].map((id) => [`nodes/pve${id}.yaml`, { addresses: { fast: `10.0.2.${id}` } }])),
  'services/wireguard.yaml': { over: 'lan', networks: { fast: { port: 51_820 } } },
})
const dns = (domain: string) => ({
  'lab.yaml': { domain },
  'services/dnsmasq.yaml': { network: 'lan', servers: { wiki: {} } },
})
const stranded = {
  'networks.yaml': { lan: { subnets: ['192.0.2.0/24', '198.51.100.0/24'] } },
  'nodes/pve3.yaml': { addresses: { lan: { address: '198.51.100.13', gateway: null } } },
  'services/interfaces.yaml': { hosts: ['nodes'] },
}
const sysctl = {
  'services/custom.yaml': { own: { title: 'Own', hosts: ['nodes'], layer: 'router', files: ['/etc/sysctl.conf'] } },
}

// prettier-ignore
const cases: readonly (readonly [LabValues, RegExp, Readonly<Record<string, string>>?])[] = [
  [{}, /^$/],
  [{ [proxmox]: { backups: { at: '2:30' } } }, /^$/],
  [{ [wiki]: { memory: 2048 } }, /^error .*: write 2048MiB$/],
  [{ [wiki]: { memory: '1.5G' } }, /^error .*: write 1536MiB$/],
  [{ [wiki]: { create: { disk: '32G' } } }, /^error .*: write 32GiB$/],
  [stranded, /^error no-route: pve3 has no gateway, so it cannot reach pve1/],
  [stranded, /^warning no-route/m, { 'files/nodes/etc/network/interfaces.d/routes': 'up ip route add default via 198.51.100.1\n' }],
  [dns('example.com'), /warning public-domain: .*lab\.example\.com/],
  [dns('lab.example.com'), /^(?![^]*public-domain)/],
  [{ [wiki]: { addresses: { lan: { gateway: null } } } }, /^warning guest-without-gateway: .*gateway: 192\.0\.2\.1 }$/],
  [{ 'services/corosync.yaml': { token: 300, retransmits: 10, tokenCoefficient: 0 } }, /error token-too-short: .*token: 306/],
  [vpn(1500), /^warning mtu-too-large: .*mtu: 1440/],
  [vpn(1420), /^$/],
  [{ 'nodes/pve2.yaml': { memory: '2GiB' } }, /warning memory-overcommitted: .* pve2 .* 4GiB/],
  [{ 'services/k3s.yaml': { network: 'lan', servers: ['wiki'] } }, /warning k3s-in-container/],
  [{ [wiki]: { create: { mounts: { '/proc': { disk: '1GiB' } } } } }, /^error mount-on-system/],
  [{ 'networks.yaml': { lan: { bridge: 'lo' } } }, /error loopback-interface/],
  [sysctl, /^warning file-not-read: .*Debian 13/, { 'files/nodes/etc/sysctl.conf': 'vm.swappiness=1\n' }],
  [{ [wiki]: { create: { order: 1 } } }, /^warning no-effect: "order"/],
  [{ 'lab.yaml': { upkeep: { restart: 'unattended' } } }, /^warning no-effect/],
  [{}, /^error secret-damaged: .*truncated/, { 'secrets.yaml': 'tinc: ENC[AES256_GCM,data:aR98afnNal9N61' }],
  [{}, /^error yaml-syntax: .*merge conflict/, { 'secrets.yaml': 'a:\n<<<<<<< HEAD\n  b: x\n' }],
]

for (const [edit, expected, texts] of cases)
  test(`check: ${expected.source}`, () => assert.match(problemsOf(edit, texts), expected, problemsOf(edit, texts)))

const encrypted = (data: string, iv: string) => `ENC[AES256_GCM,data:${data},iv:${iv},tag:AA==,type:str]`
const secrets = (key: string, values: object) => readSecretsMetadata({ ...values, sops: { age: [{ enc: key }] } })

test('an empty secrets.yaml is an error, and a single missing secret is a warning', () => {
  const severities = (held: ReturnType<typeof secrets>) =>
    findUnsetSecrets(held, { token: { kind: 'text' } }).map(({ severity }) => severity)
  const files = [readSecretsMetadata(null), secrets('key', {}), secrets('key', { token: encrypted('AAAA', 'AA') })]
  assert.equal(files.map(severities), [['error'], ['warning'], []])
})

test('a passphrase is not accepted as a backup encryption key', () => {
  const pbs = { server: 'backup.example.com', datastore: 'vms', username: 'pve@pbs', encrypted: true }
  const { lab } = requireValidLabState(
    applyMergePatch(everydayLab, { [proxmox]: { storage: { safe: { pbs, content: ['backup'] } } } }),
  )
  const count = (size: number) => validateBackupEncryptionKeys(lab, { 'proxmox.storage.safe.key': size }).length
  assert.equal([count(32), count(255)], [1, 0])
})

test('after a key rotation, a secret counts as changed only if its size differs', () => {
  const before = secrets('old', { same: encrypted('AAAA', 'AA'), longer: encrypted('AAAA', 'AB') })
  const values = { same: encrypted('BBBB', 'AC'), longer: encrypted('BBBBBBBB', 'AD') }
  const after = secrets('new', values)
  const expected = { longer: before.fingerprints['longer'], same: after.fingerprints['same'] }
  assert.equal(fingerprintsAfterSopsKeyRotation(before, after), expected)
  assert.is(fingerprintsAfterSopsKeyRotation(before, secrets('old', values)), null)
})

function failuresOf(files: LabValues): string {
  const { lab, rendering } = requireValidLabState(files)
  const all = analyzeFailureScenarios(lab, rendering, renderers)
  return formatFailureAnalysis(
    all,
    collectFailureFixes(all, parseAndValidateLab(labValuesToSources(files), 'lab', renderers).locate),
    120,
  )
}

test('the only node is a single point of failure', () => {
  const files = Object.entries(everydayLab).filter(([path]) => /^(?:lab|networks|nodes\/pve1)\./.test(path))
  assert.match(
    failuresOf(Object.fromEntries(files)),
    /OUTAGE +pve1[^]*1 single point of failure:\n.*pve1 is the only node/,
  )
})

test('failures of 30 nodes and 130 guests fit on a few screens, and "survives" is suggested', () => {
  const address = (last: number) => ({ lan: { address: `192.0.2.${last}` } })
  const nodes = Array.from({ length: 30 }, (_, index) => [
    `nodes/pve${index + 1}.yaml`,
    applyMergePatch(everydayLab['nodes/pve1.yaml']!, { id: index + 1, addresses: address(11 + index) }),
  ])
  const guests = Array.from({ length: 128 }, (_, index) => [
    `guests/vm${index}.yaml`,
    applyMergePatch(everydayLab[docker]!, {
      vmid: 200 + index,
      node: `pve${(index % 30) + 1}`,
      addresses: address(120 + index),
    }),
  ])
  const text = failuresOf({ ...everydayLab, ...(Object.fromEntries([...nodes, ...guests]) as LabValues) })
  assert.ok(text.split('\n').length < 120, text)
  assert.match(text, 'survives: { node: 15m }')
})

test.run()
