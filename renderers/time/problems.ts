import { hostsOf, mistake, serviceOf, servicePlace, type Finding, type Lab } from '../renderer.ts'
import { unknownMembers } from '../shared/unknown-name.ts'
import type { TimeService } from './schema.ts'

/** Hosts that are not there, and containers that are named one by one. */
export function problems(lab: Lab): readonly Finding[] {
  const hosts = serviceOf<TimeService>(lab, 'time')?.hosts ?? []
  const at = (name: string) => servicePlace('time', 'hosts', hosts.indexOf(name))
  return [
    ...unknownMembers(lab, hosts, servicePlace('time', 'hosts')),
    ...hostsOf(lab, hosts)
      .filter(({ name, guest }) => guest?.type === 'lxc' && hosts.includes(name))
      .map(({ name }) => {
        const message = `${name} is a container, which uses the clock of its node`
        return mistake('clock-of-a-container', at(name), message, 'leave it out')
      }),
  ]
}
