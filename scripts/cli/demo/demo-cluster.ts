/** The demo's simulated hosts, and a deployer that connects to them. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Renderer } from '../../../renderers/renderer.ts'
import { defaultDebianRelease } from '../../../renderers/shared/model/lab.ts'
import { storageKind } from '../../../renderers/shared/guests/disks.ts'
import { parseGuestKey, parseGuestLines } from '../../../renderers/shared/guests/keys.ts'
import type { LabRendering } from '../../lib/bundle/rendering.ts'
import { stripChecksDemoCannotSimulate } from './unsimulated-services.ts'
import type { Clock } from '../../lib/clock.ts'
import { runDeployment } from '../../lib/deploy/deploy.ts'
import type { DeployEvent } from '../../lib/hosts/event.ts'
import { parseKnownHosts } from '../../lib/ssh/known-hosts.ts'
import type { DeployOutcome } from '../../lib/engine/outcome.ts'
import { listServicePartRisks } from '../../lib/bundle/risks.ts'
import { defaultDeployOptions } from '../../lib/engine/request.ts'
import { pregenerateFakeSecrets } from '../../lib/secrets/sources.ts'
import { listJumpHosts } from '../../lib/rollout/planner-options.ts'
import { debianCodenames } from '../../lib/rehearsal/debian-codenames.ts'
import { omitCeph } from '../../lib/rehearsal/machines/omit-ceph.ts'
import { simStateFolder } from '../../lib/simulator/install-debian.ts'
import { startSimulatedLab, type SimulatedLab } from '../../lib/simulator/lab.ts'
import { substituteGuestSources } from '../../lib/rehearsal/substitute-guest-sources.ts'
import { createSshConnector } from '../../lib/ssh/connector.ts'

/**
 * Simulated time runs this many times faster than real time. Measured in simulated time, soak periods and deadlines are
 * as long as on real hosts.
 */
export const demoClockSpeedFactor = 24

export interface DemoCluster {
  readonly clock: Clock
  /** Deploys the rendering to the simulated hosts, and calls `report` for each event. */
  deploy(target: LabRendering, report: (event: DeployEvent) => void): Promise<DeployOutcome>
  close(): Promise<void>
}

/**
 * Starts one simulated host in `folder` for each host of the rendering. With 'configured', they already have the rendered
 * files, as if configured by hand. With 'bare', they have only the operating system.
 */
export async function startDemoCluster(
  rendering: LabRendering,
  renderers: readonly Renderer[],
  folder: string,
  hosts: 'configured' | 'bare',
): Promise<DemoCluster> {
  // Generate throwaway values, because a demo must not use real secrets.
  const secrets = await pregenerateFakeSecrets(rendering.secrets)
  const lab = await startSimulatedLab({
    rendering,
    folder,
    pace: demoClockSpeedFactor,
    ...(hosts === 'bare' ? {} : { configured: secrets }),
  })
  const routes = Object.fromEntries(Object.values(rendering.hosts).map(({ host, way }) => [host, way]))
  const connect = createSshConnector({
    routes,
    knownHosts: parseKnownHosts(lab.knownHosts),
    identity: { privateKey: lab.privateKey },
    dial: lab.dial,
    // The timeout is generous, because both ends of the connection are in this process and a slow login only means a
    // busy machine. An unreachable host is detected in simulated time instead.
    connectMs: 120_000,
  })
  let runs = 0
  return {
    clock: lab.clock,
    deploy: (target, report) => {
      provideGuestStorages(lab, rendering, target)
      provideDebianReleases(lab, rendering)
      return runDeployment({
        target: stripChecksDemoCannotSimulate(substituteGuestSources(omitCeph(target, renderers))),
        renderers,
        secrets,
        commit: null,
        apply: true,
        ...defaultDeployOptions,
        acceptOutage: listServicePartRisks(target).map(({ id }) => id),
        acceptLoss: 'all',
        deployLast: listJumpHosts(target),
        connect,
        clock: lab.clock,
        report,
        owner: 'demo',
        run: 'demo',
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

/** A lab may use storages that it does not create, such as the installer's local-zfs. The simulated nodes get them. */
function provideGuestStorages(lab: SimulatedLab, { hosts }: LabRendering, { guests = {} }: LabRendering): void {
  const storages = Object.values(guests).flatMap(({ storage, settings = [] }) => [
    storage ?? '',
    ...[...parseGuestLines(settings.join('\n'))].flatMap(([key, id]) =>
      parseGuestKey(key).kind === storageKind ? [id] : [],
    ),
  ])
  if (storages.length === 0) return
  for (const { host } of Object.values(hosts).filter(({ kind }) => kind === 'node'))
    writeFileSync(join(lab.folder(host), simStateFolder, 'storages'), `${storages.join('\n')}\n`)
}
