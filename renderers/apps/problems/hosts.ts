/** What a host needs to run Docker. */
import {
  defaultDebianRelease,
  hostDefinitionFile,
  isHostSelected,
  isManagedHost,
  runsProxmox,
  type Finding,
  type Guest,
  type Host,
} from '../../renderer.ts'
import { acceptableErrorFinding, errorFinding, warningFinding, type Reporter } from '../../shared/model/findings.ts'
import { joinWithAnd } from '../../shared/words.ts'
import type { AppDefinition } from '../definitions.ts'

/** Reports at the host's first application. A guest with `os: other` gets the same error as for any other service. */
export function checkHost(report: Reporter, host: Host, apps: readonly AppDefinition[]): void {
  const locate = ({ name, entry }: AppDefinition) =>
    report.at(
      name,
      'hosts',
      entry.hosts.findIndex((each) => isHostSelected(host, [each])),
    ).location
  const add = (finding: Finding) => report.add([{ ...finding, subject: host.name }])
  const [first] = apps
  if (first === undefined || !isManagedHost(host)) return

  if (runsProxmox(host)) {
    const message = `${host.name} is a Proxmox VE node, and Docker's firewall rules can cut its guests off the network`
    return report.add(
      apps.map((app) =>
        errorFinding('app-on-proxmox-node', locate(app), message, 'run the application in a guest, preferably a VM'),
      ),
    )
  }

  if (host.guest?.type === 'lxc') {
    const finding = findMissingFeatures(host, host.guest, locate(first))
    if (finding !== null) add(finding)
  }
  if (host.guest?.os === undefined && (host.debian ?? defaultDebianRelease) < 13) {
    const message = `${host.name} runs Debian 12, whose own Compose is version 1, but applications need version 2 or later`
    const help = `use Debian 13, and write  debian: 13  in ${hostDefinitionFile(host)}, or install docker-ce and docker-compose-plugin from Docker's own repository`
    add(warningFinding('app-host-release-old', locate(first), message, help))
  }
}

/** The manual of pct says that Docker needs both features, and that only an unprivileged container has keyctl. Without nesting, no container starts. */
function findMissingFeatures(host: Host, { create, vmid, node }: Guest, at: Finding['at']): Finding | null {
  const rule = 'app-container-features'
  const file = hostDefinitionFile(host)
  if (create === undefined) {
    const message = `${host.name} is a container, in which Docker needs the features nesting and keyctl`
    const help = `if container ${vmid} on ${node} lacks them under Options → Features, enable them, and reboot it`
    return warningFinding(rule, at, message, help)
  }

  const { features = ['nesting'], privileged = false } = create
  const missing = (privileged ? ['nesting'] : ['nesting', 'keyctl']).filter((feature) => !features.includes(feature))
  if (missing.length === 0) return null
  const message = `${host.name} is a container, in which Docker also needs ${joinWithAnd(missing)}`
  const help = `write  features: [${[...features, ...missing].join(', ')}]  under "create" in ${file}`
  return (missing.includes('nesting') ? acceptableErrorFinding : warningFinding)(rule, at, message, help)
}
