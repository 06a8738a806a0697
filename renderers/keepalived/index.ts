/** Renderer for keepalived, which runs virtual routers and other virtual IPs with unicast VRRP. */
import { interfaceAddressProbe } from '../shared/network/address-probe.ts'
import {
  filesAndUnitsRollback,
  hostLabPath,
  virtualIpLabPath,
  serviceLabPath,
  type Part,
  type PerHost,
  type Renderer,
  type FileContent,
} from '../renderer.ts'
import { template } from '../shared/templates/template.ts'
import { systemdUnitActiveProbe } from '../shared/units/unit-active-probe.ts'
import { stopAndDisableUnitActions } from '../shared/units/stop-and-disable.ts'
import { unique } from '../shared/collections.ts'
import { definePart, defineFile, defineProbe } from '../shared/model/defaults.ts'
import { layers } from '../shared/model/part.ts'
import { keepalivedNetworkFlows } from './flows.ts'
import { keepalivedReloadActions } from './removed-routers.ts'
import { keepalivedAvailabilityGroups } from './groups.ts'
import instanceOf from './instance.njk'
import conf from './keepalived.conf.njk'
import { indentKeepalivedLines } from './custom-lines.ts'
import { validateKeepalivedService } from './problems.ts'
import schema from './schema.json' with { type: 'json' }
import { keepalivedConfPath, keepalivedSettingsByHost, type VrrpInstance, type KeepalivedSettings } from './settings.ts'
import { keepalivedRolloutStrategy } from './transition.ts'
import { findUnheldVirtualIps } from './unheld-addresses.ts'
import { keepalivedUnitFiles } from './unit-files.ts'

export const keepalived: Renderer<KeepalivedSettings> = {
  service: 'keepalived',
  version: 1,
  schema,
  problems: validateKeepalivedService,
  flowProblems: findUnheldVirtualIps,
  flows: keepalivedNetworkFlows,
  settings: keepalivedSettingsByHost,
  parts,
  groups: keepalivedAvailabilityGroups,
  transition: keepalivedRolloutStrategy,
  rollback: filesAndUnitsRollback,
  routing: (network, _outside, nodes, detours = false) => ({
    service: {
      routers: {
        [network]: { network, id: 10, ...(detours ? { missed: 7 } : {}), priorities: descendingPriorities(nodes) },
      },
    },
  }),
  reader: async () => (await import('./read.ts')).keepalivedImportReader,
}

/** The lowest valid priority is 1. */
function descendingPriorities(hosts: readonly string[]): PerHost<number> {
  return Object.fromEntries(hosts.map((host, index) => [host, Math.max(1, 250 - index * 10)]))
}

const unit = 'keepalived.service'

function parts(host: string, settings: KeepalivedSettings): readonly Part[] {
  const { kind, instances } = settings
  const node = { name: host, kind }
  const from = [
    ...unique(instances.map((instance) => instance.router)).map((router) =>
      serviceLabPath('keepalived', 'routers', router),
    ),
    ...unique(instances.map((instance) => instance.network)).flatMap((network) => [
      ...unique(instances.filter((instance) => instance.network === network).map(({ held }) => held)).map((vipName) =>
        virtualIpLabPath(network, vipName),
      ),
      hostLabPath(node, 'addresses', network),
    ]),
  ]
  return [
    definePart({
      id: 'keepalived',
      layer: layers.infrastructure,
      files: [
        defineFile({
          path: keepalivedConfPath,
          mode: '0640',
          text: renderConfig(host, settings),
          from,
          syntax: {
            comments: '#!',
            inline: true,
            indents: true,
            between: ' ',
            order: 'lines',
            form: 'keepalived.conf',
          },
          onChange: { acts: keepalivedReloadActions, interrupts: [], maxSeconds: 1 },
        }),
        ...keepalivedUnitFiles(settings, from),
      ],
      onRemove: {
        acts: stopAndDisableUnitActions(unit),
        interrupts: unique(instances.map((instance) => `keepalived.${instance.router}@${host}`)),
        maxSeconds: 5,
      },
      needs: { packages: { keepalived: '/usr/sbin/keepalived' }, directories: ['/etc/keepalived'] },
      check: [
        defineProbe({
          // "keepalived -t" exits with 0 if the file is missing.
          title: `${keepalivedConfPath} is there and not empty`,
          run: ['test', '-s', keepalivedConfPath],
        }),
        {
          title: `keepalived accepts ${keepalivedConfPath}`,
          run: ['keepalived', '-t', '-f', keepalivedConfPath],
          ...(settings.own === true
            ? customConfCheck
            : { exit: [0], stderrNot: 'error|warn|unknown|invalid|ignor|truncat|deprecat' }),
          withinSeconds: 0,
        },
      ],
      probe: [
        systemdUnitActiveProbe(unit, 10),
        ...instances.map((instance) => interfaceAddressProbe(instance.source, instance.interface, 10)),
      ],
    }),
  ]
}

/** Exit code 6 reports a script security violation. It is accepted because keepalived runs anyway. */
const customConfCheck = { exit: [0, 6], stderrNot: 'error|unknown|invalid|ignor|truncat|not found' }

function renderConfig(host: string, { own: isCustom, lines = [], instances }: KeepalivedSettings): FileContent {
  const additions = isCustom !== true
  return [
    ...template(conf, { additions, host, lines: indentKeepalivedLines(lines), units: trackedUnits(instances) }),
    ...instances.flatMap((instance) => template(instanceOf, { additions, ...instanceTemplateValues(instance) })),
  ]
}

/** Returns all units that the instances track, each with the name of its tracking script. */
function trackedUnits(instances: readonly VrrpInstance[]) {
  const units = new Set(instances.flatMap(({ answering = [] }) => answering))
  return [...units].toSorted().map((name) => ({ name, script: trackScriptName(name) }))
}

function trackScriptName(name: string): string {
  return name.replace(/\.service$/, '')
}

function instanceTemplateValues({ answering = [], ...instance }: VrrpInstance) {
  const { name, called = name, lines = [] } = instance
  const values = {
    missed: null,
    ...instance,
    called,
    lines: indentKeepalivedLines(lines),
    scripts: answering.map(trackScriptName),
  }
  if (instance.password === null) return { ...values, password: null }
  return { ...values, password: { secret: instance.password, kind: 'vrrp-password', half: 'whole' } }
}
