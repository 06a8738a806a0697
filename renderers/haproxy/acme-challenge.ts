/**
 * HAProxy answers the HTTP challenges of ACME certificates without any state, because the answer is the token followed
 * by the thumbprint of the account's key (RFC 8555, section 8.3). So any instance can answer for any other.
 */
import { errorFinding, serviceLabPath, type Finding, type Lab } from '../renderer.ts'
import { acmeCertificate } from '../shared/certificates/acme-certificates.ts'
import { unique } from '../shared/collections.ts'
import type { HaproxyFrontendDefinition, HaproxyListenDefinition } from './definition.ts'
import type { HaproxyService } from './schema.ts'

const challengePort = 80
/** The schema allows no dot in the names of other frontends. */
const challengeFrontendName = 'quorate.acme'

/** Returns the DNS names that are validated by HTTP, sorted. Challenges for other names still go to the backends. */
export function httpChallengeNames(lab: Lab, service: HaproxyService): readonly string[] {
  const names = allListenEntries(service).flatMap((listen) => httpValidatedNames(lab, listen))
  return unique(names).toSorted()
}

/** Returns the lab's frontends, plus one for the addresses on which nothing else would receive the challenges. */
export function frontendsWithChallengeListeners(lab: Lab, service: HaproxyService): HaproxyService['frontends'] {
  const entries = allListenEntries(service)
  const taken = new Set(entries.filter(({ port }) => port === challengePort).map(addressKey))
  const missing = entries.filter((entry) => httpValidatedNames(lab, entry).length > 0 && !taken.has(addressKey(entry)))
  if (missing.length === 0) return service.frontends
  const listen = [...new Map(missing.map((entry) => [addressKey(entry), entry]))]
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([, { network, address = 'own' }]) => ({ network, address, port: challengePort }))
  return { ...service.frontends, [challengeFrontendName]: { listen } }
}

/** Reports frontends that occupy the challenge's port, but cannot answer plain HTTP there. */
export function validateChallengeListeners(lab: Lab, service: HaproxyService): readonly Finding[] {
  const entriesWithChallenge = allListenEntries(service).filter((entry) => httpValidatedNames(lab, entry).length > 0)
  return Object.entries(service.frontends).flatMap(([name, frontend]) =>
    frontend.listen.flatMap((entry, index) => {
      const blocked = entriesWithChallenge.find((other) => addressKey(other) === addressKey(entry))
      if (blocked === undefined || entry.port !== challengePort || servesPlainHttp(frontend, entry)) return []
      const at = serviceLabPath('haproxy', 'frontends', name, 'listen', index, 'port')
      const message = `the certificate "${blocked.certificate}" needs port ${challengePort} for its HTTP challenge, but "${name}" uses ${frontend.mode === 'tcp' ? 'tcp mode' : 'TLS'} there`
      const help = `use http mode without a certificate on port ${challengePort}, or add "dns:" to the certificate in services/acme.yaml`
      return [errorFinding('challenge-port-taken', at, message, help)]
    }),
  )
}

function servesPlainHttp({ mode }: HaproxyFrontendDefinition, { certificate }: HaproxyListenDefinition): boolean {
  return mode !== 'tcp' && certificate === undefined
}

function httpValidatedNames(lab: Lab, { certificate }: HaproxyListenDefinition): readonly string[] {
  const found = certificate === undefined ? null : acmeCertificate(lab, certificate)
  return found === null || found.dns !== undefined ? [] : found.names
}

function allListenEntries({ frontends }: HaproxyService): readonly HaproxyListenDefinition[] {
  return Object.values(frontends).flatMap(({ listen }) => listen)
}

function addressKey({ network, address = 'own' }: HaproxyListenDefinition): string {
  return `${network} ${address}`
}
