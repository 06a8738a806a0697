/** Tells the files that ship with quorate from those that the lab's settings or the user's own text produce. */

interface ServiceFile {
  /** The absolute path on the host. */
  readonly path: string
  readonly service: string
}

/** A test compares these with the scripts that the renderers copy. */
const programPaths = [
  /^\/etc\/quorate\/(?!apps\/).*\.(?:py|sh)$/,
  /^\/(?:usr\/local\/sbin\/quorate-app|etc\/systemd\/system\/quorate-apps\.service)$/,
  /^\/etc\/(?:keepalived|rancher\/k3s)\/quorate-[^/]+\.sh$/,
  /^\/etc\/wireguard\/[^/]+\.d\/(?:start|stop|sync)\.sh$/,
  /^\/etc\/(?:haproxy\/acme-placeholders\.sh|nut\/quorate-handle-event)$/,
]

/** True for a script or unit that ships with quorate, and whose text does not depend on the lab's settings. */
export function isQuorateProgram({ path, service }: ServiceFile): boolean {
  return service !== 'custom' && programPaths.some((pattern) => pattern.test(path))
}

/** True for the file that tells quorate's program about an application. Most of it repeats the application's files. */
export function isApplicationDefinition({ path, service }: ServiceFile): boolean {
  return service === 'apps' && /^\/etc\/quorate\/apps\/[^/]+\.conf$/.test(path)
}

export function isQuorateUnit({ path, service }: ServiceFile): boolean {
  return service !== 'custom' && path.startsWith('/etc/systemd/system/quorate-')
}

/** True for the file that tells quorate's health check what to watch. */
export function isHealthTargetList({ path }: Pick<ServiceFile, 'path'>): boolean {
  return path === '/etc/quorate/promises.json'
}

/** True for the files that say what a host's own firewall accepts. */
export function isFirewallRuleset({ path }: Pick<ServiceFile, 'path'>): boolean {
  return /^\/etc\/quorate\/firewall\.(?:\w+\.)?nft$/.test(path)
}
