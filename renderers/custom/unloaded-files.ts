/** Warns about files that control access, but that no step loads and therefore no step tests. */
import { serviceLabPath, warningFinding, type Finding, type HostAction } from '../renderer.ts'
import { isIgnoredBySudo, isNftablesPath, isSshdUnitAction } from '../shared/access-paths.ts'
import { customFileDestinationPath, type CustomFileSetDefinition } from './settings.ts'

interface FileLoader {
  reads(path: string): boolean
  /** The action to suggest. */
  readonly action: HostAction
  /** Whether an action may load the file. Any unknown program or unit with a fitting name is assumed to. */
  mayLoad(act: HostAction): boolean
}

const loaders: readonly FileLoader[] = [
  {
    reads: isNftablesPath,
    // A restart would flush the tables of other programs.
    action: { unit: 'nftables.service', do: 'reload' },
    mayLoad: (act) => mayReload(act, /nft|firewall/),
  },
  {
    reads: (path) => /^\/etc\/iptables\/rules\.v[46]$/.test(path),
    action: { unit: 'netfilter-persistent.service', do: 'restart' },
    mayLoad: (act) => mayReload(act, /netfilter|ip6?tables|firewall/),
  },
  {
    reads: (path) => /^\/etc\/network\/interfaces(?:\.d\/[^/]+)?$/.test(path),
    action: { run: ['ifreload', '-a'] },
    mayLoad: (act) => mayReload(act, /ifreload|ifup|networking/),
  },
  {
    reads: (path) => /^\/etc\/systemd\/network\/.*\.net(?:work|dev)\b/.test(path),
    action: { unit: 'systemd-networkd.service', do: 'reload' },
    mayLoad: (act) => mayReload(act, /networkd|networkctl/),
  },
  {
    reads: (path) => path === '/etc/default/ssh',
    action: { unit: 'ssh.service', do: 'restart' },
    mayLoad: (act) => ('run' in act ? mayReload(act, /restart ssh/) : isSshdUnitAction(act, ['restart'])),
  },
]

export function findUnloadedAccessFiles(name: string, item: CustomFileSetDefinition): readonly Finding[] {
  const acts = item.onChange ?? []
  const paths = item.files.map(customFileDestinationPath)
  return paths.flatMap((path, index) => {
    const at = serviceLabPath('custom', name, 'files', index)
    if (isIgnoredBySudo(path))
      return [warningFinding('file-not-read', at, `sudo ignores ${path}`, 'use a file name without a dot')]
    if (/^\/etc\/ssh\/sshd_config\.d\/[^/]+(?<!\.conf)$/.test(path))
      return [warningFinding('file-not-read', at, `sshd ignores ${path}`, 'use a file name that ends in ".conf"')]
    const loader = loaders.find((candidate) => candidate.reads(path))
    if (loader === undefined || acts.some((act) => loader.mayLoad(act) || restartsOwnUnit(act, paths))) return []
    const message = `"${name}" does not load ${path}, so a mistake in it could lock you out at the next boot, when nothing rolls it back`
    const line = [...new Set([...acts, ...withStart(loader.action)].map(formatActionAsYaml))].join(', ')
    return [warningFinding('file-not-loaded', at, message, `write: onChange: [${line}]`)]
  })
}

/** "start" and "enable" do not count, because they leave a running unit alone. Neither does "nft -c". */
function mayReload(act: HostAction, names: RegExp): boolean {
  if ('unit' in act) return isReloadOrRestart(act.do) && names.test(act.unit)
  const command = act.run.join(' ')
  if (/^(?:\S*\/)?(?:nft (?:-c|--check|list)|systemctl (?:enable|start) )/.test(command)) return false
  return names.test(command) || /^\/(?:usr\/local|etc|opt|root)\//.test(command)
}

/** A unit that the item deploys may load the item's other files. */
function restartsOwnUnit(act: HostAction, paths: readonly string[]): boolean {
  return 'unit' in act && isReloadOrRestart(act.do) && paths.includes(`/etc/systemd/system/${act.unit}`)
}

function isReloadOrRestart(verb: string): boolean {
  return verb === 'reload' || verb === 'restart'
}

/** systemd refuses to reload an inactive unit. */
function withStart(act: HostAction): readonly HostAction[] {
  return 'unit' in act && act.do === 'reload' ? [{ ...act, do: 'start' }, act] : [act]
}

function formatActionAsYaml(act: HostAction): string {
  if ('unit' in act) return `{ unit: ${act.unit}, do: ${act.do} }`
  return `{ run: [${act.run.map((word) => JSON.stringify(word)).join(', ')}] }`
}
