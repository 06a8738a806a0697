/** Runs each reload check against its real daemon: it must fail until the daemon has been told to load the new files. */
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { haproxy } from '../../../renderers/haproxy/index.ts'
import { renderers } from '../../../renderers/index.ts'
import type { Lab } from '../../../renderers/renderer.ts'
import { zerotier } from '../../../renderers/zerotier/index.ts'
import { listRenderedFileChanges } from '../../../scripts/lib/bundle/compare.ts'
import { planRollout } from '../../../scripts/lib/rollout/plan.ts'
import { applyMergePatch, type LabValues } from '../../settings/lab-files.ts'
import { requireValidLabState } from '../../settings/state.ts'
import { testUnlessSkipped } from '../../tools/unless.ts'
import { withFilledFiles } from '../filled-files.ts'
import { daemonSkipReason, inNamespace, inNamespaceAsRealRoot } from './namespace.ts'

const node = (id: number) => ({ id, addresses: { lan: { port: 'eth0', address: `192.0.2.1${id}` } } })
const base: LabValues = {
  'lab.yaml': { name: 'reload', domain: 'example.lab', platform: 'debian', debian: 13, management: { network: 'lan' } },
  'networks.yaml': { lan: { carrier: 'physical', subnets: ['192.0.2.0/24'] } },
  'nodes/canary.yaml': node(9),
  'nodes/n1.yaml': node(1),
}

/** The check that a plan has for the part on n1, with the labs before and after. */
function planCheck(part: string, services: LabValues, edit: LabValues) {
  const files = applyMergePatch(base, services)
  const [before, after] = [requireValidLabState(files), requireValidLabState(applyMergePatch(files, edit))]
  const changes = listRenderedFileChanges(before.rendering, after.rendering)
  const plan = planRollout(before.rendering, after.rendering, changes, renderers, { last: [] })
  const step = plan.kind === 'rollout' ? plan.rollout.waves.flat().findLast((each) => each.part === part) : undefined
  assert.ok(step !== undefined, `${part} does not change`)
  return { check: step?.reloaded?.[0], labs: [before.lab, after.lab] as readonly Lab[] }
}

/** $1, $2: the host's old and new files; $3: starts the daemon; $4: succeeds once it is up; $5: its signal; $6: the pattern; then the check. */
const script = `
mount -t tmpfs tmpfs /mnt && mkdir /mnt/upper /mnt/work && cp -a "$1"/etc/. /mnt/upper/ || exit 199
mount -t overlay overlay -o lowerdir=/etc,upperdir=/mnt/upper,workdir=/mnt/work /etc || exit 199
mount -t tmpfs tmpfs /run && mkdir /run/haproxy && cd /mnt || exit 199
ip link set lo up; ip link add eth0 type veth peer name peer; ip addr add 192.0.2.11/24 dev eth0; ip link set eth0 up; ip link set peer up
new=$2 up=$4 signal=$5 pattern=$6
sh -c "$3" >&2 &
daemon=$!
shift 6
await() { for _ in $(seq 100); do "$@" >/dev/null 2>&1 && return; sleep 0.2; done; return 1; }
check() { output=$("$@") && printf '%s\\n' "$output" | grep -qE "$pattern"; }
await sh -c "$up" || exit 198
sleep 1.1
cp -r "$new"/etc/. /etc/
check "$@"
echo "before: $?"
kill -s "$signal" "$daemon"
await check "$@" && echo loaded
`

function testDaemon(
  programs: readonly [string, ...string[]],
  planned: () => ReturnType<typeof planCheck>,
  daemon: readonly [start: string, isUp: string, signal: string],
  runInNamespace = inNamespace,
  change = '',
) {
  const hidePrograms = programs[0].startsWith('prometheus')
    ? ['sh', '-c', 'for name in curl wget; do ln -sf /bin/false /run/$name; done; PATH=/run:$PATH exec "$@"', 'sh']
    : []
  const needsRoot = runInNamespace === inNamespaceAsRealRoot && process.getuid?.() !== 0
  testUnlessSkipped(needsRoot ? 'needs root' : daemonSkipReason(...programs), test)(
    `${programs[0]} passes its reload check only after the reload${change}`,
    () => {
      const { check, labs } = planned()
      assert.ok(check !== undefined, 'the step has no reload check')
      return withFilledFiles(labs[0]!, (before) =>
        withFilledFiles(labs[1]!, async (after) => {
          const folders = [before, after].map((folder) => join(folder, 'n1'))
          const { stdout, stderr } = runInNamespace(
            script,
            ...folders,
            ...daemon,
            check?.stdout ?? '',
            ...hidePrograms,
            ...(check?.run ?? []),
          )
          assert.is(stdout, 'before: 1\nloaded\n', `${stdout}${stderr}`)
        }),
      )
    },
  )
}

