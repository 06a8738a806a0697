/** Installs an ACME certificate for pveproxy. The acme service orders and renews it. */
import {
  noEffect,
  serviceLabPath,
  serviceDefinition,
  type HostEffect,
  type ManagedFile,
  type Part,
  type Probe,
  type Flow,
  type Lab,
  type PerHost,
} from '../../renderer.ts'
import {
  acmeStateFolder,
  pveproxyInstallScript,
  listPveproxyHttpCertificates,
  haproxyTlsListeners,
} from '../../shared/certificates.ts'
import { defineProbe, definePart, defineFile } from '../../shared/model/defaults.ts'
import { layers } from '../../shared/model/part.ts'
import { formatDidYouMean } from '../../shared/did-you-mean.ts'
import type { ProxmoxService } from '../schema.ts'
import type { Reporter } from '../../shared/model/findings.ts'
import { proxmoxNodeNames } from '../definition.ts'
import script from './pveproxy-certificate.sh'

const scriptOrCopy = `"\${QUORATE_ROOT-}${pveproxyInstallScript}" "\${QUORATE_ROOT-}/var/lib/quorate/pveproxy-certificate.sh"`

/** The same command deploys, removes and rolls back, because the script follows the files that are in place. */
const applyCertificate: HostEffect = {
  ...noEffect,
  // Starting pvenode and reloading pveproxy can take 11 s on a busy node.
  maxSeconds: 30,
  acts: [{ run: ['sh', '-c', `for script in ${scriptOrCopy}; do [ ! -e "$script" ] || exec sh "$script"; done`] }],
}

/** pve-daily-update.timer would replace the certificate if the node has ACME domains (pve-manager, bin/pveupdate). */
const hasNoAcmeDomains: Probe = defineProbe({
  title:
    'Proxmox VE orders no certificate for this node itself (if it does, remove the domains under System > Certificates > ACME, or "certificate" from services/proxmox.yaml)',
  run: ['sh', '-c', `! grep -sE '^(acmedomain[0-9]+:|acme:.*domains=)' "\${QUORATE_ROOT-}/etc/pve/local/config"`],
})

export function renderWebCertificatePart(certificate: string): Part {
  return definePart({
    id: 'proxmox.certificate',
    layer: layers.applications,
    files: [
      file(pveproxyInstallScript, script.text),
      file('/etc/quorate/pveproxy-certificate.conf', `${acmeStateFolder(certificate)}\n`),
    ],
    onRemove: applyCertificate,
    afterwards: "the web interface has its earlier certificate again, or Proxmox VE's own",
    check: [hasNoAcmeDomains],
  })
}

function file(path: string, text: string): ManagedFile {
  const from = [serviceLabPath('proxmox', 'certificate')]
  return defineFile({ path, text: [text], from, onChange: applyCertificate })
}

/** Authorities validate from addresses that they do not publish. */
export function httpChallengeFlows(lab: Lab): readonly Flow[] {
  const to = listPveproxyHttpCertificates(lab).map(({ host }) => host)
  if (to.length === 0) return []
  return [{ title: 'ACME HTTP challenge', from: null, network: null, to, traffic: [{ protocol: 'tcp', ports: [80] }] }]
}

type HaproxyPorts = { readonly frontends: Readonly<Record<string, { readonly listen: readonly { port: number }[] }>> }

export function checkWebCertificate(report: Reporter, { certificate }: ProxmoxService, lab: Lab): void {
  if (certificate === undefined) return
  if (typeof certificate === 'string') checkCertificateName(report, lab, certificate)
  else checkCertificatesByNode(report, lab, certificate)
  checkSharedHttpCertificates(report, lab)
}

function checkCertificatesByNode(report: Reporter, lab: Lab, certificates: PerHost<string>): void {
  const nodes = proxmoxNodeNames(lab)
  for (const [node, name] of Object.entries(certificates)) {
    if (!nodes.includes(node)) {
      const help = formatDidYouMean(node, nodes, 'Proxmox VE node')
      report.at(node).keyError('unknown-host', `there is no Proxmox VE node "${node}"`, help)
    }
    checkCertificateName(report.at(node), lab, name)
  }
}

function checkCertificateName(report: Reporter, lab: Lab, name: string): void {
  const names = Object.keys(serviceDefinition<{ readonly certificates: object }>(lab, 'acme')?.certificates ?? {})
  if (names.includes(name)) return
  const help = formatDidYouMean(name, names, 'certificate in services/acme.yaml')
  report.error('unknown-certificate', `services/acme.yaml has no certificate "${name}"`, help)
}

/** HAProxy answers the challenges of every host's orders, but a node without it answers only during its own. */
function checkSharedHttpCertificates(report: Reporter, lab: Lab): void {
  const frontends = Object.values(serviceDefinition<HaproxyPorts>(lab, 'haproxy')?.frontends ?? {})
  if (frontends.some(({ listen }) => listen.some(({ port }) => port === 80))) return
  for (const [name, uses] of Map.groupBy(listPveproxyHttpCertificates(lab), ({ certificate }) => certificate)) {
    const nodes = uses.map(({ host }) => host)
    if (nodes.length < 2 || haproxyTlsListeners(lab).some(({ certificate }) => certificate === name)) continue
    const message = `${nodes.join(', ')} cannot all order "${name}" by the HTTP challenge, because a name leads to only one of them`
    const example = nodes.map((node) => `${node}: ${node}`).join(', ')
    const help = `define one certificate for each node and write "certificate: { ${example} }", or add "dns:" to the certificate`
    report.error('challenge-unanswered', message, help)
  }
}
