/** Parses and formats sizes such as "64GiB". */
const units = { MiB: 1, GiB: 1024, TiB: 1024 * 1024 } as const

/** Converts a schema-validated size to MiB: "64GiB" → 65536. */
export function parseMebibytes(text: string): number {
  const unit = text.slice(-3) as keyof typeof units
  return Number(text.slice(0, -3)) * units[unit]
}

/** Uses the largest unit that gives a whole number: "64GiB", "1536MiB". */
export function formatMebibytes(amount: number): string {
  const unit = (['TiB', 'GiB'] as const).find((candidate) => amount > 0 && amount % units[candidate] === 0) ?? 'MiB'
  return `${amount / units[unit]}${unit}`
}
