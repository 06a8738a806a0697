/** Debian 13's packages of Docker on a simulated host. Their programs are the test double in bin/docker. */
import { appendFileSync, chmodSync, existsSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import type { HostConfigBundle } from '../bundle/rendering.ts'
import { simStateFolder, writeFileLines, writeWithFolders } from './host-folder.ts'
import { enableSimulatedUnit } from './install-debian.ts'

const unit = 'docker.service'

/** With the program of each. */
const packages = {
  'docker.io': '/usr/sbin/dockerd',
  containerd: '/usr/bin/containerd',
  'docker-cli': '/usr/bin/docker',
  'docker-compose': '/usr/libexec/docker/cli-plugins/docker-compose',
}

/**
 * Makes the packages available to the simulated apt. They are installed if a part names them, or if the host has
 * applications and `isPrepared` says that its administrator has seen to Docker. A reused folder is left as it is.
 */
export function provideSimulatedDocker(folder: string, { parts }: HostConfigBundle, isPrepared: boolean): void {
  const sim = join(folder, simStateFolder)
  if (existsSync(join(sim, 'docker'))) return

  mkdirSync(join(sim, 'docker'))
  for (const [name, path] of Object.entries(packages))
    writeFileLines(join(sim, 'archive', name), [`path ${path}`, ...(name === 'docker.io' ? [`unit ${unit}`] : [])])
  const certificates = join(sim, 'archive/ca-certificates')
  if (!existsSync(certificates)) writeFileLines(certificates, [])

  const hasApplications = parts.some(({ application }) => application !== undefined)
  if (existsSync(join(sim, 'dpkg/docker.io')) || (hasApplications && isPrepared)) installSimulatedDocker(folder)
}

/** Creates the external networks and volumes of the host's applications, as its administrator would have. */
export function provideExternalDockerObjects(folder: string, { parts }: HostConfigBundle): void {
  const applications = parts.flatMap(({ application }) => application ?? [])
  const mounts = applications.flatMap(({ services }) => services).flatMap((service) => service.mounts)
  const objects = {
    network: applications.flatMap(({ externalNetworks }) => externalNetworks),
    volume: mounts.filter(({ kind }) => kind === 'external').map(({ source }) => source),
  }

  // The format is that of bin/docker.d/store.awk.
  for (const [kind, names] of Object.entries(objects))
    for (const name of names.filter((each) => /^[\w.-]+$/.test(each)))
      appendFileSync(join(folder, simStateFolder, 'docker/objects'), `${kind}\t${name}\tName\t${name}\n`)
}

/** The daemon starts at the next boot. */
export function installSimulatedDocker(folder: string): void {
  for (const [name, path] of Object.entries(packages)) {
    writeWithFolders(join(folder, path), '#!/bin/sh\n')
    chmodSync(join(folder, path), 0o755)
    writeFileLines(join(folder, simStateFolder, 'dpkg', name), ['ii'])
  }
  mkdirSync(join(folder, 'var/lib/docker'), { recursive: true })
  writeFileLines(join(folder, 'lib/systemd/system', unit), ['[Install]', 'WantedBy=multi-user.target'])
  enableSimulatedUnit(folder, unit)
}
