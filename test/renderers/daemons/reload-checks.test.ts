/** Runs each reload check against its real daemon: it must fail until the daemon has been told to load the new files. */
import { spawnSync } from 'node:child_process'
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
check "$@" && echo 'passed too early'
kill -s "$signal" "$daemon"
await check "$@" && echo loaded
`

function testDaemon(
  programs: readonly [string, ...string[]],
  planned: () => ReturnType<typeof planCheck>,
  daemon: readonly [start: string, isUp: string, signal: string],
  runInNamespace = inNamespace,
  absentProgram = '',
) {
  const without = absentProgram === '' ? '' : `, on a host without ${absentProgram}`
  const hideProgram =
    absentProgram === '' ? [] : ['sh', '-c', `ln -sf /bin/false /run/${absentProgram}; PATH=/run:$PATH exec "$@"`, 'sh']
  const needsRoot = runInNamespace === inNamespaceAsRealRoot && process.getuid?.() !== 0
  testUnlessSkipped(needsRoot ? 'needs root' : daemonSkipReason(...programs), test)(
    `${programs[0]} passes its reload check only after the reload${without}`,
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
            ...hideProgram,
            ...(check?.run ?? []),
          )
          assert.is(stdout, 'loaded\n', `${stdout}${stderr}`)
        }),
      )
    },
  )
}

const dns = { 'services/dnsmasq.yaml': { network: 'lan', upstream: ['192.0.2.53'], servers: { canary: {}, n1: {} } } }
testDaemon(['dnsmasq', 'dig', 'ip'], () => planCheck('dnsmasq', dns, { 'nodes/n2.yaml': node(2) }), [
  'exec dnsmasq -d -C /etc/dnsmasq.conf',
  'dig +short +time=1 +tries=1 @192.0.2.11 n1.example.lab',
  'HUP',
])

test('dnsmasq has no reload check for a removed name', () => {
  const { check } = planCheck('dnsmasq', { ...dns, 'nodes/n2.yaml': node(2) }, { 'nodes/n2.yaml': null })
  assert.is(check, undefined)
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
const planServerCheck = () =>
  planCheck('prometheus.server', monitoring, { 'services/prometheus.yaml': { interval: 20 } })
const server = [
  '. /etc/default/prometheus; exec prometheus $ARGS --storage.tsdb.path=/mnt/data',
  'curl -f http://192.0.2.11:9090/-/ready',
  'HUP',
] as const
for (const absent of ['curl', 'wget'])
  testDaemon(['prometheus', 'curl', 'wget', 'ip'], planServerCheck, server, inNamespace, absent)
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

test("a response that breaks off does not distort the time of Prometheus's last reload", () => {
  const [, , checkScript] = planServerCheck().check?.run ?? []
  const metric = 'prometheus_config_last_reload_success_timestamp_seconds'
  const runCheck = (loadedAt: number) => {
    const doubles = `curl() { printf '${metric} 1.7'; return 28; }; wget() { printf '# HELP\\n${metric} ${loadedAt}\\n'; }`
    return spawnSync('sh', ['-c', `${doubles}; ${checkScript}`, 'sh', 'URL', process.execPath]).status
  }
  assert.equal([runCheck(1_000_000_000), runCheck(2_100_000_000)], [1, 0])
})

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
