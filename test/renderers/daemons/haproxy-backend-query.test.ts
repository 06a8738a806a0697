/** Runs the query for backends against a real HAProxy, and compares the test double with it. */
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { buildBackendQuery } from '../../../renderers/haproxy/backend-query.ts'
import { haproxySettingsByHost } from '../../../renderers/haproxy/settings.ts'
import { listProxyServers } from '../../../scripts/lib/deploy/apps/proxied-servers.ts'
import { findServerHealth, parseBackendHealth } from '../../../scripts/lib/deploy/health/backends.ts'
import { repositoryRoot } from '../../conventions/source-tree.ts'
import { requireValidLabState } from '../../settings/state.ts'
import { testUnlessSkipped } from '../../tools/unless.ts'
import { withFilledFiles } from '../filled-files.ts'
import { buildSmallLab } from '../small-lab.ts'
import { daemonSkipReason, inNamespace } from './namespace.ts'

/** $1: the rendered /etc/haproxy; $2: the test doubles; $3: the lag; then the query. Empty lines separate the replies. */
const script = String.raw`
set -e
mount -t tmpfs tmpfs /run; mount --bind "$1" /etc/haproxy
doubles=$2 lag=$3; shift 3
mkdir -p /run/haproxy /run/host/run/sim/loaded
ip link set lo up; ip addr add 10.9.0.1/24 dev lo
printf 'frontend s\n mode http\n timeout client 5s\n bind :3000,:3001\n http-request return status 200\n' >/run/server.cfg
haproxy -D -f /run/server.cfg
nft 'add table ip t; add chain ip t in { type filter hook input priority 0; }; add rule ip t in tcp dport 301 drop'
sed -i -E '/^ +(user|group|chroot|log) /d; /httplog/d' /etc/haproxy/haproxy.cfg
"$@" || echo "exit $?"; echo

haproxy -D -f /etc/haproxy/haproxy.cfg
"$@"; echo
sleep "$lag"; sleep 0.5; "$@"; echo

cp /etc/haproxy/haproxy.cfg /run/host/run/sim/loaded/haproxy
printf '10.9.0.%s\n' '1:300 DOWN L4CON' '2:300 DOWN L4CON' '1:301 DOWN L4TOUT' '1:3001 DOWN L7STS' >/run/host/run/sim/servers
QUORATE_ROOT=/run/host PATH=$doubles:$PATH "$@"; echo

nft add rule ip t in tcp dport 3000 drop
sleep "$lag"; "$@"
`

const service = `services/haproxy.yaml:
  hosts: [n1]
  frontends:
    www:
      backend: site
      listen: [{ network: lan, port: 80 }]
      routes: { a.test: dropped, b.test: mistyped, c.test: spare, d.test: status }
  backends:
    dropped: { network: lan, port: 301, servers: { n1: {} } }
    mistyped: { network: lan, port: 300, servers: { n1: {} } }
    site: { network: lan, port: 3000, servers: { n1: {} } }
    spare: { network: lan, port: 3000, servers: { n1: { backup: true }, n2: { port: 300 } } }
    status: { network: lan, port: 3001, servers: { n1: {} }, check: { path: /, status: 204 } }`

const it = testUnlessSkipped(daemonSkipReason('haproxy', 'ip', 'curl', 'nft'), test)

it('a backend works only while one of its servers passes its check, and a failure shows within the lag', async () => {
  const { lab } = requireValidLabState(buildSmallLab(service))
  const query = buildBackendQuery(haproxySettingsByHost(lab)['n1']!)
  const listBackends = (reply: string, wanted: string) =>
    [...parseBackendHealth(query, reply)].filter(([, { state }]) => state === wanted).map(([name]) => name)

  await withFilledFiles(lab, (filled) => {
    const folders = [join(filled, 'n1/etc/haproxy'), join(repositoryRoot, 'scripts/lib/simulator/bin')]
    const { status, stdout, stderr } = inNamespace(script, ...folders, String(query.lagSeconds), ...query.run)
    assert.is(status, 0, stderr)
    const [stopped, started = '', checked = '', simulated = '', blocked = ''] = stdout.split('\n\n')

    assert.is(stopped, 'exit 7')
    assert.match(started, 'dropped n1 UP')
    assert.ok(listBackends(started, 'unknown').includes('dropped'), started)

    assert.equal(listBackends(checked, 'up'), ['site', 'spare'])
    assert.equal(listBackends(checked, 'down'), ['dropped', 'mistyped', 'status'])
    assert.equal(simulated.split('\n').toSorted(), checked.split('\n').toSorted())

    assert.match(blocked, 'site n1 UP')
    assert.equal(listBackends(blocked, 'up'), [])
    return Promise.resolve()
  })
})

/** $1: the rendered /etc/haproxy; $2: the lag with an HTTP check; then the query. The server hangs, and then returns. */
const restartScript = String.raw`
set -e
mount -t tmpfs tmpfs /run; mount --bind "$1" /etc/haproxy
lag=$2; shift 2
mkdir /run/haproxy
ip link set lo up; ip addr add 10.9.0.1/24 dev lo
printf 'frontend s\n mode http\n timeout client 5s\n bind :3001\n http-request return status 204\n' >/run/server.cfg
haproxy -D -f /run/server.cfg -p /run/server.pid
sed -i -E '/^ +(user|group|chroot|log) /d; /httplog/d' /etc/haproxy/haproxy.cfg
haproxy -D -f /etc/haproxy/haproxy.cfg
await() { line=$1; shift; until "$@" | grep -qx "$line"; do sleep 0.2; done; }
await 'status n1 L7OK' "$@"

kill -STOP "$(cat /run/server.pid)"
"$@"; echo
sleep "$lag"; "$@"; echo
await 'status n1 DOWN' "$@"

kill -CONT "$(cat /run/server.pid)"
await 'status n1 UP' "$@"; "$@"
`

it('a server that hangs still shows as up, but not after the lag of its check, and it is up once it has risen', async () => {
  const { lab } = requireValidLabState(buildSmallLab(service))
  const query = buildBackendQuery(haproxySettingsByHost(lab)['n1']!)
  const { names, lagSeconds } = listProxyServers(query, query).find(({ backend }) => backend === 'status')!

  await withFilledFiles(lab, (filled) => {
    const config = join(filled, 'n1/etc/haproxy')
    const { status, stdout, stderr } = inNamespace(restartScript, config, String(lagSeconds), ...query.run)
    assert.is(status, 0, stderr)

    const readings = stdout.split('\n\n').map((reply) => ({ backends: parseBackendHealth(query, reply), error: null }))
    assert.equal(
      readings.map((reading) => findServerHealth(names, reading).detail),
      ['up', 'no HTTP response in time', 'up'],
    )
    return Promise.resolve()
  })
})

test.run()
