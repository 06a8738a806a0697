import type { Flow, Lab } from '../../renderer.ts'
import { listPveproxyHttpCertificates } from '../../shared/certificates/pveproxy-uses.ts'

/** Authorities validate from addresses that they do not publish. */
export function httpChallengeFlows(lab: Lab): readonly Flow[] {
  const to = listPveproxyHttpCertificates(lab).map(({ host }) => host)
  if (to.length === 0) return []
  return [{ title: 'ACME HTTP challenge', from: null, network: null, to, traffic: [{ protocol: 'tcp', ports: [80] }] }]
}
