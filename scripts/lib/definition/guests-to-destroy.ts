/** The files of guests that have "destroy". Such a guest is not a host of the lab, as if its file were deleted. */
import type { Finding } from '../../../renderers/renderer.ts'
import { asMap } from '../../../renderers/shared/collections.ts'
import { collectFindings } from '../../../renderers/shared/model/findings.ts'
import { labFile, type Lab, type LabPath } from '../../../renderers/shared/model/lab.ts'
import { showValue } from '../../../renderers/shared/display-value.ts'
import { hasNoErrors, nameFromYamlPath, type DefinitionFile } from './file-kind.ts'
import { resolveDepartingHost } from './resolve/resolve-hosts.ts'
import { toSortedMap } from './sort-keys.ts'

export function isFileOfGuestToDestroy({ kind, path, value }: DefinitionFile): boolean {
  return kind.defines === 'guest' && asMap(value)['destroy'] === nameFromYamlPath(path)
}

/** Undefined if there are none. */
export function resolveGuestsToDestroy(
  files: readonly DefinitionFile[],
  networks: Lab['networks'],
): Lab['guestsToDestroy'] {
  const valid = files.filter((file) => isFileOfGuestToDestroy(file) && hasNoErrors(file))
  if (valid.length === 0) return undefined

  return toSortedMap(
    valid.map((file) => {
      const host = resolveDepartingHost(file, networks)
      return [host.name, { host, finalBackup: asMap(file.value)['finalBackup'] !== false }]
    }),
  )
}

/** Reports the two keys in the files of guests that stay. */
export function checkDestroyKeys(files: readonly DefinitionFile[]): readonly Finding[] {
  return collectFindings({ file: labFile, path: [] }, (report) => {
    for (const { kind, path, value } of files) {
      if (kind.defines !== 'guest') continue
      const { destroy, finalBackup } = asMap(value)
      const name = nameFromYamlPath(path)

      if (typeof destroy === 'string' && destroy !== name) {
        const message = `"destroy" names ${showValue(destroy)}, but this is the file of ${name}`
        const help = `remove "destroy" if you have copied this file; to destroy ${name}, write  destroy: ${name}`
        report.about({ file: path, path: ['destroy'] }).error('destroy-other-name', message, help)
      } else if (destroy === undefined && finalBackup !== undefined) {
        const help = 'remove it, so that it does not apply unnoticed when you destroy the guest later'
        const here = report.about({ file: path, path: ['finalBackup'] })
        here.keyWarning('no-effect', '"finalBackup" has no effect without "destroy"', help)
      }
    }
  })
}

/** The schema's help would say to put `true` in quotes. */
export function explainBooleanDestroy(
  findings: readonly Finding[],
  valueAt: (location: LabPath) => unknown,
): readonly Finding[] {
  return findings.map((finding): Finding => {
    const { file, path } = finding.at
    if (finding.rule !== 'wrong-type' || path.join() !== 'destroy' || !file.startsWith('guests/')) return finding
    const name = nameFromYamlPath(file)
    const help = valueAt(finding.at) === false ? 'remove the line' : `to destroy ${name}, write  destroy: ${name}`
    return { ...finding, help }
  })
}

/** The usual help for an unknown host would send the user looking for a typing mistake. */
export function explainReferencesToDestroyedGuests(
  findings: readonly Finding[],
  { guestsToDestroy }: Lab,
  valueAt: (location: LabPath) => unknown,
): readonly Finding[] {
  if (guestsToDestroy === undefined) return findings

  const hosts = Object.values(guestsToDestroy).map(({ host }) => host)
  return findings.map((finding) => {
    const { at, onKey, severity } = finding
    const name = onKey === true ? at.path.at(-1) : valueAt(at)
    const host = hosts.find((each) => each.name === name || each.tags.some((tag) => tag === name))
    if (host === undefined || severity !== 'error' || at.path[0] === 'destroy') return finding
    if (at.file === `guests/${host.name}.yaml`) return finding

    const cause = `"destroy" in guests/${host.name}.yaml takes ${host.name === name ? 'it' : 'a guest with this tag'} out of the lab`
    return { ...finding, help: `remove ${String(name)} here, because ${cause}` }
  })
}
