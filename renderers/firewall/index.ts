/** Renderer for the firewall, which writes nftables rules on every host that it covers. */
import { createHash } from 'node:crypto'
import {
  filteredFlowId,
  hostLabPath,
  noEffect,
  serviceLabPath,
  type HostEffect,
  type ManagedFile,
  type PacketFilter,
  type Part,
  type PerHost,
  type LabPath,
  type Probe,
  type Renderer,
  type RolloutTransition,
  type FileContent,
} from '../renderer.ts'
import flushed from '../shared/network/flushed.njk'
import { template } from '../shared/templates/template.ts'
import { systemdUnitActiveProbe } from '../shared/units/unit-active-probe.ts'
import { stopAndDisableUnitActions } from '../shared/units/stop-and-disable.ts'
import { unique } from '../shared/collections.ts'
import { layers } from '../shared/model/part.ts'
import { defineProbe, defineFile } from '../shared/model/defaults.ts'
import { parseNftAcceptRules } from './accept-rules.ts'
import { publishedPortStatements } from './docker.ts'
import { findPortForwardConflicts } from './forwards/conflicts.ts'
import { portForwardFlows } from './forwards/flows.ts'
import { forwardRulesPath, portForwardPart } from './forwards/part.ts'
import { sshdExemptionPart } from './forwards/sshd-exemption.ts'
import open from './firewall.njk'
import { formatFirewallFlowsAsYaml } from './flow-snippet.ts'
import { validateFirewallService } from './problems.ts'
import { listClosedOpenings } from './revoked-access.ts'
import schema from './schema.json' with { type: 'json' }
import {
  firewallHostsAndOwnFlows,
  userDefinedFirewallFlows,
  firewallSettingsByHost,
  type FirewallSettings,
} from './settings.ts'
import shut from './shut.njk'
import unitFile from './unit.njk'

export const firewall: Renderer<FirewallSettings> = {
  service: 'firewall',
  version: 1,
  schema,
  problems: validateFirewallService,
  flows: portForwardFlows,
  flowProblems: findPortForwardConflicts,
  filtering: firewallHostsAndOwnFlows,
  listedFlows: userDefinedFirewallFlows,
  packetFilter,
  revokedAccess: listClosedOpenings,
  flowSnippet: formatFirewallFlowsAsYaml,
  settings: firewallSettingsByHost,
  parts,
  groups: () => [],
  transition,
  rollback: ({ files }) => ({
    state: files.some(({ path }) => path === forwardRulesPath) ? ['nftables', 'sysctl'] : ['nftables'],
  }),
}

const unit = 'quorate-firewall.service'
const closingPart = 'firewall.shut'
const openPath = '/etc/quorate/firewall.nft'
const dockerPath = '/etc/quorate/firewall.docker.nft'
const shutPath = '/etc/quorate/firewall.shut.nft'
/**
 * A glob, because nft accepts an include pattern that matches nothing but rejects a missing file (tested with 1.0.6).
 */
const shutPattern = '/etc/quorate/firewall.shut.nf[t]'

function parts(host: string, settings: FirewallSettings): readonly Part[] {
  return [
    ...(settings.isUnfiltered === true ? [] : filterParts(host, settings)),
    ...(settings.forwards === undefined ? [] : [portForwardPart(host, settings.forwards)]),
    ...(settings.sshForwardSources === undefined ? [] : [sshdExemptionPart(settings.sshForwardSources)]),
  ]
}

/**
 * Deploys the same accept rules in two files, and the chain includes both:
 * - The first file is deployed at the start of the rollout, and allows the new traffic.
 * - The second file is deployed at the end, replaces the old rules and blocks all other traffic.
 * In between, every host accepts both the old and the new traffic.
 */
