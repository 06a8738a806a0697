import type { Host, Lab } from './lab.ts'

/** The user that quorate logs in as. A guest that it creates has only root, or its cloud-init user. */
export function findLoginUser({ management }: Pick<Lab, 'management'>, { guest }: Pick<Host, 'guest'>): string {
  if (guest?.create === undefined || guest.create.existing === true || guest.os === 'other') return management.user
  return String(guest.create.options?.['ciuser'] ?? 'root')
}