const dns = { 'services/dnsmasq.yaml': { network: 'lan', upstream: ['192.0.2.53'], servers: { canary: {}, n1: {} } } }
/** There is no systemd here, so test doubles of systemctl and journalctl show the real daemon's log. */
const dnsServer = [
  String.raw`
    mount -t tmpfs tmpfs /usr/local/bin; mount -t tmpfs tmpfs /var/lib/misc
    printf '#!/bin/sh\necho 1\n' >/usr/local/bin/systemctl; printf '#!/bin/sh\ntac /run/log\n' >/usr/local/bin/journalctl
    chmod +x /usr/local/bin/*
    echo '2100000000 02:00:00:00:00:77 192.0.2.77 leased *' >/var/lib/misc/dnsmasq.leases
    mkfifo /run/output
    while read -r line; do echo "$(date +%s.%6N) $line"; done </run/output >/run/log &
    exec dnsmasq -d -C /etc/dnsmasq.conf 2>/run/output`,
  'dig +short +time=1 +tries=1 @192.0.2.11 n1.example.lab',
  'HUP',
] as const
const reserve = (name: string, id: number, mac = id) => ({
  'services/dnsmasq.yaml': { reservations: { [name]: { mac: `02:00:00:00:00:${mac}`, address: `192.0.2.${id}` } } },
})
const dhcp = [
  { 'nodes/n2.yaml': node(2), 'services/dnsmasq.yaml': { servers: { n1: { ranges: ['192.0.2.100-192.0.2.120'] } } } },
  reserve('leased', 77),
].reduce<LabValues>(applyMergePatch, dns)
const recordChanges: Readonly<Record<string, LabValues>> = {
  'a new name': { 'nodes/n3.yaml': node(3) },
  'a removed name': { 'nodes/n2.yaml': null },
  'a new address and a new name': { 'nodes/n2.yaml': node(4), 'nodes/n3.yaml': node(3) },
  'a new reservation': reserve('printer', 78),
  "a reservation's new MAC address": reserve('leased', 77, 79),
  'a removed reservation that is still leased': { 'services/dnsmasq.yaml': { reservations: null } },
}
for (const [title, edit] of Object.entries(recordChanges))
  testDaemon(['dnsmasq', 'dig', 'ip'], () => planCheck('dnsmasq', dhcp, edit), dnsServer, inNamespace, ` of ${title}`)

test('dnsmasq has no reload check if one of its settings changes too', () => {
  const edit = { 'nodes/n2.yaml': node(2), 'services/dnsmasq.yaml': { upstream: ['192.0.2.54'] } }
  assert.is(planCheck('dnsmasq', dns, edit).check, undefined)
})

const alertmanager = (url: string) => ({ alertmanager: { webhook: { url } } })
const monitoring = {
  'services/prometheus.yaml': {
    network: 'lan',
    servers: ['canary', 'n1'],
    exporters: ['n1'],
    ...alertmanager('http://192.0.2.99:1/old'),
  },
}
const planServerCheck = (edit: object) =>
  planCheck('prometheus.server', monitoring, { 'services/prometheus.yaml': edit })
const newTargets = { exporters: ['canary'], targets: { printer: { addresses: ['[2001:db8::1]:9100', 'printer:80'] } } }
const server = [
  '. /etc/default/prometheus; exec prometheus $ARGS --storage.tsdb.path=/mnt/data',
  'curl -f http://192.0.2.11:9090/-/ready',
  'HUP',
] as const
for (const [title, edit] of [
  ['a setting', { interval: 20 }],
  ['new and removed targets', newTargets],
] as const)
  testDaemon(['prometheus', 'curl', 'ip'], () => planServerCheck(edit), server, inNamespace, ` of ${title}`)
testDaemon(
  ['prometheus-alertmanager', 'curl', 'ip'],
  () =>
    planCheck('prometheus.alertmanager', monitoring, {
      'services/prometheus.yaml': alertmanager('http://192.0.2.99:1/new'),
    }),
  [
    '. /etc/default/prometheus-alertmanager; exec prometheus-alertmanager $ARGS --storage.path=/mnt/data',
    'curl -f http://192.0.2.11:9093/-/ready',
    'HUP',
  ],
)

