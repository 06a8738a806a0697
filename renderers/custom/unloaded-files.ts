/** Warns about files that control access, but that no step loads and therefore no step tests. */
import { serviceLabPath, warningFinding, type Finding, type HostAction } from '../renderer.ts'
import { isIgnoredBySudo } from '../shared/access-paths.ts'
import { isFileLeftUnloaded } from '../shared/boot/next-boot-changes.ts'
import { unique } from '../shared/collections.ts'
import { customFileDestinationPath, type CustomFileSetDefinition } from './settings.ts'

/** The action to suggest for each kind of file. */
const loadActions: readonly (readonly [RegExp, HostAction])[] = [
  // A restart would flush the tables of other programs.
  [/^\/etc\/nftables/, { unit: 'nftables.service', do: 'reload' }],
  [/^\/etc\/iptables\/rules\.v[46]$/, { unit: 'netfilter-persistent.service', do: 'restart' }],
  [/^\/etc\/network\/interfaces/, { run: ['ifreload', '-a'] }],
  [/^\/etc\/systemd\/network\//, { unit: 'systemd-networkd.service', do: 'reload' }],
  [/^\/etc\/default\/ssh$/, { unit: 'ssh.service', do: 'restart' }],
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
    const [, action] = loadActions.find(([pattern]) => pattern.test(path)) ?? []
    if (action === undefined || !isFileLeftUnloaded(path, acts)) return []
    const message = `"${name}" does not load ${path}, so a mistake in it could lock you out at the next boot, when nothing rolls it back`
    const line = unique([...acts, ...withStart(action)].map(formatActionAsYaml)).join(', ')
    return [
      warningFinding(
        'file-not-loaded',
        at,
        message,
        `a step loads only a file that changes, so edit the file too when you write  onChange: [${line}]`,
      ),
    ]
  })
}

/** systemd refuses to reload an inactive unit, and Debian installs these units disabled. */
function withStart(act: HostAction): readonly HostAction[] {
  return 'unit' in act && act.do === 'reload' ? [{ ...act, do: 'enable' }, { ...act, do: 'start' }, act] : [act]
}

function formatActionAsYaml(act: HostAction): string {
  if ('unit' in act) return `{ unit: ${act.unit}, do: ${act.do} }`
  return `{ run: [${act.run.map((word) => JSON.stringify(word)).join(', ')}] }`
}
