/**
 * Reads a job's progress from the end of its log. The result contains only numbers and units from the log, so no other
 * text of a host can reach the terminal this way. The formats are those of qemu-server 9.2.6 and pve-storage 9.1.7.
 */
import { formatGibibytes } from '../format-bytes.ts'

const size = String.raw`\d{1,4}(?:\.\d\d?)? (?:B|[KMGTP]iB)`

/** `percent` is absent if the program does not know the total. */
interface JobProgress {
  readonly amount: string
  readonly percent?: string | undefined
}

const formats: readonly (readonly [RegExp, (fields: readonly (string | undefined)[]) => JobProgress])[] = [
  // The import, clone or migration of a VM's disk: QemuImage.pm and BlockJob.pm.
  [
    new RegExp(String.raw`transferred (${size} of ${size}) \((\d{1,3})(?:\.\d+)?%\)`, 'g'),
    ([amount = '', percent]) => ({ amount, percent }),
  ],
  // A live migration: QemuMigrate.pm. Memory that changes is sent again, so there is no percentage.
  [
    new RegExp(String.raw`transferred (${size} of ${size}) VM-state`, 'g'),
    ([amount]) => ({ amount: `${amount} of memory` }),
  ],
  // The backup of a VM: VZDump/QemuServer.pm.
  [
    new RegExp(String.raw`\b(\d{1,3})% \((${size} of ${size})\) in `, 'g'),
    ([percent, amount = '']) => ({ amount, percent }),
  ],
  // The restore of a VM: vma and pbs-restore.
  [/progress (\d{1,3})% \(read (\d{1,15}) bytes/g, ([percent, bytes]) => ({ amount: formatBytes(bytes), percent })],
  // An offline migration with "dd status=progress".
  [/\b(\d{1,15}) bytes \([^()]{1,40}\) copied/g, ([bytes]) => ({ amount: formatBytes(bytes) })],
  // An offline migration with "zfs send -v".
  [/\d\d:\d\d:\d\d +(\d{1,4}(?:\.\d\d?)?)([KMGT]) +[^\s@]+@/g, ([number, unit]) => ({ amount: `${number} ${unit}iB` })],
  // "wget --progress=dot:giga". A line has its offset and a dot for each MiB, and gets its percentage once it is full.
  [/(?:(\d{1,3})% +\S+ +\S+\s+)?\b(\d{1,12})K (\.[. ]*)(?:(\d{1,3})%(?= +\S+ *\S*\s*$))?/g, describeDownload],
]

/** For example "43%, 1.3 GiB of 3.0 GiB". Null if the last three lines have no progress, or say that it is complete. */
export function describeJobProgress(log: string): string | null {
  const lines = log.split(/[\r\n]+/).filter((line) => line.trim() !== '')
  const tail = lines.slice(-3).join('\n')
  const [last] = formats
    .flatMap(([pattern, decode]) => [...tail.matchAll(pattern)].map((match) => ({ match, decode })))
    .toSorted((a, b) => b.match.index - a.match.index)
  if (last === undefined) return null
  const { amount, percent } = last.decode(last.match.slice(1))
  if (percent === '100') return null
  return percent === undefined ? amount : `${percent}%, ${amount}`
}

function formatBytes(bytes: string | undefined): string {
  return formatGibibytes(Number(bytes))
}

function describeDownload([earlier, offset, dots = '', own]: readonly (string | undefined)[]): JobProgress {
  const bytes = Number(offset) * 1024 + dots.replaceAll(' ', '').length * 2 ** 20
  return { amount: `${formatGibibytes(bytes)} downloaded`, percent: own ?? earlier }
}
