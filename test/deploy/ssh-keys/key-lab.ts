/** Two simulated nodes of a cluster, and two guests that quorate has created. Only wiki has files. */
import { existsSync, readFileSync } from 'node:fs'
import ssh2 from 'ssh2'
import { renderers } from '../../../renderers/index.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { queryLabDriftStatus } from '../../../scripts/lib/procedures/status/drift.ts'
import { formatLabStatus } from '../../../scripts/lib/review/text/lab-state-text.ts'
import { isAuthorizedRootKey } from '../../../scripts/lib/simulator/authorized-keys.ts'
import { writeWithFolders } from '../../../scripts/lib/simulator/host-folder.ts'
import { hostFilePath, type TestBench } from '../../deployment/bench.ts'
import { formatContainer, guestLabYaml, renderGuestLab } from '../../deployment/labs/guest-lab.ts'

export const keyLabYaml = `${guestLabYaml}packages: install\n`
export const everywhere: readonly string[] = ['pve1', 'pve2', 'shop', 'wiki']
export const rootKeyFile = '/root/.ssh/authorized_keys'

export function renderKeyLab(sshd: object | null, more: Readonly<Record<string, string | null>> = {}): LabRendering {
  return renderGuestLab({
    'lab.yaml': keyLabYaml,
    'services/hosts.yaml': 'network: public\nhosts: [nodes, wiki]\n',
    'guests/shop.yaml': formatContainer(120, 'pve2', ''),
    'services/sshd.yaml': sshd === null ? null : JSON.stringify(sshd),
    ...more,
  })
}

export const forRoot = (hosts: readonly string[], ...root: readonly unknown[]): object => ({ hosts, keys: { root } })

export function readDeployerKey({ lab }: TestBench): string {
  const key = ssh2.utils.parseKey(lab.privateKey)
  if (key instanceof Error) throw key
  return `${key.type} ${key.getPublicSSH().toString('base64')} deployer`
}

export function readHostFile(bench: TestBench, host: string, path: string): string {
  const file = hostFilePath(bench, host, path)
  return existsSync(file) ? readFileSync(file, 'utf8') : ''
}

export function appendLine(bench: TestBench, host: string, path: string, line: string): void {
  writeWithFolders(hostFilePath(bench, host, path), `${readHostFile(bench, host, path)}${line}\n`)
}

export async function showStatus(bench: TestBench, lab: LabRendering): Promise<string> {
  return formatLabStatus(await queryLabDriftStatus(lab, [], bench.connect, {}, false, renderers), Date.now())
}

/** The hosts whose test double of sshd would let root in with this key. */
export function listHostsAccepting({ lab }: TestBench, key: string, hosts = everywhere): readonly string[] {
  return hosts.filter((host) => isAuthorizedRootKey(lab.folder(host), key.split(' ')[1]!))
}