function filterParts(host: string, { kind, accepts, docker, neededFlows = {} }: FirewallSettings): readonly Part[] {
  const interrupts = unique(Object.values(neededFlows)).map((service) => filteredFlowId(service, host))
  const from = [serviceLabPath('firewall'), hostLabPath({ name: host, kind }, 'addresses')]
  const published = docker === undefined ? [] : publishedPortStatements(accepts)
  const lookalikes = docker?.lookalikes ?? []
  const notFromLab = lookalikes.map((name) => `iifname != "${name}" `).join('')
  const dockerValues = { docker: docker !== undefined, published, lookalikes, notFromLab }
  const fingerprint = createHash('sha256')
    .update([...accepts, ...published].join('\n'))
    .digest('hex')
    .slice(0, 16)
  const common = { reach: 'host', needs: { packages: { nftables: '/usr/sbin/nft' }, directories: [] } } as const
  return [
    {
      ...common,
      id: 'firewall.open',
      layer: layers.allowing,
      files: [
        configFile(openPath, template(open, { accepts, fingerprint, shutPattern, ...dockerValues }), from),
        configFile(`/etc/systemd/system/${unit}`, template(unitFile, { openPath }), from),
        configFile(
          '/etc/systemd/system/nftables.service.d/quorate-firewall.conf',
          template(flushed, { rules: openPath }),
          from,
        ),
      ],
      onRemove: { acts: stopAndDisableUnitActions(unit), interrupts: [], maxSeconds: 0 },
      afterwards: 'this host accepts every connection again',
      check: [syntaxCheck],
      probe: [systemdUnitActiveProbe(unit, 10), loadedTableProbe(`lets in ${fingerprint}`)],
    },
    {
      ...common,
      id: closingPart,
      layer: layers.revoking,
      files: [
        {
          ...configFile(shutPath, template(shut, { accepts, fingerprint, openPath }), from),
          onChange: { ...reloadRules, interrupts },
        },
        ...(docker === undefined
          ? []
          : [configFile(dockerPath, template(shut, { accepts: published, fingerprint, openPath }), from)]),
      ],
      // No action is needed, because the part "firewall.open" is removed first, which deletes the nftables table.
      onRemove: noEffect,
      check: [syntaxCheck],
      probe: [loadedTableProbe(`shuts out ${fingerprint}`)],
    },
  ]
}

/** A service is not interrupted if only the rules for its own flows change, because those follow its definition. */
function transition(before: PerHost<FirewallSettings>, after: PerHost<FirewallSettings>): RolloutTransition {
  const harmlessChanges = Object.entries(after).filter(([host, next]) => {
    const old = before[host]
    if (old === undefined || next.neededFlows === undefined) return false
    const titles = Object.keys({ ...old.neededFlows, ...next.neededFlows })
    const [oldRules, newRules] = [new Set(old.accepts), new Set(next.accepts)]
    const changed = [...old.accepts, ...next.accepts].filter((rule) => oldRules.has(rule) !== newRules.has(rule))
    return changed.length > 0 && changed.every((rule) => titles.some((title) => rule.endsWith(`comment "${title}"`)))
  })
  if (harmlessChanges.length === 0) return { kind: 'rolling' }
  return {
    kind: 'rolling',
    effects: Object.fromEntries(harmlessChanges.map(([host]) => [host, { [closingPart]: reloadRules }])),
  }
}

function packetFilter({ accepts }: FirewallSettings): PacketFilter {
  return { closingPart, isEnforced: loadedTableProbe('shuts out [0-9a-f]+'), rules: parseNftAcceptRules(accepts) }
}

/**
 * Existing connections survive a reload, because both the old and the new rules accept established connections first.
 */
const reloadRules: HostEffect = {
  acts: [
    { run: ['systemctl', 'daemon-reload'] },
    { unit, do: 'enable' },
    { unit, do: 'start' },
    { unit, do: 'reload' },
  ],
  interrupts: [],
  maxSeconds: 0,
}

const syntaxCheck: Probe = defineProbe({
  title: `nftables accepts ${openPath}`,
  run: ['nft', '-c', '-f', openPath],
})

function loadedTableProbe(comment: string): Probe {
  return defineProbe({
    title: `the table that is loaded ${comment}`,
    run: ['nft', 'list', 'table', 'inet', 'quorate_filter'],
    stdout: `comment "${comment}"`,
    quote: 'comment "(?:lets in|shuts out) .*"',
  })
}

function configFile(path: string, text: FileContent, from: readonly LabPath[]): ManagedFile {
  return defineFile({ path, text, from, onChange: reloadRules })
}
