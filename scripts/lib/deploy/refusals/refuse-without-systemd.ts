/** Refuses hosts that could not roll back a step on their own. */
import { refused } from '../../failure.ts'
import type { Rollout } from '../../rollout/rollout.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'

/**
 * Throws a FailureError (exit 4) if a step would write to a host that does not run systemd, because the rollback timer
 * is a systemd timer.
 */
export function refuseHostsWithoutSystemd(facts: LabFacts, rollout: Rollout): void {
  const written = new Set(rollout.waves.flat().flatMap(({ writes }) => writes.map(({ host }) => host)))
  const unsupported = [...written].filter((host) => facts.get(host)?.withoutSystemd === true).toSorted()
  if (unsupported.length === 0) return
  const names = unsupported.join(', ')
  const isSingle = unsupported.length === 1
  throw refused('host-unsupported', names, {
    what: `${names} ${isSingle ? 'does' : 'do'} not run systemd, which the rollback timer requires`,
    next: `boot ${isSingle ? 'it' : 'them'} with systemd as the init system (on Debian: apt-get install systemd-sysv, then reboot) and deploy again`,
  })
}
