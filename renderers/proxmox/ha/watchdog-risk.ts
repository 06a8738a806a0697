/** Prevents HA from being enabled in a cluster whose nodes have recently lost contact. */
import type { PartRisk } from '../../renderer.ts'
import { defineProbe } from '../../shared/model/defaults.ts'

/** corosync logs "A processor failed" when a node stops responding, but not after a clean shutdown (totemsrp.c). */
const stableRingScript = [
  'log() { journalctl --quiet --no-pager --unit corosync.service "$@"; }',
  '[ -n "$(log --until -14d | head -n 1)" ] || { echo "its log does not go back that far"; exit 1; }',
  '! log --since -14d | grep -F "A processor failed"',
].join('; ')

export const haWatchdogRisk: PartRisk = {
  id: 'watchdog',
  what: 'HA turns on the watchdog, which resets a node that has no quorum for a minute',
  unless: defineProbe({
    title: 'corosync has lost no node for 14 days',
    run: ['sh', '-c', stableRingScript],
  }),
}
