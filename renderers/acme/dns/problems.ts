import {
  errorFinding,
  keyErrorFinding,
  serviceLabPath,
  warningFinding,
  type Finding,
  type Lab,
} from '../../renderer.ts'
import { formatDidYouMeanHelp } from '../../shared/did-you-mean.ts'
import { isIpAddress } from '../../shared/network/subnet.ts'
import type { AcmeService } from '../schema.ts'
import type { DnsProvider } from './settings.ts'

const providerTypes = ['cloudflare', 'rfc2136', 'script'] as const

export function validateDnsProviders(lab: Lab, service: AcmeService): readonly Finding[] {
  return Object.entries(service.dns ?? {}).flatMap(([name, provider]) => [
    ...checkType(name, provider),
    ...checkAddresses(name, provider),
    ...checkApi(name, provider),
    ...checkScript(lab, name, provider),
  ])
}

function checkType(name: string, provider: DnsProvider): readonly Finding[] {
  const types = providerTypes.filter((type) => provider[type] !== undefined)
  if (types.length === 1) return []
  const message = `the DNS provider "${name}" has ${types.length === 0 ? 'no type' : types.join(' and ')}`
  const help = 'set exactly one of cloudflare, rfc2136 and script'
  return [keyErrorFinding('dns-provider-type', serviceLabPath('acme', 'dns', name), message, help)]
}

function checkAddresses(name: string, { rfc2136, nameServers = [] }: DnsProvider): readonly Finding[] {
  const isNumeric = rfc2136 !== undefined && /^[\d.]+$|:/.test(rfc2136.server)
  const addresses = [
    ...nameServers.map((address, index) => ({ address, path: ['nameServers', index] })),
    ...(isNumeric ? [{ address: rfc2136.server, path: ['rfc2136', 'server'] }] : []),
  ]
  return addresses
    .filter(({ address }) => !isIpAddress(address))
    .map(({ address, path }) => {
      const at = serviceLabPath('acme', 'dns', name, ...path)
      const help = 'write an address such as 192.0.2.53 or 2001:db8::53, without a port'
      return errorFinding('bad-address', at, `"${address}" is not an IP address`, help)
    })
}

function checkApi(name: string, { cloudflare }: DnsProvider): readonly Finding[] {
  const api = cloudflare?.api
  if (api === undefined || /^https:|^http:\/\/(?:127(?:\.\d+){3}|\[::1\])(?:[:/]|$)/.test(api)) return []
  const at = serviceLabPath('acme', 'dns', name, 'cloudflare', 'api')
  const message = `the API token would be sent to ${api} unencrypted`
  return [warningFinding('dns-api-unencrypted', at, message, 'use https://, or remove api')]
}

function checkScript({ files }: Lab, name: string, { script }: DnsProvider): readonly Finding[] {
  if (script === undefined) return []
  const at = serviceLabPath('acme', 'dns', name, 'script', 'file')
  const path = `lab/files/${script.file}`
  if (!Object.hasOwn(files, script.file)) {
    const help = formatDidYouMeanHelp(script.file, Object.keys(files), 'file in lab/files/')
    return [errorFinding('source-missing', at, `there is no file ${path}`, help)]
  }
  if (/^#! ?\/[^\r\n]+\n/.test(files[script.file] ?? '')) return []
  const help = 'start it with a line such as "#!/bin/sh", and save it with Unix line endings'
  return [errorFinding('dns-script-interpreter', at, `${path} cannot be run, because it has no valid #! line`, help)]
}
