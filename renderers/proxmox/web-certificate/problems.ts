import {
  errorFinding,
  keyErrorFinding,
  serviceDefinition,
  serviceLabPath,
  type Finding,
  type Lab,
} from '../../renderer.ts'
import { haproxyTlsListeners } from '../../shared/certificates/haproxy-listeners.ts'
import { listPveproxyHttpCertificates } from '../../shared/certificates/pveproxy-uses.ts'
import { formatDidYouMeanHelp } from '../../shared/did-you-mean.ts'
import { proxmoxNodes } from '../nodes.ts'
import type { ProxmoxService } from '../schema.ts'
import { unique } from '../../shared/collections.ts'

type HaproxyPorts = { readonly frontends: Readonly<Record<string, { readonly listen: readonly { port: number }[] }>> }

const at = (...path: readonly string[]) => serviceLabPath('proxmox', 'certificate', ...path)

export function validateWebCertificate(lab: Lab, { certificate }: ProxmoxService): readonly Finding[] {
  if (certificate === undefined) return []
  const names =
    typeof certificate === 'string'
      ? checkCertificateName(lab, certificate)
      : Object.entries(certificate).flatMap(([node, name]) => [
          ...checkNodeName(lab, node),
          ...checkCertificateName(lab, name, node),
        ])
  return [...names, ...checkSharedHttpCertificates(lab)]
}

function checkNodeName(lab: Lab, node: string): readonly Finding[] {
  const nodes = proxmoxNodes(lab).map(({ name }) => name)
  if (nodes.includes(node)) return []
  const help = formatDidYouMeanHelp(node, nodes, 'Proxmox VE node')
  return [keyErrorFinding('unknown-host', at(node), `there is no Proxmox VE node "${node}"`, help)]
}

function checkCertificateName(lab: Lab, name: string, ...path: readonly string[]): readonly Finding[] {
  const names = Object.keys(serviceDefinition<{ readonly certificates: object }>(lab, 'acme')?.certificates ?? {})
  if (names.includes(name)) return []
  const help = formatDidYouMeanHelp(name, names, 'certificate in services/acme.yaml')
  return [errorFinding('unknown-certificate', at(...path), `services/acme.yaml has no certificate "${name}"`, help)]
}

/** HAProxy answers the challenges of every host's orders, but a node without it answers only during its own. */
function checkSharedHttpCertificates(lab: Lab): readonly Finding[] {
  const frontends = Object.values(serviceDefinition<HaproxyPorts>(lab, 'haproxy')?.frontends ?? {})
  if (frontends.some(({ listen }) => listen.some(({ port }) => port === 80))) return []
  const uses = listPveproxyHttpCertificates(lab)
  return unique(uses.map(({ certificate }) => certificate)).flatMap((name) => {
    const nodes = uses.filter(({ certificate }) => certificate === name).map(({ host }) => host)
    if (nodes.length < 2 || haproxyTlsListeners(lab).some(({ certificate }) => certificate === name)) return []
    const message = `${nodes.join(', ')} cannot all order "${name}" by the HTTP challenge, because a name leads to only one of them`
    const example = nodes.map((node) => `${node}: ${node}`).join(', ')
    const help = `define one certificate for each node and write "certificate: { ${example} }", or add "dns:" to the certificate`
    return [errorFinding('challenge-unanswered', at(), message, help)]
  })
}
