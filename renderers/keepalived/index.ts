/** Renderer for keepalived, which runs virtual routers and other virtual IPs with unicast VRRP. */
import {
  filesAndUnitsRollback,
  hostLabPath,
  virtualIpLabPath,
  serviceLabPath,
  noEffect,
  serviceDefinition,
  fullMeshFlow,
  type Part,
  type Renderer,
  type FileContent,
  type ManagedFile,
  type LabPath,
  type Lab,
  type Flow,
} from '../renderer.ts'
import { template } from '../shared/templates/template.ts'
import { stopAndDisableActions, renderSystemdDropIn, daemonReloadEffect } from '../shared/units/systemd.ts'
import { unique, sortedEntries } from '../shared/collections.ts'
import { definePart, defineFile, defineProbe } from '../shared/model/defaults.ts'
import { layers } from '../shared/model/part.ts'
import { keepalivedAvailabilityGroups, keepalivedProbes } from './groups.ts'
import instanceOf from './instance.njk'
import conf from './keepalived.conf.njk'
import { indentKeepalivedLines } from './custom-lines.ts'
import { validateKeepalivedService } from './problems.ts'
import schema from './schema.json' with { type: 'json' }
import {
  keepalivedConfPath,
  keepalivedSettingsByHost,
  waitScriptPath,
  type VrrpInstance,
  type KeepalivedSettings,
} from './settings.ts'
import { keepalivedRolloutStrategy, keepalivedReload } from './transition.ts'
import { findUnheldVirtualIps } from './unheld-addresses.ts'
import { findUntrackedDaemons } from './untracked-daemons.ts'
import waitScript from './wait-for-peers.sh'
import type { KeepalivedService } from './schema.ts'

export const keepalived: Renderer<KeepalivedSettings> = {
  service: 'keepalived',
  version: 1,
  schema,
  problems: validateKeepalivedService,
  flowProblems: (lab) => [...findUnheldVirtualIps(lab), ...findUntrackedDaemons(lab)],
  flows,
  settings: keepalivedSettingsByHost,
  parts,
  groups: keepalivedAvailabilityGroups,
  transition: keepalivedRolloutStrategy,
  rollback: filesAndUnitsRollback,
  routing(network, _outside, nodes, detours = false) {
    // The lowest valid priority is 1.
    const priorities = Object.fromEntries(nodes.map((host, index) => [host, Math.max(1, 250 - index * 10)]))
    return { service: { routers: { [network]: { network, id: 10, ...(detours && { missed: 7 }), priorities } } } }
  },
  reader: async () => (await import('./read.ts')).keepalivedImportReader,
}

/** Allows VRRP adverts between the hosts of each router. */
function flows(lab: Lab): readonly Flow[] {
  const routers = serviceDefinition<KeepalivedService>(lab, 'keepalived')?.routers ?? {}
  return sortedEntries(routers).map(([name, { network, priorities }]) => {
    const hosts = Object.values(lab.hosts).filter((host) => Object.hasOwn(priorities, host.name))
    return fullMeshFlow(lab, `keepalived ${name}`, hosts, network, [{ protocol: 'vrrp' }])
  })
}

const unit = 'keepalived.service'

function parts(host: string, settings: KeepalivedSettings): readonly Part[] {
  const { kind, instances } = settings
  const routers = unique(instances.map(({ router }) => router))
  const from = routers.map((router) => serviceLabPath('keepalived', 'routers', router))
  for (const [network, inNetwork] of Map.groupBy(instances, (instance) => instance.network)) {
    for (const vip of unique(inNetwork.map(({ held }) => held))) from.push(virtualIpLabPath(network, vip))
    from.push(hostLabPath({ name: host, kind }, 'addresses', network))
  }
  const config = defineFile({
    path: keepalivedConfPath,
    mode: '0640',
    text: renderConfig(host, settings),
    from,
    syntax: { comments: '#!', inline: true, indents: true, between: ' ', order: 'lines', form: 'keepalived.conf' },
    onChange: keepalivedReload([]),
  })
  const interrupts = routers.map((router) => `keepalived.${router}@${host}`)
  const part = definePart({
    id: 'keepalived',
    layer: layers.infrastructure,
    files: [config, ...keepalivedUnitFiles(settings, from)],
    onRemove: { acts: stopAndDisableActions(unit), interrupts, maxSeconds: 5 },
    needs: { packages: { keepalived: '/usr/sbin/keepalived' }, directories: ['/etc/keepalived'] },
    check: [
      // "keepalived -t" exits with 0 if the file is missing.
      defineProbe({ title: `${keepalivedConfPath} is there and not empty`, run: ['test', '-s', keepalivedConfPath] }),
      defineProbe({
        title: `keepalived accepts ${keepalivedConfPath}`,
        run: ['keepalived', '-t', '-f', keepalivedConfPath],
        stderrNot: 'error|warn|unknown|invalid|ignor|truncat|deprecat',
        // Exit code 6 reports a script security violation. It is accepted because keepalived runs anyway.
        ...(settings.own && { exit: [0, 6], stderrNot: 'error|unknown|invalid|ignor|truncat|not found' }),
      }),
    ],
    probe: keepalivedProbes(instances),
  })
  return [part]
}

