/** Gives a simulated host file systems, large files and another date. `folder` is the host's root folder. */
import { mkdirSync, truncateSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { readFileLines, writeFileLines, writeWithFolders } from '../../scripts/lib/simulator/host-folder.ts'

const kibPerGib = 1024 ** 2

/** Sets what df says about the file system at `mountPoint`. Writing to it changes nothing about that. */
export function setFreeSpace(folder: string, freeKib: number, mountPoint = '/', sizeKib = 20 * kibPerGib): void {
  const file = join(folder, 'run/sim/disks')
  const others = readFileLines(file).filter((line) => line.replace(/^\d+ \d+ /, '') !== mountPoint)
  writeFileLines(file, [...others, `${sizeKib} ${freeKib} ${mountPoint}`])
}

/** Creates a folder, and lists it in /proc/self/mountinfo. For programs such as mv, it is still an ordinary folder. */
export function addMountPoint(folder: string, path: string, type = 'ext4'): void {
  const file = join(folder, 'proc/self/mountinfo')
  const listed = readFileLines(file)
  const lines = listed.length > 0 ? listed : ['21 1 8:1 / / rw,relatime shared:1 - ext4 /dev/sda1 rw']
  const minor = lines.length + 1
  const escaped = path.replaceAll('\\', '\\134').replaceAll(' ', '\\040')
  const added = `${20 + minor} 21 8:${minor} / ${escaped} rw,relatime shared:${minor} - ${type} /dev/sda${minor} rw`

  mkdirSync(join(folder, path), { recursive: true })
  writeWithFolders(file, [...lines, added, ''].join('\n'))
  setFreeSpace(folder, 10 * kibPerGib, path)
}

const shiftedDate = `#!/bin/sh
[ -e "$QUORATE_ROOT/run/sim/days-ahead" ] || exec /bin/date "$@"
read -r days <"$QUORATE_ROOT/run/sim/days-ahead"
case " $*" in *' -d'* | *' --date'* | *' -r'*) exec /bin/date "$@" ;; esac
exec /bin/date -d "$days days" "$@"
`

/** From now on, `date` on this host is so many days ahead of the real one. The times of files are not. */
export function setDaysAhead(folder: string, days: number): void {
  writeFileSync(join(dirname(folder), '.lab/bin/date'), shiftedDate, { mode: 0o755 })
  writeFileLines(join(folder, 'run/sim/days-ahead'), [String(days)])
}

/** Where a format of find starts with the allocated KiB, this prints those of the length instead. */
const findWithLengths = `#!/bin/sh
case " $*" in *' -printf %k '*) ;; *) exec /usr/bin/find "$@" ;; esac
for word; do
  shift
  case $word in '%k '*) set -- "$@" "%s $word" ;; *) set -- "$@" "$word" ;; esac
done
/usr/bin/find "$@" | awk '{ if ($1 / 1024 > $2) $2 = sprintf("%.0f", $1 / 1024); sub(/^[^ ]+ /, ""); print }'
`

/** The file is sparse, but counts with its whole length when a host measures an application's data. */
export function addLargeFile(folder: string, path: string, kib: number): void {
  writeFileSync(join(dirname(folder), '.lab/bin/find'), findWithLengths, { mode: 0o755 })
  writeWithFolders(join(folder, path), '')
  truncateSync(join(folder, path), kib * 1024)
}
