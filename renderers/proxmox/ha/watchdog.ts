/** HA is not turned on in a cluster whose nodes lose each other. */
import type { Risk } from '../../renderer.ts'

/** A node that is shut down says goodbye; "A processor failed" is what corosync logs when one just stops answering (totemsrp.c). */
const stableRing = [
  'log() { journalctl --quiet --no-pager --unit corosync.service "$@"; }',
  '[ -n "$(log --until -14d | head -n 1)" ] || { echo "its log does not go back that far"; exit 1; }',
  '! log --since -14d | grep -F "A processor failed"',
].join('; ')

export const watchdog: Risk = {
  id: 'watchdog',
  what: 'HA turns on the watchdog, which resets a node that has no quorum for a minute',
  unless: {
    title: 'corosync has lost no node for 14 days',
    run: ['sh', '-c', stableRing],
    exit: [0],
    withinSeconds: 0,
  },
}
