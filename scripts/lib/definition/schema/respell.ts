/** What a value that a pattern rejects probably means: Proxmox VE's sizes ("2048", "2G"), and times without a leading zero. */

/** Null if no other spelling fits the pattern. */
export function respell(value: unknown, pattern: string | undefined): string | null {
  if (pattern === undefined || (typeof value !== 'string' && typeof value !== 'number')) return null
  return listSpellings(String(value)).find((text) => new RegExp(pattern, 'u').test(text)) ?? null
}

function listSpellings(text: string): readonly string[] {
  if (/^\d:\d\d$/.test(text)) return [`0${text}`]
  const [, number, unit] = /^(\d+(?:\.\d+)?) ?([MGT])?(?:i?B)?$/i.exec(text) ?? []
  if (number === undefined) return []
  // Proxmox VE takes a bare number as MiB of memory, and as GiB of disk.
  if (unit === undefined) return Number(number) < 64 ? [`${number}GiB`] : [`${number}MiB`, `${number}GiB`]
  const mebibytes = Number(number) * 1024 ** 'MGT'.indexOf(unit.toUpperCase())
  return [`${number}${unit.toUpperCase()}iB`, `${mebibytes / 1024}GiB`, `${mebibytes}MiB`]
}
