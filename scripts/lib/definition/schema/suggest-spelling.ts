/** Suggests the intended spelling of a size that a pattern rejects, such as Proxmox VE's "2048" or "2G". */

/** Returns null if no alternative spelling matches the pattern. */
export function suggestSizeSpelling(value: unknown, pattern: string | undefined): string | null {
  if (pattern === undefined || (typeof value !== 'string' && typeof value !== 'number')) return null
  return listSpellings(String(value)).find((text) => new RegExp(pattern, 'u').test(text)) ?? null
}

function listSpellings(text: string): readonly string[] {
  const [, number, unit] = /^(\d+(?:\.\d+)?) ?([MGT])?(?:i?B)?$/i.exec(text) ?? []
  if (number === undefined) return []
  // Proxmox VE reads a bare number as MiB for memory and as GiB for disks.
  if (unit === undefined) return Number(number) < 64 ? [`${number}GiB`] : [`${number}MiB`, `${number}GiB`]
  const mebibytes = Number(number) * 1024 ** 'MGT'.indexOf(unit.toUpperCase())
  return [`${number}${unit.toUpperCase()}iB`, `${mebibytes / 1024}GiB`, `${mebibytes}MiB`]
}
