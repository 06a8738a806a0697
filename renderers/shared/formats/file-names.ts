/** The names that a lab's files, and the files on its hosts, may have. */

/** For messages. */
export const allowedFileNameCharacters = "letters, digits, spaces and . _ @ : + - ( ) [ ] { } , = ~ # & '"

/** systemd writes \x2d for a hyphen in the path of a mount unit. */
const namePattern = /^(?:[\p{L}\p{M}\p{N} ._@:+()[\]{},=~#&'-]|\\x[0-9a-f]{2})+$/u

/** A space at either end is not allowed, because a shell's "read" would drop it. */
export function isAllowedFileName(name: string): boolean {
  const isPlain = name !== '.' && name !== '..' && name === name.trim()
  return isPlain && namePattern.test(name) && new TextEncoder().encode(name).length <= 255
}
