/**
 * The hosts' clocks. By chrony, and not by Debian's systemd-timesyncd: Proxmox VE installs it on its nodes, the two cannot be installed side by side,
 * and it has a checker and tells which servers it has.
 */
import { leftAsItIs } from '../shared/left-as-it-is.ts'
import {
  filesAndUnits,
  hostPlace,
  hostsOf,
  serviceOf,
  servicePlace,
  type Act,
  type Part,
  type PerHost,
  type Renderer,
} from '../renderer.ts'
import { template } from '../shared/templates/template.ts'
import { unitActive } from '../shared/units/unit-active.ts'
import { problems } from './problems.ts'
import sources from './quorate.sources.njk'
import schema from './schema.json' with { type: 'json' }
import type { TimeService } from './schema.ts'

export type TimeSettings = { readonly kind: 'node' | 'guest'; readonly servers: readonly string[] }

export const time: Renderer<TimeSettings> = {
  service: 'time',
  version: 1,
  schema,
  problems,
  settings(lab): PerHost<TimeSettings> {
    const service = serviceOf<TimeService>(lab, 'time')
    if (service === null) return {}
    const hosts = hostsOf(lab, service.hosts).filter(({ guest }) => guest?.type !== 'lxc')
    return Object.fromEntries(hosts.map(({ name, kind }) => [name, { kind, servers: service.servers }]))
  },
  parts: (host, mine) => [part(host, mine)],
  groups: () => [],
  transition: () => ({ kind: 'rolling' }),
  rollback: filesAndUnits,
  reader: leftAsItIs('/etc/chrony/chrony.conf', '/etc/chrony/sources.d/*'),
}

const unit = 'chrony.service'
const path = '/etc/chrony/sources.d/quorate.sources'
/** Not chronyc's "reload sources": that fails where the daemon does not run, and a step could not be taken back there. No clock jumps by it. */
const restart: Act = { unit, do: 'restart' }

function part(host: string, { kind, servers }: TimeSettings): Part {
  return {
    id: 'time',
    layer: 1,
    reach: 'host',
    files: [
      {
        path,
        mode: '0644',
        owner: 'root:root',
        store: 'disk',
        text: template(sources, { servers }),
        from: [servicePlace('time'), hostPlace({ name: host, kind })],
        onChange: {
          acts: [{ unit, do: 'enable' }, restart],
          interrupts: [],
          maxSeconds: 0,
        },
      },
    ],
    // The clock goes on being set, by the servers of Debian's own file.
    onRemove: { acts: [restart], interrupts: [], maxSeconds: 0 },
    needs: {
      packages: { chrony: '/usr/sbin/chronyd' },
      directories: ['/etc/chrony/sources.d'],
      // Debian lets only one of them be there (both provide and conflict with time-daemon).
      replaces: ['systemd-timesyncd'],
    },
    check: [
      {
        title: `chronyd accepts ${path}`,
        // By itself: asked for chrony.conf, it does not look into sources.d, and later passes over what it does not know there (4.3, measured).
        run: ['chronyd', '-p', '-f', path],
        exit: [0],
        stderrNot: 'error|invalid|could not|fatal',
        withinSeconds: 0,
      },
    ],
    probe: [
      unitActive(unit, 10),
      ...servers.map((server) => ({
        // Whether it answers is not asked: a lab without a way to the internet has its clocks all the same.
        title: `chronyd on ${host} asks ${server} for the time`,
        run: ['chronyc', '-N', '-c', 'sources', '-a'],
        exit: [0],
        stdout: `^[^,]*,[^,]*,${server.replaceAll('.', String.raw`\.`)},`,
        quote: '(?<=^.,.,)[^,]+',
        withinSeconds: 10,
      })),
    ],
  }
}