test("a job's scheme and path are settings, and keep their soak", () => {
  const printer = (more: object) => ({
    'services/prometheus.yaml': { targets: { printer: { addresses: ['printer:80'], ...more } } },
  })
  const before = {
    'services/prometheus.yaml': {
      ...monitoring['services/prometheus.yaml'],
      ...printer({})['services/prometheus.yaml'],
    },
  }
  const edits = [{ addresses: ['printer:81'] }, { scheme: 'https' }, { path: '/stats' }]
  const proofs = edits.map((edit) => planCheck('prometheus.server', before, printer(edit)).check?.isRecordsOnly)
  assert.equal(proofs, [true, undefined, undefined])
})

test('only scrape targets count as the records of Prometheus', () => {
  const rules = { Hot: { expr: 'vector(1) > 2', summary: 'It is hot.' } }
  const edits = [newTargets, { ...newTargets, interval: 20 }, { ...newTargets, rules }]
  assert.equal(
    edits.map((edit) => planServerCheck(edit).check?.isRecordsOnly),
    [true, undefined, undefined],
  )
})

testUnlessSkipped(daemonSkipReason('prometheus', 'curl', 'ip'), test)(
  'Prometheus fails its check if it has reloaded another file, and the check cannot tell if it does not answer',
  async () => {
    const { check, labs } = planServerCheck(newTargets)
    const commands = `
      export QUORATE_ROOT=$1; shift
      mount -t tmpfs tmpfs /mnt; ip link set lo up; ip addr add 192.0.2.11/32 dev lo
      "$@" 2>/dev/null; echo $?
      prometheus --config.file=/dev/null --storage.tsdb.path=/mnt/data 2>/dev/null &
      for _ in $(seq 300); do curl -fso /dev/null http://192.0.2.11:9090/-/ready && break; sleep 0.2; done
      "$@" 2>&1; echo $?`
    await withFilledFiles(labs[1]!, async (folder) => {
      const { stdout } = inNamespace(commands, join(folder, 'n1'), ...(check?.run ?? []))
      assert.is(stdout, '2\n192.0.2.19:9100 is not a target\n1\n')
    })
  },
)

const access = (tcp: number) => ({ web: { users: ['anna'], network: 'lan', hosts: ['n3'], tcp: [tcp] } })
const visitors = {
  'nodes/n3.yaml': node(3),
  'services/zerotier.yaml': {
    id: '8056c2e21c84a027',
    subnets: ['10.147.17.0/24'],
    hosts: ['canary', 'n1'],
    users: { anna: ['87c29dbef6'] },
    access: access(80),
  },
}
testDaemon(
  ['nft', 'ip'],
  () => planCheck('zerotier', visitors, { 'services/zerotier.yaml': { access: access(443) } }),
  [
    'load="nft -f /etc/quorate/visitors.nft"; trap "$load; exit" USR1; $load; while sleep 0.1; do :; done',
    'nft list table inet quorate_visitors',
    'USR1',
  ],
)

test('ZeroTier has no reload check for a change that keeps its fingerprint', () => {
  const settings = zerotier.settings(requireValidLabState(applyMergePatch(base, visitors)).lab)['n1']!
  assert.is(zerotier.reloadCheck?.({ layer: 5, files: [], acts: [], before: settings, after: settings }), null)
})

const proxy = {
  'nodes/n3.yaml': node(3),
  'services/haproxy.yaml': {
    hosts: ['canary', 'n1'],
    frontends: { web: { listen: [{ network: 'lan', port: 80 }], backend: 'app' } },
    backends: { app: { network: 'lan', port: 8080, servers: { n3: {} } } },
  },
}
testDaemon(
  ['haproxy', 'curl', 'ip'],
  () => planCheck('haproxy', proxy, { 'services/haproxy.yaml': { backends: { app: { port: 8081 } } } }),
  [
    'exec haproxy -W -f /etc/haproxy/haproxy.cfg',
    'curl -f --unix-socket /run/haproxy/quorate.sock http://localhost/',
    'USR2',
  ],
  // It changes its user and its root directory.
  inNamespaceAsRealRoot,
)

test('HAProxy has no reload check for a change that keeps its fingerprint, such as a new certificate', () => {
  const { lab } = requireValidLabState(applyMergePatch(base, proxy))
  const settings = haproxy.settings(lab)['n1']!
  assert.is(haproxy.reloadCheck?.({ layer: 1, files: [], acts: [], before: settings, after: settings }), null)
})

test.run()
