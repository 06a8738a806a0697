/**
 * Detects custom files that would lock quorate out of a host, such as an sshd on another port or for other users, or a
 * firewall that blocks SSH.
 */
import { serviceLabPath, type Host, type Lab, type LabPath, type HostAction } from '../renderer.ts'
import { isSshdConfigPath, parseSshdConfig } from '../shared/formats/parse-sshd-config.ts'
import { findSshdLockouts } from '../shared/sshd-lockouts.ts'
import { TemplateError } from '../shared/templates/template.ts'
import { findLoginUser } from '../shared/model/login-user.ts'
import { isIgnoredBySudo } from '../shared/access-paths.ts'
import { isFileLeftUnloaded } from '../shared/boot/next-boot-changes.ts'
import { unique } from '../shared/collections.ts'
import { collectFindings, type Reporter } from '../shared/model/findings.ts'
import { startAndReloadActions } from '../shared/units/systemd.ts'
import { hasNftInputHook, findNftRuleBlockingPort } from './nftables-analysis.ts'
import { listItemFiles } from './item-files.ts'
import { layersByName, renderCustomFile, customItems, type CustomItem } from './settings.ts'

/** A rendered file that affects access to a host, with the lab path that declares it. */
interface AccessFile {
  readonly host: Host
  readonly path: string
  readonly kind: AccessFileKind
  readonly text: string
  readonly at: LabPath
}

/** Reports each problem only for the first host that it affects. */
export function checkSshLockouts(report: Reporter, lab: Lab): void {
  const items = Object.entries(customItems(lab))
  const all = items.flatMap(([name, item]) => {
    const files = listAccessFiles(lab, name, item)
    checkLayer(report.at(name, 'layer'), name, item, files)
    return files
  })
  const byHost = Map.groupBy(all, ({ host }) => host)
  const findings = collectFindings(report.location, (hostReport) => {
    for (const host of Object.values(lab.hosts)) {
      const files = byHost.get(host) ?? []
      checkSshd(hostReport, lab, host, files)
      for (const file of files) checkFirewall(hostReport.about(file.at), lab, host, file)
      for (const file of files) checkKeys(hostReport.about(file.at), lab, host, file)
    }
  })
  const byProblem = Map.groupBy(findings, ({ rule, at }) => JSON.stringify([rule, at]))
  report.add([...byProblem.values()].map(([first]) => first!))
}

/** Skips files that fail to render, because those are reported elsewhere. */
function listAccessFiles(lab: Lab, name: string, item: CustomItem): readonly AccessFile[] {
  const files: AccessFile[] = []
  for (const { index, entry, path, hosts } of listItemFiles(lab, item)) {
    const kind = accessFileKind(path)
    if (kind === null) continue
    const at = serviceLabPath('custom', name, 'files', index)
    for (const host of hosts) {
      try {
        const pieces = renderCustomFile(lab, host, name, entry).filter((piece) => typeof piece === 'string')
        files.push({ host, path, kind, text: pieces.join(''), at })
      } catch (cause) {
        if (!(cause instanceof TemplateError)) throw cause
      }
    }
  }
  return files
}

type AccessFileKind = 'sshd' | 'keys' | 'sudoers' | 'firewall' | 'interfaces'

/** Classifies a file by how it affects access to the host. Null if it does not. */
function accessFileKind(path: string): AccessFileKind | null {
  if (isSshdConfigPath(path)) return 'sshd'
  if (/\/\.ssh\/authorized_keys2?$/.test(path)) return 'keys'
  if (/^\/etc\/sudoers(?:\.d\/[^/]+)?$/.test(path)) return 'sudoers'
  if (/^\/etc\/nftables(?:\.conf|\.d\/[^/]+)$/.test(path)) return 'firewall'
  if (/^\/etc\/(?:network\/interfaces(?:\.d\/[^/]+)?|systemd\/network\/[^/]+)$/.test(path)) return 'interfaces'
  return null
}

/** Files that control access must be in a rollout layer that goes to one host first and is verified there. */
function checkLayer(report: Reporter, name: string, item: CustomItem, files: readonly AccessFile[]): void {
  const file = files.find((each) => layersByName[item.layer] < layersByName[requiredLayer(each) ?? item.layer])
  if (file === undefined) return
  const message = `${file.path} controls access to the host, but "${name}" is in the layer "${item.layer}"`
  const help = `write "layer: ${requiredLayer(file)}", so that quorate deploys the file to one host first and checks that SSH still works`
  report.error('access-layer', message, help)
}

