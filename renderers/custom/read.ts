/** Imports files that no other service writes, unchanged, into lab/files/ and lab/services/custom.yaml. */
import type {
  HostAction,
  Json,
  Lab,
  ImportReader,
  ImportedService,
  ImportRemark,
  RunningHostFile,
  RunningHost,
} from '../renderer.ts'
import { unique } from '../shared/collections.ts'
import { hasNftInputHook } from './nftables-analysis.ts'
import { rolloutLayerNumbersByName } from './settings.ts'

/** Files that are commonly written by hand, each with its validation command and the actions to run when it changes. */
const commonFiles: readonly {
  readonly path: string
  readonly layer: keyof typeof rolloutLayerNumbersByName
  readonly check?: readonly string[]
  readonly acts: readonly HostAction[]
}[] = [
  { path: '/etc/cron.d/*', layer: 'monitoring', acts: [] },
  {
    path: '/etc/haproxy/haproxy.cfg',
    layer: 'monitoring',
    check: ['haproxy', '-c', '-f', '/etc/haproxy/haproxy.cfg'],
    acts: [{ unit: 'haproxy.service', do: 'reload' }],
  },
  { path: '/etc/modprobe.d/*.conf', layer: 'router', acts: [] },
  { path: '/etc/modules-load.d/*.conf', layer: 'router', acts: [] },
  { path: '/etc/motd', layer: 'monitoring', acts: [] },
  {
    path: '/etc/nftables.conf',
    layer: 'router',
    check: ['nft', '-c', '-f', '/etc/nftables.conf'],
    acts: [{ unit: 'nftables.service', do: 'reload' }],
  },
  {
    path: '/etc/prometheus/prometheus.yml',
    layer: 'monitoring',
    check: ['promtool', 'check', 'config', '/etc/prometheus/prometheus.yml'],
    acts: [{ unit: 'prometheus.service', do: 'reload' }],
  },
  { path: '/etc/ssh/sshd_config.d/*.conf', layer: 'access', acts: [{ unit: 'ssh.service', do: 'reload' }] },
  { path: '/etc/sysctl.conf', layer: 'router', acts: [{ unit: 'systemd-sysctl.service', do: 'restart' }] },
  { path: '/etc/sysctl.d/*.conf', layer: 'router', acts: [{ unit: 'systemd-sysctl.service', do: 'restart' }] },
  { path: '/etc/systemd/system/*.d/*.conf', layer: 'router', acts: [{ run: ['systemctl', 'daemon-reload'] }] },
  { path: '/etc/systemd/system/*.service', layer: 'router', acts: [{ run: ['systemctl', 'daemon-reload'] }] },
  { path: '/etc/systemd/system/*.timer', layer: 'router', acts: [{ run: ['systemctl', 'daemon-reload'] }] },
]

/** These formats contain no secrets: sshd_config(5), sysctl.d(5), modprobe.d(5), modules-load.d(5). */
const secretFreePaths = [
  '/etc/modprobe.d/*.conf',
  '/etc/modules-load.d/*.conf',
  '/etc/ssh/sshd_config.d/*.conf',
  '/etc/sysctl.conf',
  '/etc/sysctl.d/*.conf',
]

export const customFilesImportReader: ImportReader = {
  paths: commonFiles.map(({ path }) => path),
  plain: secretFreePaths,
  takesRest: true,
  service: readService,
}

interface FileOnHost {
  readonly host: string
  readonly path: string
  readonly file: RunningHostFile
}

