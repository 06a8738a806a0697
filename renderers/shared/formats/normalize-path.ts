/**
 * The one spelling of a path: with a leading slash, and without doubled or trailing ones. Proxmox VE stores a path as it
 * was typed, and takes a relative mount point from the root. The host script has its own (guest-hardware.sh).
 */
export function normalizePath(path: string): string {
  return `/${path.split('/').filter(Boolean).join('/')}`
}

/** For the key of a map. Leaves any key that is not an absolute path as it is. */
export function normalizePathKey(key: string): string {
  return key.startsWith('/') ? normalizePath(key) : key
}

/** Returns `key` as the map spells it, because a lab's file may have "/srv/" for "/srv". Unchanged if the map lacks it. */
export function findKeySpelling(map: object, key: string): string {
  if (!key.startsWith('/') || Object.hasOwn(map, key)) return key
  return Object.keys(map).find((each) => normalizePathKey(each) === normalizePath(key)) ?? key
}
