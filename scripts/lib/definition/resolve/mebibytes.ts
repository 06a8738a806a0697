/** Amounts of memory as people write them. */
const units = { MiB: 1, GiB: 1024, TiB: 1024 * 1024 } as const

/** "64GiB", as the schema promises it, in MiB: 65536. */
export function mebibytes(text: string): number {
  const unit = text.slice(-3) as keyof typeof units
  return Number(text.slice(0, -3)) * units[unit]
}

/** In the largest unit in which it is a whole number: "64GiB", "1536MiB". */
export function written(amount: number): string {
  const unit = (['TiB', 'GiB'] as const).find((each) => amount > 0 && amount % units[each] === 0) ?? 'MiB'
  return `${amount / units[unit]}${unit}`
}
