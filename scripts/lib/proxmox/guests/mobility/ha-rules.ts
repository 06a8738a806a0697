import {
  parsePveSections,
  type PveConfigFileSection,
} from '../../../../../renderers/shared/formats/parse-pve-sections.ts'

/** Returns the enabled HA rules that name the guest, followed by its HA group. `files` are those of /etc/pve. */
export function listHaRulesOfGuest(files: ReadonlyMap<string, string>, vmid: number): readonly PveConfigFileSection[] {
  const sections = (path: string) => parsePveSections(files.get(path) ?? '')
  const group = sections('ha/resources.cfg')
    .find(({ id }) => id === String(vmid))
    ?.get('group')
  return [
    ...sections('ha/rules.cfg').filter(
      ({ list, isSet }) => !isSet('disable') && list('resources').some((id) => id.endsWith(`:${vmid}`)),
    ),
    ...sections('ha/groups.cfg').filter(({ id }) => id === group),
  ]
}
