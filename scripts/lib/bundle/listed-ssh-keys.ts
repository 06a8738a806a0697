import { asMap } from '../../../renderers/shared/collections.ts'
import type { SshKeysByUser } from '../../../renderers/shared/ssh-keys.ts'
import type { HostConfigBundle } from './rendering.ts'

/** The keys that the lab lists for a host, from its rendering or from its manifest. */
export function readListedSshKeys(bundle: Pick<HostConfigBundle, 'services'> | null | undefined): SshKeysByUser {
  return asMap(asMap(bundle?.services['sshd']?.settings)['keys']) as SshKeysByUser
}
