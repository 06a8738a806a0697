/**
 * Pauses a simulated host just before the n-th program that its host script starts, so that a test can inject a fault
 * at that moment.
 */
import { chmodSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as wall } from 'node:timers/promises'
import type { SimulatedLab } from '../../../scripts/lib/simulator/lab.ts'
import { neverSettles } from '../intercept-messages.ts'

export interface Tripwire {
  /** Resolves when the host has reached that program and is paused. */
  readonly tripped: Promise<void>
  /** The number of programs started since arming, if the tripwire was not reached. */
  passed(): number
  /** Resumes the host. "killed" also kills the shell that started the program, as the OOM killer would. */
  release(how?: 'killed'): void
}

const programs = 'base64 cat cmp cp grep head install ln mkdir mv perl rm sed sha256sum stat tail'.split(' ')

/**
 * Wraps the programs of the lab's hosts so that they check for a tripwire. Simulated programs are not wrapped. `faults`
 * has shell code to run before a program, by name.
 */
export function installTripwires(lab: SimulatedLab, host: string, faults: Readonly<Record<string, string>>): void {
  const bin = join(lab.folder(host), '../.lab/bin')
  for (const name of programs.filter((program) => !existsSync(join(bin, program)))) {
    writeFileSync(join(bin, name), tripwireScript(name, faults[name] ?? ''))
    chmodSync(join(bin, name), 0o755)
  }
}

/** `at` is 1 for the next program. */
export function armTripwire(folder: string, at: number): Tripwire {
  const [fuse, stopped, killed] = ['fuse', 'stopped', 'killed'].map((name) => join(folder, 'run/sim', name)) as [
    string,
    string,
    string,
  ]
  const released = new AbortController()
  writeFileSync(fuse, `${at}\n`)
  const wait = async () => {
    while (!released.signal.aborted && !existsSync(stopped)) await wall(5)
    if (released.signal.aborted) await neverSettles
  }
  return {
    tripped: wait(),
    passed: () => at - Number(existsSync(fuse) ? readFileSync(fuse, 'utf8') : 0),
    release(how) {
      released.abort()
      rmSync(fuse, { force: true })
      if (how === 'killed' && existsSync(stopped)) writeFileSync(killed, '')
      rmSync(stopped, { force: true })
    },
  }
}

function tripwireScript(name: string, fault: string): string {
  return `#!/bin/sh
at=$QUORATE_ROOT/run/sim
if [ -e "$at/fuse" ] && read -r left <"$at/fuse"; then
  if [ "$left" -gt 1 ]; then echo "$((left - 1))" >"$at/fuse"
  else
    /bin/rm -f "$at/fuse"
    echo '${name}' "$*" >"$at/stopped"
    while [ -e "$at/stopped" ]; do /bin/sleep 0.02; done
    if [ -e "$at/killed" ]; then /bin/rm -f "$at/killed"; kill -KILL "$PPID"; fi
  fi
fi 2>/dev/null
${fault}
exec /usr/bin/${name} "$@"
`
}
