import {
  selectServiceHosts,
  errorFinding,
  serviceDefinition,
  serviceLabPath,
  type Finding,
  type Lab,
} from '../renderer.ts'
import { errorsForUnknownHostsInList } from '../shared/unknown-name.ts'
import type { TimeService } from './schema.ts'

/** Reports unknown hosts in the time service's host list, and containers that the list names explicitly. */
export function validateTimeSyncService(lab: Lab): readonly Finding[] {
  const hosts = serviceDefinition<TimeService>(lab, 'time')?.hosts ?? []
  const at = (name: string) => serviceLabPath('time', 'hosts', hosts.indexOf(name))
  return [
    ...errorsForUnknownHostsInList(lab, hosts, serviceLabPath('time', 'hosts')),
    ...selectServiceHosts(lab, hosts)
      .filter(({ name, guest }) => guest?.type === 'lxc' && hosts.includes(name))
      .map(({ name }) => {
        const message = `${name} is a container, which uses the clock of its node`
        return errorFinding('clock-of-a-container', at(name), message, `remove ${name} from "hosts"`)
      }),
  ]
}
