/** What lets keepalived come up correctly at boot, in whatever order its interfaces, addresses and peers appear. */
import { quiet, type File, type Place } from '../renderer.ts'
import { daemonReload, unitDropIn } from '../shared/units/unit-drop-in.ts'
import { waitScriptPath, type Instance, type KeepalivedSettings } from './settings.ts'
import waitScript from './wait-for-peers.sh'

const unit = 'keepalived.service'

/** Seconds. `silence` covers a switch port that blocks for 30 s and tinc's next attempt after that; `rest` covers the 15 s after which tinc's keys expire. */
const limits = { interfaces: 300, silence: 60, rest: 20 }

/** The unit's drop-in, and the script that it calls if a router has "preempt: false". Neither affects a keepalived that is running. */
export function unitFiles(
  { instances, withoutWaitScript }: KeepalivedSettings,
  from: readonly Place[],
): readonly File[] {
  const interfaces = [...new Set(instances.map((one) => one.interface))].toSorted()
  const waiting = instances.filter(({ preempt, peers }) => !preempt && peers.length > 0 && withoutWaitScript !== true)
  const service = [...waitForPeers(waiting), ...reloadOnNewAddress([...new Set(instances.map(({ source }) => source))])]
  const want = { unit, after: ['networking.service'], interfaces, startPost: null, stopPost: null, service }
  const dropIn = unitDropIn(want, from, { acts: [daemonReload], interrupts: [], maxSeconds: 0 })
  if (waiting.length === 0) return [dropIn]
  return [dropIn, { ...dropIn, path: waitScriptPath, text: [waitScript.text], onChange: quiet }]
}

/** Not vrrp_startup_delay: it is a fixed time, and would also delay every restart in a deployment. */
function waitForPeers(instances: readonly Instance[]): readonly string[] {
  if (instances.length === 0) return []
  const routers = instances.map(({ interface: name, carrier = name, source, addresses: [virtual = source], peers }) =>
    [name, carrier, source, virtual.replace(/\/.*/, ''), ...peers].join(','),
  )
  const { interfaces, silence, rest } = limits
  return [
    `ExecStartPre=-/bin/bash ${[waitScriptPath, interfaces, silence, rest, ...routers].join(' ')}`,
    `TimeoutStartSec=${interfaces + silence + 30}`,
  ]
}

/**
 * keepalived binds its source addresses only when it starts or reloads. If one is missing or still tentative (IPv6) then, or if a VPN creates its
 * interface again later, the unit stays active but the router never takes over (measured with 2.2.7). So a process beside it reloads keepalived
 * whenever one of these addresses becomes usable.
 */
function reloadOnNewAddress(sources: readonly string[]): readonly string[] {
  const known = '/run/quorate-keepalived.addresses'
  // Each line starts with the interface's index, which is new when the interface is.
  const usable = `for at in ${sources.join(' ')}; do ip -o address show to $at -tentative | cut -d/ -f1; done`
  // The first line is for what happened before the monitor started.
  const events = '{ ip -o monitor address & sleep 1; echo; wait; }'
  const compare = `now=$(${usable}); new=$(echo "$now" | grep -vxFf ${known}); echo "$now" >${known}`
  const react = `[ -z "$new" ] || systemctl reload ${unit}`
  return [
    `ExecStartPre=-/bin/sh -c '${usable} >${known}'`,
    `ExecStartPost=-/bin/sh -c '${events} | while read -r _ && kill -0 $MAINPID; do ${compare}; ${react}; done &'`,
  ]
}
