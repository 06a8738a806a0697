/**
 * Synchronizes the hosts' clocks with chrony. It is used instead of Debian's systemd-timesyncd because Proxmox VE
 * installs it, the two packages conflict, and chrony can validate its configuration and list its servers.
 */
import { createReportOnlyReader } from '../shared/report-only-reader.ts'
import {
  filesAndUnitsRollback,
  hostLabPath,
  selectServiceHosts,
  serviceDefinition,
  serviceLabPath,
  noEffect,
  type HostAction,
  type Part,
  type PerHost,
  type Renderer,
  type Finding,
  type Lab,
  type HostEffect,
} from '../renderer.ts'
import { template } from '../shared/templates/template.ts'
import { unitActiveProbe } from '../shared/units/systemd.ts'
import { definePart, defineFile, defineProbe } from '../shared/model/defaults.ts'
import { layers } from '../shared/model/part.ts'
import { unknownHostErrors } from '../shared/unknown-name.ts'
import { collectFindings } from '../shared/model/findings.ts'
import sources from './quorate.sources.njk'
import schema from './schema.json' with { type: 'json' }
import type { TimeService } from './schema.ts'

export type TimeSyncSettings = { readonly kind: 'node' | 'guest'; readonly servers: readonly string[] }

export const time: Renderer<TimeSyncSettings> = {
  service: 'time',
  version: 1,
  schema,
  problems: validateTimeSyncService,
  settings(lab): PerHost<TimeSyncSettings> {
    const service = serviceDefinition<TimeService>(lab, 'time')
    if (service === null) return {}
    const hosts = selectServiceHosts(lab, service.hosts).filter(({ guest }) => guest?.type !== 'lxc')
    return Object.fromEntries(hosts.map(({ name, kind }) => [name, { kind, servers: service.servers }]))
  },
  parts: (host, hostSettings) => [chronyPart(host, hostSettings)],
  groups: () => [],
  transition: () => ({ kind: 'rolling' }),
  rollback: filesAndUnitsRollback,
  reader: createReportOnlyReader('/etc/chrony/chrony.conf', '/etc/chrony/sources.d/*'),
}

/** Reports unknown hosts in the time service's host list, and containers that the list names explicitly. */
function validateTimeSyncService(lab: Lab): readonly Finding[] {
  const hosts = serviceDefinition<TimeService>(lab, 'time')?.hosts ?? []
  return collectFindings(serviceLabPath('time', 'hosts'), (report) => {
    report.add(unknownHostErrors(lab, hosts, report.location))
    for (const { name, guest } of selectServiceHosts(lab, hosts)) {
      if (guest?.type !== 'lxc' || !hosts.includes(name)) continue
      const message = `${name} is a container, which uses the clock of its node`
      report.at(hosts.indexOf(name)).error('clock-of-a-container', message, `remove ${name} from "hosts"`)
    }
  })
}

const unit = 'chrony.service'
const path = '/etc/chrony/sources.d/quorate.sources'
/**
 * `chronyc reload sources` is not used, because it fails if the daemon is not running, which would break a rollback. A
 * restart does not make the clock jump.
 */
const restart: HostAction = { unit, do: 'restart' }

/** A check may get a copy of the file outside /etc/chrony, which AppArmor does not let chronyd open (4.6, measured). */
const checkThroughPipe = `text=$(cat "\${QUORATE_ROOT-}$1") && printf '%s\\n' "$text" | chronyd -p -f /dev/stdin`

function chronyPart(host: string, { kind, servers }: TimeSyncSettings): Part {
  const from = [serviceLabPath('time'), hostLabPath({ name: host, kind })]
  const onChange: HostEffect = { ...noEffect, acts: [{ unit, do: 'enable' }, restart] }
  return definePart({
    id: 'time',
    layer: layers.applications,
    files: [defineFile({ path, text: template(sources, { servers }), from, onChange })],
    // After this file is removed, chrony keeps synchronizing the clock with the servers in Debian's default file.
    onRemove: { ...noEffect, acts: [restart] },
    needs: {
      packages: { chrony: '/usr/sbin/chronyd' },
      directories: ['/etc/chrony/sources.d'],
      // Debian allows only one of chrony and systemd-timesyncd, because both provide and conflict with time-daemon.
      replaces: ['systemd-timesyncd'],
    },
    check: [
      defineProbe({
        title: `chronyd accepts ${path}`,
        // Checks this file directly. A check of chrony.conf does not read sources.d, and the daemon later skips unknown
        // lines there (4.3, measured).
        run: ['sh', '-c', checkThroughPipe, 'sh', path],
        stderrNot: 'error|invalid|could not|fatal',
      }),
    ],
    probe: [
      unitActiveProbe(unit, 10),
      ...servers.map((server) =>
        defineProbe({
          // Does not check that the server responds, because a lab without internet access must still be deployable.
          title: `chronyd on ${host} asks ${server} for the time`,
          run: ['chronyc', '-N', '-c', 'sources', '-a'],
          stdout: `^[^,]*,[^,]*,${server.replaceAll('.', String.raw`\.`)},`,
          quote: '(?<=^.,.,)[^,]+',
          withinSeconds: 10,
        }),
      ),
    ],
  })
}
