/** Creates errors for names in a service's file that do not exist in the lab. */
import type { Finding } from '../renderer.ts'
import { builtinHostGroups, selectHosts, unknownHostNames, type Lab, type LabPath } from './model/lab.ts'
import { errorFinding, keyErrorFinding, collectFindings } from './model/findings.ts'
import { formatDidYouMean } from './did-you-mean.ts'

export function unknownNetworkError(lab: Lab, name: string, at: LabPath): Finding {
  const help = formatDidYouMean(name, Object.keys(lab.networks), 'network in networks.yaml')
  return errorFinding('unknown-network', at, `there is no network "${name}"`, help)
}

/** Reports an unknown host name that is used as a YAML key. `validNames` are the hosts allowed there. */
export function unknownHostError(validNames: readonly string[], name: string, at: LabPath): Finding {
  const help = formatDidYouMean(name, validNames, 'host')
  return keyErrorFinding('unknown-host', at, `there is no host "${name}"`, help)
}

/** Returns an error for each entry in a list of hosts and groups that does not exist. */
export function unknownHostErrors(lab: Lab, names: readonly string[], at: LabPath): readonly Finding[] {
  return collectFindings(at, (report) => {
    for (const name of unknownHostNames(lab, names)) {
      const help = formatDidYouMean(name, listHostAndGroupNames(lab), 'host')
      report.at(names.indexOf(name)).error('unknown-host', `there is no host and no group "${name}"`, help)
    }
  })
}

/** Like `unknownHostErrors`, for a list that the rest of its service cannot do without. */
export function requiredHostErrors(lab: Lab, names: readonly string[], at: LabPath): readonly Finding[] {
  const unknown = unknownHostErrors(lab, names, at)
  if (unknown.length > 0 || !names.includes('guests') || selectHosts(lab, names).length > 0) return unknown
  const message = `"${at.path.at(-1)}" needs a host, but the lab has no guests`
  return [errorFinding('unknown-host', at, message, `list another host, add a guest, or remove ${at.file}`)]
}

/** The names to suggest for an entry in a list of hosts and groups. A tag appears once for each of its hosts. */
export function listHostAndGroupNames(lab: Lab): readonly string[] {
  return [...builtinHostGroups, ...listHostAndTagNames(lab)]
}

export function listHostAndTagNames(lab: Lab): readonly string[] {
  return Object.values(lab.hosts).flatMap(({ name, tags }) => [name, ...tags])
}
