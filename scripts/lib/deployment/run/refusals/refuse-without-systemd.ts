/** Hosts on which no step could take itself back. */
import { refusedRun } from '../../../failure.ts'
import type { Rollout } from '../../../rollout/rollout.ts'
import type { Facts } from '../../state/facts.ts'

/** Throws a FailureError (exit 4) where a step would write on a host that systemd does not run: a timer of systemd's takes a step back. */
export function refuseWithoutSystemd(facts: ReadonlyMap<string, Facts>, rollout: Rollout): void {
  const written = new Set(rollout.waves.flat().flatMap(({ writes }) => writes.map(({ host }) => host)))
  const bare = [...written].filter((host) => facts.get(host)?.withoutSystemd === true).toSorted()
  if (bare.length === 0) return
  const names = bare.join(', ')
  const isOne = bare.length === 1
  throw refusedRun(
    'host-unsupported',
    `${names} ${isOne ? 'does' : 'do'} not run systemd, which has to take a step back when nobody is there to do it`,
    names,
    `start ${isOne ? 'it' : 'them'} with systemd as the first process (on Debian: apt-get install systemd-sysv, then restart the host), and deploy again`,
  )
}
