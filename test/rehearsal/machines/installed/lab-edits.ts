/** A second commit for the lab in this folder. It cannot be in the first, because pebble's root is new in each run. */
import type { LabEdit } from '../../edited-lab.ts'
import { authorityAddress } from '../acme/lab-edits.ts'
import { pebbleDirectoryUrl } from '../acme/pebble.ts'

export const withCertificate: readonly LabEdit[] = [
  [
    'services/acme.yaml',
    null,
    `email: admin@example.com
agreeToTerms: true
directory: ${pebbleDirectoryUrl(authorityAddress)}
certificates:
  site: { names: [site.example.com] }
`,
  ],
  [
    'services/haproxy.yaml',
    'backends:\n',
    `  site: { listen: [{ network: public, port: 80 }, { network: public, port: 443, certificate: site }], backend: exporter }
backends:
  exporter: { network: cluster, port: 9100, servers: { n3: {} } }
`,
  ],
]
