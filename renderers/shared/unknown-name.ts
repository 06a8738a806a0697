/** Creates errors for names in a service's file that do not exist in the lab. */
import { builtinHostGroups, unknownHostNames, type Lab, type LabPath } from './model/lab.ts'
import { errorFinding, keyErrorFinding } from './model/findings.ts'
import { formatDidYouMeanHelp } from './did-you-mean.ts'
import type { Finding } from '../renderer.ts'

export function unknownNetworkError(lab: Lab, name: string, at: LabPath): Finding {
  const help = formatDidYouMeanHelp(name, Object.keys(lab.networks), 'network in networks.yaml')
  return errorFinding('unknown-network', at, `there is no network "${name}"`, help)
}

/** Reports an unknown host name that is used as a YAML key. `validNames` are the hosts allowed there. */
export function unknownHostError(validNames: readonly string[], name: string, at: LabPath): Finding {
  return keyErrorFinding(
    'unknown-host',
    at,
    `there is no host "${name}"`,
    formatDidYouMeanHelp(name, validNames, 'host'),
  )
}

/** Returns an error for each entry in a list of hosts and groups that matches no host. */
export function errorsForUnknownHostsInList(lab: Lab, names: readonly string[], at: LabPath): readonly Finding[] {
  const hosts = Object.values(lab.hosts)
  const validNames = [...builtinHostGroups, ...hosts.map(({ name }) => name), ...hosts.flatMap(({ tags }) => tags)]
  return unknownHostNames(lab, names).map((name) => {
    const entry = { ...at, path: [...at.path, names.indexOf(name)] }
    return errorFinding(
      'unknown-host',
      entry,
      `there is no host and no group "${name}"`,
      formatDidYouMeanHelp(name, validNames, 'host'),
    )
  })
}
