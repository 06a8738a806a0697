/**
 * Sorts a comma-separated list, because Proxmox VE may write it in a different order: "iso,backup" equals "backup,iso".
 */
export function sortCommaList(value: string): string {
  return value
    .split(',')
    .map((item) => item.trim())
    .toSorted()
    .join(',')
}
