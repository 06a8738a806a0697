/** Reads the entries of `save`. */
import { posix } from 'node:path'

/** See `Application.save`. A word is a folder unless it is the key of a volume. */
export function toSaveSelector(entry: string, folder: string, volumeNames: ReadonlyMap<string, string>): string {
  const volume = volumeNames.get(entry)
  if (volume !== undefined) return `volume:${volume}`

  const [, service, target] = /^([\w.-]+):(\/.*)$/.exec(entry) ?? []
  return target === undefined ? `path:${posix.resolve(folder, entry)}` : `mount:${service}:${posix.resolve(target)}`
}
