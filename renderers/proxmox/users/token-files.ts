/** Renders the values of the lab's API tokens. */
import { noEffect, serviceLabPath, type FileContent, type ManagedFile } from '../../renderer.ts'
import type { PveTokenSecret } from './accounts.ts'

/** Lets `drift` notice a regenerated token without the lab's secrets. */
const deployedCopy = '/etc/pve/priv/quorate-tokens.cfg'

/** No API call sets a token's value, but pmxcfs only looks for its line in token.cfg (pve-cluster 9.1.6, server.c). */
export function renderPveTokenFiles(tokens: readonly PveTokenSecret[]): readonly ManagedFile[] {
  if (tokens.length === 0) return []
  const text = tokens.flatMap(({ id, secret }): FileContent => [
    `${id} `,
    { secret, kind: 'text', half: 'whole', format: 'uuid' },
    '\n',
  ])
  const file = {
    mode: '0600',
    owner: 'root:www-data',
    store: 'pmxcfs',
    text,
    from: [serviceLabPath('proxmox', 'users')],
    onChange: noEffect,
    stays: 'unless-taken-out',
  } as const
  return [
    { ...file, path: deployedCopy },
    { ...file, path: '/etc/pve/priv/token.cfg', own: { by: 'tokens', deployedCopy } },
  ]
}
