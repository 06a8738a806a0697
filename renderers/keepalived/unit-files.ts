/** Makes keepalived start correctly at boot, in whatever order its interfaces, addresses and peers appear. */
import { noEffect, type ManagedFile, type LabPath } from '../renderer.ts'
import { systemdDaemonReloadAction, renderSystemdDropIn } from '../shared/units/unit-drop-in.ts'
import { unique } from '../shared/collections.ts'
import { vrrpWaitForPeersScriptPath, type VrrpInstance, type KeepalivedSettings } from './settings.ts'
import waitScript from './wait-for-peers.sh'

const unit = 'keepalived.service'

/**
 * Time limits for the wait-for-peers script. `silence` allows for a switch port that blocks for 30 s, plus tinc's next
 * connection attempt. `rest` allows for the 15 s after which tinc's keys expire.
 */
const waitLimitsSeconds = { interfaces: 300, silence: 60, rest: 20 }

/**
 * Returns the unit's drop-in, and the script that it calls if a router has "preempt: false". Neither affects a running
 * keepalived.
 */
export function keepalivedUnitFiles(
  { instances, withoutWaitScript }: KeepalivedSettings,
  from: readonly LabPath[],
): readonly ManagedFile[] {
  const interfaces = unique(instances.map((instance) => instance.interface)).toSorted()
  const waitingInstances = instances.filter(
    ({ preempt, peers }) => !preempt && peers.length > 0 && withoutWaitScript !== true,
  )
  const service = [
    ...waitForPeers(waitingInstances),
    ...reloadOnNewAddress(unique(instances.map(({ source }) => source))),
  ]
  const dropInSpec = { unit, after: ['networking.service'], interfaces, startPost: null, stopPost: null, service }
  const dropIn = renderSystemdDropIn(dropInSpec, from, {
    acts: [systemdDaemonReloadAction],
    interrupts: [],
    maxSeconds: 0,
  })
  if (waitingInstances.length === 0) return [dropIn]
  return [dropIn, { ...dropIn, path: vrrpWaitForPeersScriptPath, text: [waitScript.text], onChange: noEffect }]
}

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
    `ExecStartPre=-/bin/bash ${[vrrpWaitForPeersScriptPath, interfaces, silence, rest, ...routers].join(' ')}`,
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
