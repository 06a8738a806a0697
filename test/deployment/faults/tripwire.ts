/** Stops an embedded host right before the n-th program that its host side starts, until whatever is to happen in this moment has happened. */
import { chmodSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as wall } from 'node:timers/promises'
import type { EmbeddedLab } from '../../../scripts/lib/twin/embedded/lab.ts'
import { never } from '../between.ts'

export interface Tripwire {
  /** Resolves when the host has come to that program, and waits. */
  readonly tripped: Promise<void>
  /** How many programs were started since, where it never came there. */
  passed(): number
  /** The host goes on; `killed`: but for the shell that started the program, as where memory is short. */
  release(how?: 'killed'): void
}

const programs = 'base64 cat cmp cp grep head install ln mkdir mv perl rm sed sha256sum stat tail'.split(' ')

/** Has the hosts of a lab look for a tripwire with every program; those that are simulated stay as they are. `faults`: what one does instead. */
export function layTripwires(lab: EmbeddedLab, host: string, faults: Readonly<Record<string, string>>): void {
  const bin = join(lab.folder(host), '../.lab/bin')
  for (const name of programs.filter((each) => !existsSync(join(bin, each)))) {
    writeFileSync(join(bin, name), wire(name, faults[name] ?? ''))
    chmodSync(join(bin, name), 0o755)
  }
}

/** `at`: 1 for the next program. */
export function tripwire(folder: string, at: number): Tripwire {
  const [fuse, stopped, killed] = ['fuse', 'stopped', 'killed'].map((name) => join(folder, 'run/sim', name)) as [
    string,
    string,
    string,
  ]
  const over = new AbortController()
  writeFileSync(fuse, `${at}\n`)
  const wait = async () => {
    while (!over.signal.aborted && !existsSync(stopped)) await wall(5)
    if (over.signal.aborted) await never
  }
  return {
    tripped: wait(),
    passed: () => at - Number(existsSync(fuse) ? readFileSync(fuse, 'utf8') : 0),
    release(how) {
      over.abort()
      rmSync(fuse, { force: true })
      if (how === 'killed' && existsSync(stopped)) writeFileSync(killed, '')
      rmSync(stopped, { force: true })
    },
  }
}

function wire(name: string, fault: string): string {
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
