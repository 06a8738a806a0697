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
import { unique, compareStrings } from '../shared/collections.ts'
import { hasNftInputHook } from './nftables-analysis.ts'
import { layersByName } from './settings.ts'

/** Files that are commonly written by hand, each with its validation command and the actions to run when it changes. */
const commonFiles: readonly {
  readonly path: string
  readonly layer: keyof typeof layersByName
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

interface FileOnHost extends RunningHostFile {
  readonly host: string
  readonly path: string
}

function readService(hosts: readonly RunningHost[], lab: Lab): ImportedService {
  const importable: FileOnHost[] = []
  const remarks: ImportRemark[] = []
  for (const { name: host, files: found } of hosts)
    for (const [path, file] of Object.entries(found)) {
      const reason = reasonNotImported(file)
      if (reason === null) importable.push({ ...file, host, path })
      else remarks.push({ at: { host, path, line: 0 }, message: `this file was not imported, because ${reason}` })
    }
  const files: Record<string, string> = {}
  const items: Record<string, Json> = {}
  const sorted = importable.toSorted((a, b) => compareStrings(a.path, b.path))
  for (const [path, samePath] of Map.groupBy(sorted, (file) => file.path)) {
    const isShared = isOnAllNodes(samePath, lab) && unique(samePath.map(({ text }) => text)).length === 1
    // An entry of services/custom.yaml has a single mode and owner, so each combination gets its own entry.
    const byAccess = Map.groupBy(samePath, ({ mode, owner }) => `${mode} ${owner}`)
    for (const [index, sameAccess] of [...byAccess.values()].entries()) {
      items[itemName(path, index)] = buildItem(sameAccess, lab)
      for (const { host, text } of sameAccess) files[`${isShared ? 'nodes' : host}${path}`] = text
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

function buildItem(files: readonly FileOnHost[], lab: Lab): Json {
  const { path, mode, owner } = files[0]!
  const { layer = 'router', check, acts = [] } = commonFiles.find((entry) => globToRegExp(entry.path).test(path)) ?? {}
  const isFirewall = path === '/etc/nftables.conf' && files.some(({ text }) => hasNftInputHook(text))
  return {
    title: `${path}, as it was found`,
    hosts: isOnAllNodes(files, lab) ? ['nodes'] : files.map(({ host }) => host),
    layer: isFirewall ? 'access' : layer,
    files: [mode === '0644' && owner === 'root:root' ? path : { path, mode, owner }],
    ...(check !== undefined && { check: [{ title: `${check[0]} accepts ${path}`, run: check }] }),
    ...(acts.length > 0 && { onChange: acts }),
  }
}

/** Whether there are several nodes, and exactly these hosts have the file. */
function isOnAllNodes(files: readonly FileOnHost[], lab: Lab): boolean {
  const nodes = Object.values(lab.hosts).filter(({ kind }) => kind === 'node')
  const hosts = files.map(({ host }) => host)
  return nodes.length > 1 && nodes.length === hosts.length && nodes.every(({ name }) => hosts.includes(name))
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
  return new RegExp(`^${path.replaceAll('.', String.raw`\.`).replaceAll('*', '[^/]+')}$`)
}
