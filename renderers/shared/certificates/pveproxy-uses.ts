/** Which Proxmox VE nodes use which ACME certificates for their web interface. */
import { listNodes, runsProxmox, serviceDefinition, type Lab } from '../model/lab.ts'
import { acmeCertificate } from './acme-certificates.ts'

export type PveproxyCertificate = {
  readonly host: string
  readonly certificate: string
}

type ProxmoxCertificates = { readonly certificate?: string | Readonly<Record<string, string>> }

export const pveproxyInstallScript = '/etc/quorate/pveproxy-certificate.sh'

/** Includes names that services/acme.yaml does not have. */
export function listPveproxyCertificates(lab: Lab): readonly PveproxyCertificate[] {
  const chosen = serviceDefinition<ProxmoxCertificates>(lab, 'proxmox')?.certificate
  if (chosen === undefined) return []
  const byNode = new Map(typeof chosen === 'string' ? [] : Object.entries(chosen))
  return listNodes(lab)
    .filter(runsProxmox)
    .flatMap(({ name }) => {
      const certificate = typeof chosen === 'string' ? chosen : byNode.get(name)
      return certificate === undefined ? [] : [{ host: name, certificate }]
    })
}

/** Returns those that are ordered by the HTTP challenge. */
export function listPveproxyHttpCertificates(lab: Lab): readonly PveproxyCertificate[] {
  return listPveproxyCertificates(lab).filter(({ certificate }) => {
    const definition = acmeCertificate(lab, certificate)
    return definition !== null && definition.dns === undefined
  })
}
