/** A lab with one Proxmox VE node, and the VM "docker", which runs the application "shop". */
import { renderers } from '../../../renderers/index.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { renderLabFiles } from '../../definition/valid-lab.ts'
import type { LabValues } from '../../settings/lab-files.ts'
import { useAndClose } from '../../tools/closing.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { startTestBench, type TestBench } from '../bench.ts'

export const shopCompose = `services:
  web:
    image: shop/web:1.0
    restart: unless-stopped
    ports: ['8080:80']
    volumes: ['./web.conf:/etc/web.conf:ro']
  db:
    image: shop/db:1.0
    restart: unless-stopped
    volumes: ['data:/var/lib/db']
volumes:
  data:
`

export const appLabFiles = {
  'lab.yaml': 'name: apps\nplatform: proxmox\ndebian: 13\nmanagement: { network: lan }\npackages: install\n',
  'networks.yaml': 'lan: { carrier: physical, subnets: [192.0.2.0/24], bridge: vmbr0 }\n',
  'nodes/pve1.yaml': 'id: 1\naddresses: { lan: { port: eno1, address: 192.0.2.11, gateway: 192.0.2.1 } }\n',
  'guests/docker.yaml': 'type: vm\nvmid: 120\nnode: pve1\naddresses: { lan: 192.0.2.120 }\n',
  'services/apps.yaml': 'shop: { hosts: [docker] }\n',
  'apps/shop/compose.yaml': shopCompose,
  'apps/shop/web.conf': 'workers 1\n',
}

/** Removes the application. */
export const withoutShop = { 'services/apps.yaml': null, 'apps/shop/compose.yaml': null, 'apps/shop/web.conf': null }

/** Each change overrides files by path. Null removes a file. */
export function renderAppLab(...changes: readonly Readonly<Record<string, string | null>>[]): LabRendering {
  return renderLabFiles(Object.assign({}, appLabFiles, ...changes) as LabValues)
}

/** `folder` is the root folder of the host "docker", for the functions of simulated-docker.ts. */
type AppHostsUser = (bench: TestBench, folder: string) => Promise<void>

/** Nothing is deployed. The host has no Docker, unless the lab lacks `packages: install`. */
export function withAppHosts(rendering: LabRendering, use: AppHostsUser): Promise<void> {
  const started = startTestBench(rendering, 20, renderers, { proxmox: 'clustered' })
  return useAndClose(started, (bench) => use(bench, bench.lab.folder('docker')))
}

export function withDeployedApps(rendering: LabRendering, use: AppHostsUser): Promise<void> {
  return withAppHosts(rendering, async (bench, folder) => {
    await expectSuccess(bench.deploy(rendering))
    await use(bench, folder)
  })
}