function readService(hosts: readonly RunningHost[], lab: Lab): ImportedService {
  const all = hosts.flatMap(({ name: host, files }) =>
    Object.entries(files).map(([path, file]): FileOnHost => ({ host, path, file })),
  )
  const remarks = all.flatMap(({ host, path, file }): readonly ImportRemark[] => {
    const reason = reasonNotImported(file)
    return reason === null
      ? []
      : [{ at: { host, path, line: 0 }, message: `this file was not imported, because ${reason}` }]
  })
  const importable = all.filter(({ file }) => reasonNotImported(file) === null)
  const files: Record<string, string> = {}
  const items: Record<string, Json> = {}
  for (const path of unique(importable.map((entry) => entry.path)).toSorted()) {
    // An entry of services/custom.yaml has a single mode and owner, so each combination gets its own entry.
    const samePath = importable.filter((entry) => entry.path === path)
    for (const [index, access] of unique(samePath.map(modeAndOwner)).entries()) {
      const sameAccess = samePath.filter((entry) => modeAndOwner(entry) === access)
      items[itemName(path, index)] = buildItem(path, sameAccess, lab)
      for (const { host, file } of sameAccess) files[`${sourceFolder(host, path, samePath, lab)}${path}`] = file.text
    }
  }
  return { service: Object.keys(items).length === 0 ? null : items, files, remarks }
}

/** Returns why the file cannot be stored in a lab unchanged, or null if it can. */
function reasonNotImported({ text, mode }: RunningHostFile): string | null {
  if (text === '') return 'it is empty'
  if (!text.endsWith('\n')) return 'its last line does not end with a newline'
  return /^0[0-7]{3}$/.test(mode) ? null : `quorate does not support the file mode ${mode}`
}

function modeAndOwner({ file }: FileOnHost): string {
  return `${file.mode} ${file.owner}`
}

function buildItem(path: string, hostFiles: readonly FileOnHost[], lab: Lab): Json {
  const [first] = hostFiles
  const commonFile = commonFiles.find((entry) => globToRegExp(entry.path).test(path))
  const isFirewall =
    commonFile?.path === '/etc/nftables.conf' && hostFiles.some(({ file }) => hasNftInputHook(file.text))
  const { mode = '0644', owner = 'root:root' } = first?.file ?? {}
  const hasDefaultAccess = mode === '0644' && owner === 'root:root'
  const acts = (commonFile?.acts ?? []) as readonly Json[]
  return {
    title: `${path}, as it was found`,
    hosts: hostSelector(
      hostFiles.map(({ host }) => host),
      lab,
    ),
    layer: isFirewall ? 'access' : (commonFile?.layer ?? 'router'),
    files: [hasDefaultAccess ? path : { path, mode, owner }],
    ...(commonFile?.check === undefined
      ? {}
      : { check: [{ title: `${commonFile.check[0]} accepts ${path}`, run: commonFile.check }] }),
    ...(acts.length === 0 ? {} : { onChange: acts }),
  }
}

function hostSelector(hosts: readonly string[], lab: Lab): readonly string[] {
  const nodes = Object.values(lab.hosts).filter(({ kind }) => kind === 'node')
  const isAllNodes = nodes.length === hosts.length && nodes.every(({ name }) => hosts.includes(name))
  return isAllNodes && nodes.length > 1 ? ['nodes'] : hosts
}

/**
 * Returns the folder in lab/files/ for the source: "nodes" if all nodes have the same file, otherwise the host name.
 */
function sourceFolder(host: string, path: string, hostFiles: readonly FileOnHost[], lab: Lab): string {
  const isSame = new Set(hostFiles.map(({ file }) => file.text)).size === 1
  const [group] = hostSelector(
    hostFiles.map((entry) => entry.host),
    lab,
  )
  return isSame && group === 'nodes' && hostFiles.every((entry) => entry.path === path) ? 'nodes' : host
}

function itemName(path: string, index: number): string {
  const name = path
    .replace(/^\/(?:etc\/)?/, '')
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, '-')
    .replace(/^[^a-z]+/, '')
  return `${name.slice(0, 36).replace(/-$/, '')}${index === 0 ? '' : `-${index + 1}`}`
}

function globToRegExp(path: string): RegExp {
  return new RegExp(
    `^${path
      .split('*')
      .map((part) => part.replaceAll('.', String.raw`\.`))
      .join('[^/]+')}$`,
  )
}
