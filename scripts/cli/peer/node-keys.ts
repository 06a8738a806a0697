/** Finds the public keys of the nodes that a device connects to. */
import type { ClientProfile } from '../../../renderers/renderer.ts'
import { publicKeyFromFingerprint } from '../../lib/bundle/host-generated-keys.ts'
import type { HostConfigBundle, LabRendering } from '../../lib/bundle/rendering.ts'
import { isX25519Key } from '../../lib/bundle/text.ts'
import { fillSecretAndSerialPlaceholders } from '../../lib/bundle/fill-placeholders.ts'
import { loadSopsSecrets } from '../../lib/secrets/sources.ts'
import { mergeOldAndNewSshRoutes } from '../../lib/ssh/routes.ts'
import { inspectHostsConcurrently, type HostInspectionResults } from '../../lib/hosts/state/survey.ts'
import type { SshAccessOptions } from '../../lib/ssh/trust/access.ts'
import type { HostConnectorAndClock } from '../host-transport.ts'
import { withHosts } from '../../lib/hosts/hosts.ts'

export interface NodePublicKeys {
  /** By node. */
  readonly keys: ReadonlyMap<string, string>
  readonly missing: readonly { readonly node: string; readonly reason: string }[]
}

/** Keys that the nodes generate are read over SSH, and keys that are secrets of the lab are decrypted. */
export async function readNodePublicKeys(
  profiles: readonly ClientProfile[],
  rendering: LabRendering,
  options: SshAccessOptions,
  transport: HostConnectorAndClock,
): Promise<NodePublicKeys> {
  if (profiles.every(({ nodeKey }) => nodeKey.madeOn === undefined)) return decryptKeys(profiles, options.lab)
  const nodes = profiles.map(({ node }) => node)
  const { facts, unreachable } = await inspectNodes(nodes, rendering, options, transport)
  const keys = new Map(
    profiles.flatMap(({ node, nodeKey }) => {
      const key = findDeployedPublicKey(facts.get(node)?.manifest ?? null, nodeKey.secret)
      return key === null ? [] : [[node, key] as const]
    }),
  )
  const describe = (node: string) =>
    unreachable.has(node)
      ? `${unreachable.get(node)}. When it responds, run this command again with  --host ${node}`
      : 'it has no key for peers yet. Run  quorate deploy --apply  first'
  return { keys, missing: nodes.filter((node) => !keys.has(node)).map((node) => ({ node, reason: describe(node) })) }
}

async function decryptKeys(profiles: readonly ClientProfile[], labFolder: string): Promise<NodePublicKeys> {
  const declared = profiles.map(({ nodeKey: { secret, kind } }) => [secret, { kind, fingerprint: '' }] as const)
  const secrets = await loadSopsSecrets(labFolder, Object.fromEntries(declared))
  const keys = profiles.map(
    ({ node, nodeKey }) => [node, fillSecretAndSerialPlaceholders([nodeKey], secrets, {})] as const,
  )
  return { keys: new Map(keys), missing: [] }
}

async function inspectNodes(
  nodes: readonly string[],
  rendering: LabRendering,
  options: SshAccessOptions,
  { connect, clock }: HostConnectorAndClock,
): Promise<HostInspectionResults> {
  const routes = mergeOldAndNewSshRoutes(rendering, {})
  return await withHosts(routes, { connect: await connect(routes, options), clock }, ({ session }) =>
    inspectHostsConcurrently(session, { ...rendering, hosts: {} }, nodes),
  )
}

/** The manifest has the key that the interface uses. A newer key takes effect only when a deployment accepts it. */
function findDeployedPublicKey(manifest: HostConfigBundle | null, id: string): string | null {
  const files = manifest?.parts.flatMap((part) => part.files) ?? []
  const key = publicKeyFromFingerprint(files.find(({ secrets }) => Object.hasOwn(secrets, id))?.secrets[id] ?? '')
  return key !== null && isX25519Key(key) ? key : null
}
