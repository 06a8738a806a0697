/** keepalived: virtual routers, and other addresses that move, by VRRP over unicast. */
import { addressThere } from '../shared/network/address-there.ts'
import {
  filesAndUnits,
  hostPlace,
  movingPlace,
  servicePlace,
  type Part,
  type PerHost,
  type Renderer,
  type Text,
} from '../renderer.ts'
import { template } from '../shared/templates/template.ts'
import { unitActive } from '../shared/units/unit-active.ts'
import { unitGone } from '../shared/units/unit-gone.ts'
import { flows } from './flows.ts'
import { told } from './given-up.ts'
import { groups } from './groups.ts'
import instanceOf from './instance.njk'
import conf from './keepalived.conf.njk'
import { indented } from './own-lines.ts'
import { problems } from './problems.ts'
import schema from './schema.json' with { type: 'json' }
import { path, settings, type Instance, type KeepalivedSettings } from './settings.ts'
import { transition } from './transition.ts'
import { unitFiles } from './unit-files.ts'

export const keepalived: Renderer<KeepalivedSettings> = {
  service: 'keepalived',
  version: 1,
  schema,
  problems,
  flows,
  settings,
  parts,
  groups,
  transition,
  rollback: filesAndUnits,
  routing: (network, _outside, nodes, detours = false) => ({
    service: {
      routers: { [network]: { network, id: 10, ...(detours ? { missed: 7 } : {}), priorities: prioritiesOf(nodes) } },
    },
  }),
  reader: async () => (await import('./read.ts')).reader,
}

/** 1 is the lowest. */
function prioritiesOf(hosts: readonly string[]): PerHost<number> {
  return Object.fromEntries(hosts.map((host, index) => [host, Math.max(1, 250 - index * 10)]))
}

const unit = 'keepalived.service'

function parts(host: string, mine: KeepalivedSettings): readonly Part[] {
  const { kind, instances } = mine
  const node = { name: host, kind }
  const from = [
    ...[...new Set(instances.map((one) => one.router))].map((router) => servicePlace('keepalived', 'routers', router)),
    ...[...new Set(instances.map((one) => one.network))].flatMap((network) => [
      ...[...new Set(instances.filter((one) => one.network === network).map(({ held }) => held))].map((held) =>
        movingPlace(network, held),
      ),
      hostPlace(node, 'addresses', network),
    ]),
  ]
  return [
    {
      id: 'keepalived',
      layer: 3,
      reach: 'host',
      files: [
        {
          path,
          mode: '0640',
          owner: 'root:root',
          store: 'disk',
          text: textOf(host, mine),
          from,
          syntax: {
            comments: '#!',
            inline: true,
            indents: true,
            between: ' ',
            order: 'lines',
            form: 'keepalived.conf',
          },
          onChange: { acts: told, interrupts: [], maxSeconds: 1 },
        },
        ...unitFiles(mine, from),
      ],
      onRemove: {
        acts: unitGone(unit),
        interrupts: [...new Set(instances.map((one) => `keepalived.${one.router}@${host}`))],
        maxSeconds: 5,
      },
      needs: { packages: { keepalived: '/usr/sbin/keepalived' }, directories: ['/etc/keepalived'] },
      check: [
        {
          // keepalived -t answers 0 for a file that is not there.
          title: `${path} is there and not empty`,
          run: ['test', '-s', path],
          exit: [0],
          withinSeconds: 0,
        },
        {
          title: `keepalived accepts ${path}`,
          run: ['keepalived', '-t', '-f', path],
          ...(mine.own === true ? own : { exit: [0], stderrNot: 'error|warn|unknown|invalid|ignor|truncat|deprecat' }),
          withinSeconds: 0,
        },
      ],
      probe: [unitActive(unit, 10), ...instances.map((one) => addressThere(one.source, one.interface, 10))],
    },
  ]
}

/** It runs all the same with scripts of anybody, which it names a violation (6). */
const own = { exit: [0, 6], stderrNot: 'error|unknown|invalid|ignor|truncat|not found' }

function textOf(host: string, { own: isOwn, lines = [], instances }: KeepalivedSettings): Text {
  const additions = isOwn !== true
  return [
    ...template(conf, { additions, host, lines: indented(lines), units: unitsOf(instances) }),
    ...instances.flatMap((one) => template(instanceOf, { additions, ...withHole(one) })),
  ]
}

/** All that is asked for, by the name of its script. */
function unitsOf(instances: readonly Instance[]) {
  const units = new Set(instances.flatMap(({ answering = [] }) => answering))
  return [...units].toSorted().map((name) => ({ name, script: scriptOf(name) }))
}

function scriptOf(name: string): string {
  return name.replace(/\.service$/, '')
}

function withHole({ answering = [], ...instance }: Instance) {
  const { name, called = name, lines = [] } = instance
  const known = { missed: null, ...instance, called, lines: indented(lines), scripts: answering.map(scriptOf) }
  if (instance.password === null) return { ...known, password: null }
  return { ...known, password: { secret: instance.password, kind: 'vrrp-password', half: 'whole' } }
}