function renderConfig(host: string, { own, lines = [], instances }: KeepalivedSettings): FileContent {
  const additions = own !== true
  const tracked = unique(instances.flatMap(({ answering = [] }) => answering)).toSorted()
  const units = tracked.map((name) => ({ name, script: trackScriptName(name) }))
  const head = template(conf, { additions, host, lines: indentKeepalivedLines(lines), units })
  return [...head, ...instances.flatMap((instance) => renderInstance(instance, additions))]
}

function renderInstance({ answering = [], password, ...instance }: VrrpInstance, additions: boolean): FileContent {
  return template(instanceOf, {
    additions,
    missed: null,
    called: instance.name,
    ...instance,
    peers: listUnicastPeers(instance),
    lines: indentKeepalivedLines(instance.lines ?? []),
    scripts: answering.map(trackScriptName),
    password: password === null ? null : { secret: password, kind: 'vrrp-password', half: 'whole' },
  })
}

/**
 * keepalived rejects unicast without peers, and drops the virtual IPs when it switches between multicast and unicast
 * (2.2.7, measured). A router's only host therefore sends its adverts to the virtual IP, so they never leave the host.
 */
function listUnicastPeers({ peers, addresses }: Pick<VrrpInstance, 'peers' | 'addresses'>): readonly string[] {
  return peers.length > 0 ? peers : addresses.slice(0, 1).map((address) => address.replace(/\/.*/, ''))
}

function trackScriptName(name: string): string {
  return name.replace(/\.service$/, '')
}

/**
 * Makes keepalived start correctly at boot, in whatever order its interfaces, addresses and peers appear. Returns the
 * unit's drop-in, and the script that it calls if a router has "preempt: false". Neither affects a running keepalived.
 */
function keepalivedUnitFiles(settings: KeepalivedSettings, from: readonly LabPath[]): readonly ManagedFile[] {
  const { instances, withoutWaitScript } = settings
  const interfaces = unique(instances.map((instance) => instance.interface)).toSorted()
  const waiting = instances.filter(({ preempt, peers }) => !preempt && peers.length > 0 && withoutWaitScript !== true)
  const service = [...waitForPeers(waiting), ...reloadOnNewAddress(unique(instances.map(({ source }) => source)))]
  const dropInSpec = { unit, after: ['networking.service'], interfaces, startPost: null, stopPost: null, service }
  const dropIn = renderSystemdDropIn(dropInSpec, from, daemonReloadEffect)
  if (waiting.length === 0) return [dropIn]
  return [dropIn, { ...dropIn, path: waitScriptPath, text: [waitScript.text], onChange: noEffect }]
}

/**
 * Time limits for the wait-for-peers script. `silence` allows for a switch port that blocks for 30 s, plus tinc's next
 * connection attempt. `rest` allows for the 15 s after which tinc's keys expire.
 */
const waitLimitsSeconds = { interfaces: 300, silence: 60, rest: 20 }

/**
 * Returns the unit lines that wait for the VRRP peers. vrrp_startup_delay is not used, because its fixed delay would
 * also apply to every restart during a deployment.
 */
function waitForPeers(instances: readonly VrrpInstance[]): readonly string[] {
  if (instances.length === 0) return []
  const routers = instances.map(({ interface: name, carrier = name, source, addresses: [virtual = source], peers }) =>
    [name, carrier, source, virtual.replace(/\/.*/, ''), ...peers].join(','),
  )
  const { interfaces, silence, rest } = waitLimitsSeconds
  return [
    `ExecStartPre=-/bin/bash ${[waitScriptPath, interfaces, silence, rest, ...routers].join(' ')}`,
    `TimeoutStartSec=${interfaces + silence + 30}`,
  ]
}

/**
 * Starts a background process that reloads keepalived whenever a source address becomes usable. keepalived binds these
 * addresses only when it starts or reloads. If one is missing or still tentative (IPv6) at that time, or if a VPN
 * recreates its interface later, the unit stays active but the router never takes over (tested with 2.2.7).
 */
function reloadOnNewAddress(sources: readonly string[]): readonly string[] {
  const stateFile = '/run/quorate-keepalived.addresses'
  // Each line starts with the interface index, which changes when the interface is recreated.
  const usable = `for at in ${sources.join(' ')}; do ip -o address show to $at -tentative | cut -d/ -f1; done`
  // The extra empty line triggers a check for changes made before the monitor started.
  const events = '{ ip -o monitor address & sleep 1; echo; wait; }'
  const compare = `now=$(${usable}); new=$(echo "$now" | grep -vxFf ${stateFile}); echo "$now" >${stateFile}`
  const reloadCommand = `[ -z "$new" ] || systemctl reload ${unit}`
  return [
    `ExecStartPre=-/bin/sh -c '${usable} >${stateFile}'`,
    `ExecStartPost=-/bin/sh -c '${events} | while read -r _ && kill -0 $MAINPID; do ${compare}; ${reloadCommand}; done &'`,
  ]
}
