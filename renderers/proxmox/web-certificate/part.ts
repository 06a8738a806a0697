/** Renders the script that installs an ACME certificate for pveproxy. The acme service orders and renews it. */
import { noEffect, serviceLabPath, type HostEffect, type ManagedFile, type Part, type Probe } from '../../renderer.ts'
import { acmeStateFolder } from '../../shared/certificates/acme-certificates.ts'
import { pveproxyInstallScript } from '../../shared/certificates/pveproxy-uses.ts'
import { defineProbe, definePart, defineFile } from '../../shared/model/defaults.ts'
import { layers } from '../../shared/model/part.ts'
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
