/** Renderer for ZeroTier, which gives external users access to selected services in the lab. */
import { createReportOnlyReader } from '../shared/report-only-reader.ts'
import {
  networkAttachmentId,
  setDifference,
  hostLabPath,
  serviceLabPath,
  type PartActivation,
  type Group,
  type PerHost,
  type Renderer,
  type RollbackScope,
  type RolloutTransition,
  type HostAction,
  type HostEffect,
  type ManagedFile,
  type Part,
  type PartTask,
  type Probe,
  type ReloadCheck,
  type FileContent,
} from '../renderer.ts'
import {
  unitActiveProbe,
  stopAndDisableActions,
  daemonReloadAction,
  daemonReloadEffect,
} from '../shared/units/systemd.ts'
import flushed from '../shared/network/flushed.njk'
import { template } from '../shared/templates/template.ts'
import { definePart, defineProbe, defineFile } from '../shared/model/defaults.ts'
import { layers } from '../shared/model/part.ts'
import { nftFingerprint, nftSyntaxCheck, reloadNftUnit } from '../shared/network/nftables.ts'
import { zerotierNetworkFlows, zerotierSettingsByHost, type ZerotierSettings } from './settings.ts'
import { zerotierPrerequisites } from './installation.ts'
import membership from './membership.sh'
import { validateZerotierService, warnAboutMissingFailover } from './problems.ts'
import { zerotierRouterPart } from './router.ts'
import schema from './schema.json' with { type: 'json' }
import { zerotierInterfaceName } from './naming.ts'
import unitFile from './unit.njk'
import visitors from './visitors.njk'
import { compareVisitors, describeVisitorChanges } from './visitors.ts'

export const zerotier: Renderer<ZerotierSettings> = {
  service: 'zerotier',
  version: 1,
  schema,
  problems: validateZerotierService,
  groupProblems: warnAboutMissingFailover,
  flows: zerotierNetworkFlows,
  settings: zerotierSettingsByHost,
  parts,
  groups,
  transition,
  rollback,
  reloadCheck,
  effects: describeVisitorChanges,
  revokedAccess,
  reader: createReportOnlyReader('/var/lib/zerotier-one/local.conf'),
}

const unit = 'zerotier-one.service'
const homeDirectory = '/var/lib/zerotier-one'
const rulesPath = '/etc/quorate/visitors.nft'

function revokedAccess(before?: ZerotierSettings, after?: ZerotierSettings): readonly string[] {
  if (before?.visitors !== undefined)
    return compareVisitors(before.visitors, after?.visitors ?? []).map(
      ({ user, what }) => `${user} can still reach ${what}`,
    )
  const rules = setDifference(before?.accepts ?? [], after?.accepts ?? [])
  return rules.map((rule) => `visitors still have the rule: ${rule}`)
}

function parts(host: string, settings: ZerotierSettings): readonly Part[] {
  const { id, router } = settings
  const daemon = zerotierPart(host, settings)
  return router === undefined ? [daemon] : [daemon, zerotierRouterPart(id, router, daemon)]
}

function zerotierPart(host: string, settings: ZerotierSettings): Part {
  const { id, accepts } = settings
  const fingerprint = nftFingerprint(accepts)
  return definePart({
    id: 'zerotier',
    layer: layers.access,
    files: renderFiles(host, settings, fingerprint),
    // If it were started again, the daemon would rejoin the network without the table that filters its users.
    onRemove: { ...restartEffect(host), acts: [...stopAndDisableActions(unit), leaveNetworkAction(id)] },
    needs: zerotierPrerequisites(settings),
    check: [nftSyntaxCheck(rulesPath)],
    probe: [unitActiveProbe(unit, 30), loadedRulesProbe(fingerprint), joinedProbe(id)],
    task: membershipTask(settings),
  })
}

/** Only warns, because a new gateway cannot be authorized before a deployment has given it a member ID. */
function membershipTask({ id, routed = [], router }: ZerotierSettings): PartTask {
  const route = routed.length === 0 ? '' : `, and route ${routed.join(', ')} to ${router?.address ?? 'one gateway'}`
  const status = ['sh', '-c', membership.text, 'sh', id, route]
  const help = 'run "zerotier-cli listnetworks" on the host'
  return { title: 'checking the ZeroTier membership', status, run: status, retry: status, help }
}

function loadedRulesProbe(fingerprint: string): Probe {
  const title = `the table that is loaded lets in ${fingerprint}`
  return defineProbe({ title, ...loadedRulesQuery(fingerprint), quote: 'comment "lets in .*"' })
}

function loadedRulesQuery(fingerprint: string): ReloadCheck {
  return { run: ['nft', 'list', 'table', 'inet', 'quorate_visitors'], stdout: `comment "lets in ${fingerprint}"` }
}

/** The unit's reload only runs nft. An unchanged fingerprint proves nothing, because the old table has it too. */
function reloadCheck({ before, after, files }: PartActivation<ZerotierSettings>): ReloadCheck | null {
  if (before === null || after === null) return null
  const fingerprint = nftFingerprint(after.accepts)
  if (fingerprint === nftFingerprint(before.accepts)) return null

  const check: ReloadCheck = { ...loadedRulesQuery(fingerprint), isKernelOnly: true }
  // The ID and the subnets are also in the daemon's own files, so only the access list can change this file alone.
  return files.every(({ path }) => path === rulesPath) ? { ...check, isRecordsOnly: true } : check
}

