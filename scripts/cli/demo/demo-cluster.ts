/** The demo's simulated hosts, and a deployer that connects to them. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Renderer } from '../../../renderers/renderer.ts'
import { defaultDebianRelease } from '../../../renderers/shared/model/lab.ts'
import { storageKind } from '../../../renderers/shared/guests/disks.ts'
import { parseGuestKey, parseGuestLines } from '../../../renderers/shared/guests/keys.ts'
import { isSafeFilePath } from '../../lib/bundle/file-rules.ts'
import { hasOwnPaths, listHostFolders, parentFolder } from '../../lib/bundle/folders.ts'
import type { LabRendering } from '../../lib/bundle/rendering.ts'
import type { Clock } from '../../lib/clock.ts'
import { runDeployment } from '../../lib/deploy/deploy.ts'
import type { DeployEvent } from '../../lib/hosts/event.ts'
import type { DeployOutcome } from '../../lib/engine/outcome.ts'
import { listServicePartRisks } from '../../lib/bundle/risks.ts'
import { pregenerateFakeSecrets } from '../../lib/secrets/fake-secrets.ts'
import { listJumpHosts } from '../../lib/rollout/planner-options.ts'
import { debianCodenames } from '../../lib/rehearsal/machines/image.ts'
import { omitCeph, substituteGuestSources } from '../../lib/rehearsal/adapt-rendering.ts'
import { provideGuestImages } from '../../lib/simulator/guest-prerequisites.ts'
import { readFileLines, simStateFolder, writeFileLines } from '../../lib/simulator/host-folder.ts'
import { startSimulatedLab, type SimulatedLab, type SimulatedLabOptions } from '../../lib/simulator/lab.ts'
import { createSimulatedDeployer } from '../../lib/simulator/deployer.ts'
import { stripChecksDemoCannotSimulate } from './unsimulated-services.ts'

/**
 * Simulated time runs this many times faster than real time. Measured in simulated time, soak periods and deadlines are
 * as long as on real hosts.
 */
export const demoClockSpeedFactor = 24

export interface DemoCluster {
  readonly clock: Clock
  /** The folder that serves as a host's root directory. */
  folder(host: string): string
  /** Deploys the rendering to the simulated hosts, and calls `report` for each event. */
  deploy(target: LabRendering, report: (event: DeployEvent) => void): Promise<DeployOutcome>
  close(): Promise<void>
}

/**
 * Starts one simulated host in `folder` for each host of the rendering. With 'configured', they already have the rendered
 * files, as if configured by hand, and only the `uncreatedGuests` do not exist yet. With 'bare', they have only the
 * operating system, with the `installedNetworks`.
 */
export async function startDemoCluster(
  rendering: LabRendering,
  renderers: readonly Renderer[],
  folder: string,
  hosts: 'configured' | 'bare',
  start: Pick<SimulatedLabOptions, 'installedNetworks' | 'uncreatedGuests'> = {},
): Promise<DemoCluster> {
  // Generate throwaway values, because a demo must not use real secrets.
  const secrets = await pregenerateFakeSecrets(rendering.secrets)
  // No test double has the checksum of a real release, so the hosts start with their programs.
  const options = { rendering, folder, pace: demoClockSpeedFactor, manualInstalls: 'all', ...start } as const
  const lab = await startSimulatedLab(hosts === 'bare' ? options : { ...options, configured: secrets })
  const { defaults } = createSimulatedDeployer(lab, rendering, 'demo')
  let runs = 0
  return {
    clock: lab.clock,
    folder: (host) => lab.folder(host),
    deploy: (target, report) => {
      provideGuestStorages(lab, rendering, target)
      provideFolders(lab, rendering, target)
      provideDebianReleases(lab, rendering)
      return runDeployment({
        ...defaults,
        target: stripChecksDemoCannotSimulate(substituteGuestSources(omitCeph(target, renderers))),
        renderers,
        secrets,
        acceptOutage: listServicePartRisks(target).map(({ id }) => id),
        acceptLoss: 'all',
        deployLast: listJumpHosts(target),
        report,
        token: `demo-${(runs += 1)}`,
      })
    },
    close: () => lab.close(),
  }
}

/** A node needs its release to choose the package sources for "repository". */
function provideDebianReleases(lab: SimulatedLab, { hosts }: LabRendering): void {
  for (const { host, debian = defaultDebianRelease } of Object.values(hosts).filter(({ kind }) => kind === 'node'))
    writeFileSync(join(lab.folder(host), 'etc/os-release'), `VERSION_CODENAME=${debianCodenames[debian]}\n`)
}

/** The real hosts may have folders that the lab needs but does not create, such as the mount point of a disk. */
function provideFolders(lab: SimulatedLab, { hosts }: LabRendering, target: LabRendering): void {
  for (const host of Object.keys(hosts)) {
    const bundle = target.hosts[host]
    const plain = bundle?.parts.filter(hasOwnPaths).flatMap(({ needs }) => needs.directories) ?? []
    for (const path of [...plain, ...listHostFolders(bundle).map(parentFolder)].filter(isSafeFilePath))
      mkdirSync(join(lab.folder(host), path), { recursive: true })
  }
}

/** A lab may use storages that it does not create, such as the installer's local-zfs. The nodes get them, and the images. */
function provideGuestStorages(lab: SimulatedLab, { hosts }: LabRendering, target: LabRendering): void {
  const storages: string[] = []
  for (const { storage, settings = [] } of Object.values(target.guests ?? {})) {
    storages.push(storage ?? '')
    for (const [key, id] of parseGuestLines(settings.join('\n')))
      if (parseGuestKey(key).kind === storageKind) storages.push(id)
  }
  if (storages.length === 0) return
  for (const { host } of Object.values(hosts).filter(({ kind }) => kind === 'node')) {
    const file = join(lab.folder(host), simStateFolder, 'storages')
    writeFileLines(file, [...readFileLines(file), 'local-lvm', ...storages])
    provideGuestImages(lab.folder(host), target)
  }
}