/** Returns the rollout layer that this kind of file must be in, or null if the user may choose the layer. */
function requiredLayer({ kind, text }: AccessFile): 'access' | 'interfaces' | null {
  if (kind === 'interfaces') return 'interfaces'
  return kind !== 'firewall' || hasNftInputHook(text) ? 'access' : null
}

function checkSshd(report: Reporter, lab: Lab, host: Host, files: readonly AccessFile[]): void {
  const lines = parseSshdConfig(files.filter(({ kind }) => kind === 'sshd'))
  for (const { severity, rule, line, effect, help } of findSshdLockouts(lab, host, lines)) {
    const at = files.find(({ path }) => path === line.path)?.at ?? report.location
    report.about(at)[severity ?? 'error'](rule, `with ${line.path}, sshd on ${host.name} ${effect}`, help)
  }
}

function checkFirewall(report: Reporter, { management }: Lab, host: Host, { kind, path, text }: AccessFile): void {
  if (kind !== 'firewall') return
  for (const port of [management.port, ...(management.otherPorts ?? [])]) {
    const rule = findNftRuleBlockingPort(text, port)
    if (rule === null) continue
    const message = `the rule "${rule}" in ${path} blocks port ${port}, which quorate uses to connect to ${host.name}`
    return report.error('firewall-port', message, `add "tcp dport ${port} accept" so that it applies before that rule`)
  }
}

/**
 * Detects only an authorized_keys file without any key. The deployer's public key is not in the lab, so its presence
 * cannot be checked.
 */
function checkKeys(report: Reporter, lab: Lab, host: Host, { path, text }: AccessFile): void {
  const user = findLoginUser(lab, host)
  const home = user === 'root' ? '/root' : `/home/${user}`
  const publicKeyPattern = /^[^#\n]*\b(?:ssh-|ecdsa-sha2-|sk-ssh-|sk-ecdsa-)\S+ [A-Za-z0-9+/]{40}/m
  if (path !== `${home}/.ssh/authorized_keys` || publicKeyPattern.test(text)) return
  const message = `${path} contains no public key, so quorate could not log in to ${host.name} as ${user}`
  report.error('no-key', message, 'add the public key that quorate uses')
}

/** The action to suggest for each kind of file. */
const loadActions: readonly (readonly [RegExp, HostAction])[] = [
  // A restart would flush the tables of other programs.
  [/^\/etc\/nftables/, { unit: 'nftables.service', do: 'reload' }],
  [/^\/etc\/iptables\/rules\.v[46]$/, { unit: 'netfilter-persistent.service', do: 'restart' }],
  [/^\/etc\/network\/interfaces/, { run: ['ifreload', '-a'] }],
  [/^\/etc\/systemd\/network\//, { unit: 'systemd-networkd.service', do: 'reload' }],
  [/^\/etc\/default\/ssh$/, { unit: 'ssh.service', do: 'restart' }],
]

/** Warns about a file that controls access, but that no step loads and therefore no step tests. */
export function checkFileLoaded(report: Reporter, name: string, path: string, acts: readonly HostAction[]): void {
  if (isIgnoredBySudo(path))
    return report.acceptableError('file-not-read', `sudo ignores ${path}`, 'use a file name without a dot')
  if (/^\/etc\/ssh\/sshd_config\.d\/[^/]+(?<!\.conf)$/.test(path)) {
    // A setting may name a banner or a key in that folder.
    const severity = /banner[^/]*$|\.(?:pub|pem)$/.test(path) ? 'warning' : 'acceptableError'
    return report[severity]('file-not-read', `sshd ignores ${path}`, 'use a file name that ends in ".conf"')
  }
  const [, action] = loadActions.find(([pattern]) => pattern.test(path)) ?? []
  if (action === undefined || !isFileLeftUnloaded(path, acts)) return
  // systemd refuses to reload an inactive unit, and Debian installs these units disabled.
  const added = 'unit' in action && action.do === 'reload' ? startAndReloadActions(action.unit) : [action]
  const line = unique([...acts, ...added].map(formatActionAsYaml)).join(', ')
  const message = `"${name}" does not load ${path}, so a mistake in it could lock you out at the next boot, when nothing rolls it back`
  const help = `write  onChange: [${line}]`
  report.warning('file-not-loaded', message, help)
}

function formatActionAsYaml(act: HostAction): string {
  if ('unit' in act) return `{ unit: ${act.unit}, do: ${act.do} }`
  return `{ run: [${act.run.map((word) => JSON.stringify(word)).join(', ')}] }`
}