function renderFiles(host: string, settings: ZerotierSettings, fingerprint: string): readonly ManagedFile[] {
  const { id, kind, subnets, avoided, accepts } = settings
  const from = [serviceLabPath('zerotier'), hostLabPath({ name: host, kind }, 'addresses')]
  const restart = restartEffect(host)
  const file = (path: string, text: FileContent, onChange = restart) => defineFile({ path, text, from, onChange })
  const values = { interface: zerotierInterfaceName(id), fingerprint, foreign: spoofedSourceMatches(subnets), accepts }
  const dropIn = template(unitFile, { rules: rulesPath, membership: membershipPath(id) })
  const nftablesDropInPath = '/etc/systemd/system/nftables.service.d/quorate-visitors.conf'
  // allowManaged makes this host ignore ZeroTier's routes to the lab's networks. External users need those routes,
  // but here they would divert the host's own traffic. The file format does not support comments.
  const networkConf = `allowManaged=${subnets.join(',')}\nallowGlobal=0\nallowDefault=0\nallowDNS=0\n`
  // The daemon changes the owner of everything in its directory to its own user.
  const owner = 'zerotier-one:zerotier-one'
  return [
    // A reload disconnects only visitors who have lost access.
    file(rulesPath, template(visitors, values), reloadNftUnit(unit)),
    file(`/etc/systemd/system/${unit}.d/quorate.conf`, dropIn),
    file(nftablesDropInPath, template(flushed, { rules: rulesPath }), daemonReloadEffect),
    { ...file(`${homeDirectory}/local.conf`, [localConf(avoided)]), owner },
    { ...file(`${homeDirectory}/networks.d/${id}.local.conf`, [networkConf]), owner },
  ]
}

/** Plain JSON without comments, because the daemon exits on anything else. */
function localConf({ subnets, interfaces }: ZerotierSettings['avoided']): string {
  const physical = Object.fromEntries(subnets.map((subnet) => [subnet, { blacklist: true }]))
  return `${JSON.stringify({ physical, settings: { interfacePrefixBlacklist: interfaces } }, null, 2)}\n`
}

/** Matches packets whose source address is outside the ZeroTier subnets and must therefore be spoofed. */
function spoofedSourceMatches(subnets: readonly string[]): readonly string[] {
  return (['ip', 'ip6'] as const).map((family) => {
    const familySubnets = subnets.filter((subnet) => subnet.includes(':') === (family === 'ip6')).toSorted()
    if (familySubnets.length > 0) return `${family} saddr != { ${familySubnets.join(', ')} }`
    return `meta nfproto ${family === 'ip' ? 'ipv4' : 'ipv6'}`
  })
}

/** The daemon stores a network's state in this file, and is a member of every network that has one. */
function membershipPath(id: string): string {
  return `${homeDirectory}/networks.d/${id}.conf`
}

function leaveNetworkAction(id: string): HostAction {
  return { run: ['sh', '-c', `rm -f "\${QUORATE_ROOT-}${membershipPath(id)}"`] }
}

/** Authorization on the controller is a manual step, and rollouts do not wait for it. */
function joinedProbe(id: string): Probe {
  const run = ['zerotier-cli', 'listnetworks']
  return defineProbe({ title: `it has joined ${id}`, run, stdout: `^200 listnetworks ${id} `, withinSeconds: 30 })
}

function restartEffect(host: string, first: readonly HostAction[] = []): HostEffect {
  const acts: HostAction[] = [daemonReloadAction, ...first, { unit, do: 'enable' }, { unit, do: 'restart' }]
  return { acts, interrupts: [memberId(host)], maxSeconds: 30 }
}

function memberId(host: string): string {
  return `zerotier@${host}`
}

/** A rollout keeps one gateway up. Users can switch to that gateway only if an address follows the router. */
function groups(byHost: PerHost<ZerotierSettings>): readonly Group[] {
  const hosts = Object.entries(byHost)
  if (hosts.length === 0) return []
  const members = hosts.map(([host, { id, over }]) => ({
    id: memberId(host),
    host,
    votes: 1,
    needs: over.length > 0 ? [over.map((network) => networkAttachmentId(network, host))] : [],
    provides: [],
    up: [unitActiveProbe(unit, 30), joinedProbe(id)],
  }))
  const minimum = Math.min(1, hosts.length - 1)
  const group: Group = { id: 'zerotier', kind: 'pool', minimum, soakSeconds: 5, members, agree: [] }
  const help = hosts[0]?.[1].failoverHelp
  return [help === undefined ? group : { ...group, noFailover: { help } }]
}

/** The daemon stays in every network that it has ever joined, so it must leave the old one when the ID changes. */
function transition(before: PerHost<ZerotierSettings>, after: PerHost<ZerotierSettings>): RolloutTransition {
  const effects: Record<string, Record<string, HostEffect>> = {}
  for (const [host, { id }] of Object.entries(after)) {
    const previousId = before[host]?.id ?? id
    const leave: readonly HostAction[] = [{ unit, do: 'stop' }, leaveNetworkAction(previousId)]
    if (previousId !== id) effects[host] = { zerotier: restartEffect(host, leave) }
  }
  return Object.keys(effects).length === 0 ? { kind: 'rolling' } : { kind: 'rolling', effects }
}

/**
 * A rollback must also remove a newly created membership file. Otherwise the daemon would stay in that network, without
 * the nftables table that filters its users.
 */
function rollback({ after }: PartActivation<ZerotierSettings>): RollbackScope {
  return { state: ['nftables'], created: after === null ? [] : [{ path: membershipPath(after.id), unit }] }
}
