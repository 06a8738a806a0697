/** Renderer for the firewall, which writes nftables rules on every host that it covers. */
import {
  filteredFlowId,
  hostLabPath,
  noEffect,
  serviceLabPath,
  setDifference,
  type HostEffect,
  type PacketFilter,
  type Part,
  type PerHost,
  type Probe,
  type Renderer,
  type RolloutTransition,
  type FileContent,
} from '../renderer.ts'
import flushed from '../shared/network/flushed.njk'
import { template } from '../shared/templates/template.ts'
import { unitActiveProbe, stopAndDisableActions } from '../shared/units/systemd.ts'
import { unique } from '../shared/collections.ts'
import { layers } from '../shared/model/part.ts'
import { defineProbe, defineFile, definePart } from '../shared/model/defaults.ts'
import { reloadNftUnit, nftFingerprint, nftSyntaxCheck } from '../shared/network/nftables.ts'
import { parseNftAcceptRules, listClosedOpenings } from './accept-rules.ts'
import { dockerPortsUnit, listDockerPortsFiles } from './docker-proxy/files.ts'
import { describeOpenedPublishedPorts } from './effects.ts'
import { findPortForwardConflicts } from './forwards/problems.ts'
import { portForwardFlows } from './forwards/routes.ts'
import { forwardRulesPath, portForwardPart } from './forwards/part.ts'
import { sshdExemptionPart } from './forwards/sshd-exemption.ts'
import open from './firewall.njk'
import { formatFirewallFlowsAsYaml } from './flow-snippet.ts'
import { validateFirewallService } from './problems.ts'
import {
  describeContainers,
  describePublishedPortFilter,
  publishedPortStatements,
  publishedRulesPath,
} from './published-ports.ts'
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
  effects: describeOpenedPublishedPorts,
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

/** A glob, because nft accepts an include pattern that matches nothing but rejects a missing file (tested: 1.0.6). */
const shutPattern = '/etc/quorate/firewall.shut.nf[t]'

/** Existing connections survive a reload, because both the old and the new rules accept established ones first. */
const reloadRules = reloadNftUnit(unit)

function parts(host: string, settings: FirewallSettings): readonly Part[] {
  const result = settings.isUnfiltered === true ? [] : filterParts(host, settings)
  if (settings.forwards !== undefined) result.push(portForwardPart(host, settings.forwards))
  if (settings.sshForwardSources !== undefined) result.push(sshdExemptionPart(settings.sshForwardSources))
  return result
}

/**
 * Deploys the same accept rules in two files, and the chain includes both:
 * - The first file is deployed at the start of the rollout, and allows the new traffic.
 * - The second file is deployed at the end, replaces the old rules and blocks all other traffic.
 * In between, every host accepts both the old and the new traffic.
 */
function filterParts(host: string, settings: FirewallSettings): Part[] {
  const { kind, accepts, neededFlows = {} } = settings
  const from = [serviceLabPath('firewall'), hostLabPath({ name: host, kind }, 'addresses')]
  const file = (path: string, text: FileContent, onChange = reloadRules) => defineFile({ path, text, from, onChange })
  const published = settings.published === undefined ? [] : publishedPortStatements(accepts, settings.published)
  const containers = settings.published === undefined ? null : describeContainers(settings.published)
  const fingerprint = nftFingerprint([...accepts, ...published])
  const dockerUnit = containers === null ? null : dockerPortsUnit
  const needs = { packages: { nftables: '/usr/sbin/nft' }, directories: [] }
  const check = [nftSyntaxCheck(openPath)]
  const opening = definePart({
    id: 'firewall.open',
    layer: layers.allowing,
    files: [
      file(openPath, template(open, { accepts, fingerprint, shutPattern, published, containers })),
      file(`/etc/systemd/system/${unit}`, template(unitFile, { openPath, dockerUnit })),
      file('/etc/systemd/system/nftables.service.d/quorate-firewall.conf', template(flushed, { rules: openPath })),
      ...(dockerUnit === null ? [] : listDockerPortsFiles(unit).map(([path, text]) => file(path, text))),
    ],
    onRemove: { ...noEffect, acts: stopAndDisableActions(unit) },
    afterwards: 'this host accepts every connection again',
    needs,
    check,
    probe: [unitActiveProbe(unit, 10), loadedTableProbe(`lets in ${fingerprint}`)],
  })
  const interrupts = unique(Object.values(neededFlows)).map((service) => filteredFlowId(service, host))
  const files = [file(shutPath, template(shut, { accepts, fingerprint, openPath }), { ...reloadRules, interrupts })]
  if (containers !== null) {
    files.push(file(publishedRulesPath, template(shut, { accepts: published, fingerprint, openPath })))
    files.push(file(dockerPath, template(shut, { accepts: [], fingerprint, openPath })))
  }
  const probe = [loadedTableProbe(`shuts out ${fingerprint}`)]
  // Removal needs no action, because the part "firewall.open" is removed first, which deletes the nftables table.
  const closing = definePart({
    id: closingPart,
    layer: layers.revoking,
    files,
    onRemove: noEffect,
    needs,
    check,
    probe,
  })
  return [opening, closing]
}

function loadedTableProbe(comment: string): Probe {
  return defineProbe({
    title: `the table that is loaded ${comment}`,
    run: ['nft', 'list', 'table', 'inet', 'quorate_filter'],
    stdout: `comment "${comment}"`,
    quote: 'comment "(?:lets in|shuts out) .*"',
  })
}

/**
 * A service is not interrupted if only the rules for its own flows change, because those follow its definition, or only
 * those for published ports.
 */
function transition(before: PerHost<FirewallSettings>, after: PerHost<FirewallSettings>): RolloutTransition {
  const effects: Record<string, Record<string, HostEffect>> = {}
  for (const [host, next] of Object.entries(after)) {
    const old = before[host]
    if (old === undefined || next.neededFlows === undefined) continue
    const titles = Object.keys({ ...old.neededFlows, ...next.neededFlows })
    const isOwnRule = (rule: string) => titles.some((title) => rule.endsWith(`comment "${title}"`))
    const changed = [...setDifference(old.accepts, next.accepts), ...setDifference(next.accepts, old.accepts)]
    const isChanged = changed.length > 0 || JSON.stringify(old.published) !== JSON.stringify(next.published)
    if (isChanged && changed.every(isOwnRule)) effects[host] = { [closingPart]: reloadRules }
  }
  return Object.keys(effects).length === 0 ? { kind: 'rolling' } : { kind: 'rolling', effects }
}

function packetFilter({ accepts, published, docker }: FirewallSettings): PacketFilter {
  return {
    closingPart,
    isEnforced: loadedTableProbe('shuts out [0-9a-f]+'),
    rules: parseNftAcceptRules(accepts),
    ...describePublishedPortFilter(published, docker),
  }
}
