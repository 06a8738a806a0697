/** Cuts the power of a `StepHost` between any two changes that its scripts make. */
import type { StepHost } from './step-host.ts'

/**
 * Counts the fuse down, and kills all of the call's processes when it is used up. Each call to the host is a session
 * of its own, in which `timeout` starts a second process group.
 */
const countChange = `sim=$QUORATE_ROOT/run/sim
count_change() {
  read -r left <"$sim/fuse"
  echo $((left - 1)) >"$sim/fuse"
  [ "$left" -eq 1 ] || return 0
  printf %s "\${0##*/} $*" >"$sim/prevented"
  read -r _ _ _ _ _ session _ </proc/$$/stat
  kill -s KILL -- "-$session" 0
}
PATH=\${PATH#*:}`

const wrapWhole = (name: string) => `${countChange}\ncount_change "$@"\nexec ${name} "$@"`

/** With "-t FOLDER --", each entry is a change of its own. */
const wrapEntries = (name: string) => `${countChange}
case " $* " in *' -t '*' -- '*) ;; *) count_change "$@"; exec ${name} "$@" ;; esac
options=
while [ "$1" != -t ]; do options="$options $1"; shift; done
target=$2
shift 3
for entry; do count_change "$entry" "$target"; ${name} $options -t "$target" -- "$entry" || exit; done`

const wrappers = {
  cp: wrapEntries('cp'),
  mv: wrapEntries('mv'),
  ...Object.fromEntries(['chmod', 'mkdir', 'perl', 'rm', 'rmdir', 'sync'].map((name) => [name, wrapWhole(name)])),
  docker: `${countChange}
case " $* " in *' inspect '* | *' ps '* | *' ls '* | *' info '* | *' config '*) ;; *) count_change "$@" ;; esac
exec docker "$@"`,
}

/**
 * Runs `act`, which may only call the host's own functions, and cuts the power before its change number `position`.
 * Returns the command of that change, or null if there were fewer.
 */
export async function cutPowerAt(
  host: StepHost,
  position: number,
  act: () => Promise<unknown>,
): Promise<string | null> {
  const readPrevented = () => host.read('run/sim/prevented')?.replaceAll(host.folder, '') ?? null
  host.write('run/sim/fuse', `${position}\n`)
  for (const [name, body] of Object.entries(wrappers)) host.replace(name, body)
  await act().catch((error: unknown) => {
    if (readPrevented() === null) throw error
  })
  for (const name of Object.keys(wrappers)) host.replace(name, null)
  return readPrevented()
}

/** Runs `act` to its end. */
export async function countChanges(host: StepHost, act: () => Promise<unknown>): Promise<number> {
  const never = 1_000_000
  await cutPowerAt(host, never, act)
  return never - Number(host.read('run/sim/fuse'))
}
