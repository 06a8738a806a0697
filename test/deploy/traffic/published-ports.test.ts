/** Which published ports the firewall closes, and which of them a deployment finds first, with real packet filters. */
import { writeFileSync, mkdirSync } from 'node:fs'
import { basename, join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { formatWithPlaceholders } from '../../../scripts/lib/bundle/text.ts'
import { checkClosedPorts } from '../../../scripts/lib/deploy/traffic/check-closed-ports.ts'
import type { TrafficFindings } from '../../../scripts/lib/deploy/traffic/traffic-check.ts'
import { fullHostShellScript } from '../../../scripts/lib/host-script/host-script.ts'
import { formatHostScriptCall, type TabSeparatedFields } from '../../../scripts/lib/hosts/script-call.ts'
import { daemonSkipReason, inNamespace } from '../../renderers/daemons/namespace.ts'
import { withTempFolder } from '../../tools/folders.ts'
import { testUnlessSkipped } from '../../tools/unless.ts'
import network from './published-ports.sh'
import {
  commandOutputRecord,
  firewallServiceFile,
  ipAddressRecord,
  renderTrafficLab,
  trafficCheckArguments,
} from './traffic-lab.ts'

const withFlows = (flows = '', more = '') => renderTrafficLab(firewallServiceFile(flows, more))
const enforced: readonly TabSeparatedFields[] = [
  ['ran', '1', '0', '22', '0'],
  ['said', btoa('comment "shuts out 01"')],
]

/** `records` are what pve1 reports. */
async function check(
  records: readonly TabSeparatedFields[],
  before: LabRendering | null,
  after: LabRendering,
  acceptOutage: readonly string[] = [],
): Promise<TrafficFindings> {
  const answer = (host: string, verb: string) => {
    if (verb === 'probe') return enforced
    const plain = [commandOutputRecord('sockets', 'tcp LISTEN 0 0 *:22 *:*\n'), ipAddressRecord(host)]
    return host === 'pve1' ? [...records, ...plain] : plain
  }
  return (await checkClosedPorts(...trafficCheckArguments({ before, after, answer, request: { acceptOutage } })))
    .findings
}

function runOnNode(script: string, { hosts, contents }: LabRendering): Promise<readonly string[]> {
  return withTempFolder((folder) => {
    mkdirSync(join(folder, 'rules'))
    for (const { path, content } of hosts['pve1']!.parts.flatMap(({ files }) => files))
      writeFileSync(join(folder, 'rules', basename(path)), formatWithPlaceholders(contents[content] ?? []))
    writeFileSync(join(folder, 'call'), `${fullHostShellScript}\n${formatHostScriptCall('sockets', [], [])}`)
    const { status, stdout, stderr } = inNamespace(`${network.text}\n${script}`, folder)
    assert.is(status, 0, stderr)
    return Promise.resolve(stdout.trim().split('\n'))
  })
}

const it = testUnlessSkipped(daemonSkipReason('nft', 'iptables-nft', 'ip', 'nsenter', 'socat', 'sysctl'), test)
const askAll = 'load "$1/rules"; ask_all | sort'
const withoutFlow = [
  'cluster IP',
  'cluster IP of the host',
  'from a container',
  'from a pod',
  'from a pod by IPv6',
  'pod address',
  'routed',
]

it("published ports are closed to all but the host's containers, and the container's own port opens nothing", async () => {
  const flow = 'own: { from: [anywhere], to: [pve1], tcp: [7], udp: [7] }'
  assert.equal(await runOnNode(askAll, withFlows(flow)), withoutFlow)
})

it("containers reach docker-proxy's ports, also after a reload, and no other port of the host", async () => {
  const script = `load "$1/rules"
    for port in 8 9 10; do listen_on_host $port; done
    report_docker_ports "$1/rules" '0.0.0.0:6-7->6-7/tcp, :::8->80/tcp, 9/tcp
      192.0.2.11:9->80/tcp, [2001:db8::11]:10->80/tcp, 127.0.0.1:10->80/tcp, 0.0.0.0:8->8/udp'
    nft -f /etc/quorate/firewall.nft
    ask_host | sort`
  const open = ['container 192.0.2.11:7', 'container 192.0.2.11:9', 'container [2001:db8::11]:10']
  assert.equal(await runOnNode(script, withFlows()), [...open, 'container [2001:db8::11]:8'])
})

it('a deployment finds the published ports, and the flows that it prints keep them open', async () => {
  const lines = await runOnNode('QUORATE_ROOT=/run/root sh -s <"$1/call"', withFlows())
  const records = lines.map((line) => line.split('\t'))
  const { snippets } = await check(records, null, withFlows())
  const flows = snippets[0]!.lines.slice(1)
  assert.equal(
    flows.map((line) => /published-(\S+):/.exec(line)?.[1]),
    ['tcp-80', 'tcp-8080', 'tcp-8086', 'tcp-8443', 'tcp-9000-9002', 'tcp-30080', 'tcp-30090', 'udp-5353'],
  )

  const fixed = withFlows(flows.join('\n').trim())
  assert.equal(await check(records, null, fixed), { blockers: [], warnings: [], snippets: [] })
  const ports = ['tcp 30080', 'tcp 30090', 'tcp 80', 'tcp 8080', 'tcp 8086', 'tcp 8443', 'tcp 9001', 'udp 5353']
  assert.equal(await runOnNode(askAll, fixed), [...withoutFlow, ...ports])
})

const published = [
  ipAddressRecord('pve1', ['docker0 172.17.0.1/16', 'cni0 10.42.0.1/24']),
  commandOutputRecord(
    'iptables-legacy-save',
    `-A PREROUTING -p tcp --dport 8080 -j DNAT --to-destination 172.17.0.2:80
-A PREROUTING -p tcp --dport 30080 -j DNAT --to-destination 10.42.0.2:80`,
  ),
]

/** What release 0.3.0 has deployed for these flows, with or without "docker: true". */
function released(hasDocker: boolean, flows = ''): LabRendering {
  const text = JSON.stringify(withFlows(flows, `docker: ${hasDocker}\n`))
  const old = text.replaceAll('firewall.published.nft', 'firewall.other.nft')
  return JSON.parse(old, (key, value: unknown) => {
    if (key !== 'settings') return value
    const { published: _published, ...settings } = value as Record<string, unknown>
    return { ...settings, ...(hasDocker && { docker: { lookalikes: [] } }) }
  }) as LabRendering
}

const refusedPorts = ({ blockers }: TrafficFindings) => blockers.flatMap(({ what }) => what.match(/TCP \d+/g))

test('the first deployment after the upgrade is refused for the ports that were open until then', async () => {
  assert.equal(refusedPorts(await check(published, released(false), withFlows())), ['TCP 8080', 'TCP 30080'])
  assert.equal(refusedPorts(await check(published, released(true), withFlows('', 'docker: true\n'))), ['TCP 30080'])
  assert.equal(refusedPorts(await check(published, null, withFlows('', 'docker: false\n'))), [])
})

test('an accepted outage and a flow for some sources give a warning instead', async () => {
  const accepted = await check(published, null, withFlows(), ['ports@pve1'])
  assert.equal(accepted.blockers, [])
  assert.match(accepted.warnings[0] ?? '', /pve1 closes TCP 8080, .*accepted with --accept-outage/)

  const narrowed = await check(published, null, withFlows('app: { from: [lan], to: [pve1], tcp: [8000-31000] }'))
  assert.equal(narrowed.blockers, [])
  assert.match(narrowed.warnings[0] ?? '', /TCP 8080, .*to all but the sources of its flows/)
})

test('a port that is already closed, and NAT rules that cannot be read, are told apart', async () => {
  const before = withFlows('other: { from: [lan], to: [pve1], tcp: [99] }')
  assert.equal(await check(published, before, withFlows()), { blockers: [], warnings: [], snippets: [] })
  const { blockers } = await check([commandOutputRecord('nft', '', 1)], null, withFlows())
  assert.match(blockers[0]?.what ?? '', '"nft -j list table" failed')
})

test.run()
