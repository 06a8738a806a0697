import type { QuorumDevice } from '../../../renderers/renderer.ts'
import type { LabRendering, SshRoute } from './rendering.ts'

/** A quorum device that is a lab host is reached like any other host. */
export function quorumDeviceSshRoute({ hosts }: LabRendering, { host, address, ssh }: QuorumDevice): SshRoute {
  return hosts[host]?.way ?? { addresses: [address], ...ssh, via: [] }
}
