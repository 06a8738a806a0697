/** user.cfg → groups, roles, pools and who may do what. The people themselves, and their tokens, stay as they are. */
import type { Lab } from '../../renderer.ts'
import type { Access } from '../definition.ts'
import { itemsOf } from './read-meaning.ts'
import type { TextFile } from './read-sections.ts'
import type { Found } from './read.ts'
import type { ProxmoxService } from '../schema.ts'

type Add = (service: ProxmoxService) => ProxmoxService | null

export function foundUsers({ path, text }: TextFile, lab: Lab): readonly Found[] {
  const lines = text.split('\n').map((raw, index) => ({ raw, line: index + 1, kind: raw.split(':')[0]?.trim() ?? '' }))
  // In the order of `kinds`: what is named comes before what names it.
  return Object.entries(kinds).flatMap(([name, read]) =>
    lines.flatMap(({ raw, line, kind }): readonly Found[] => {
      if (kind !== name) return []
      const fields = raw.split(':').map((field) => field.trim())
      const { what, add } = read(fields.slice(1), lab)
      return [{ path, line, what, record: raw, into: add }]
    }),
  )
}

const kinds = { group, role, pool, acl } as const

function group([name = '', members = '', comment = '']: readonly string[]): { what: string; add: Add } {
  const value = { ...(comment === '' ? {} : { comment }), ...(members === '' ? {} : { members: itemsOf(members) }) }
  return {
    what: `the group "${name}"`,
    add: (service) => ({ ...service, groups: { ...service.groups, [name]: value } }),
  }
}

function role([name = '', privileges = '']: readonly string[]): { what: string; add: Add } {
  return {
    what: `the role "${name}"`,
    add: (service) => ({ ...service, roles: { ...service.roles, [name]: itemsOf(privileges) } }),
  }
}

function pool(fields: readonly string[], lab: Lab): { what: string; add: Add } {
  const [name = '', comment = '', ids = '', storage = ''] = fields
  const guests = itemsOf(ids).map((id) => guestOf(lab, id))
  const value = {
    ...(comment === '' ? {} : { comment }),
    ...(ids === '' ? {} : { guests: guests.flatMap((guest) => guest ?? []) }),
    ...(storage === '' ? {} : { storage: itemsOf(storage) }),
  }
  return {
    what: `the pool "${name}"`,
    add: (service) => (guests.includes(null) ? null : { ...service, pools: { ...service.pools, [name]: value } }),
  }
}

function acl([propagate = '', path = '', who = '', roles = '']: readonly string[]): { what: string; add: Add } {
  const names = itemsOf(who)
  const groups = names.filter((name) => name.startsWith('@')).map((name) => name.slice(1))
  const users = names.filter((name) => !name.startsWith('@'))
  const access: Access = {
    path,
    ...(groups.length === 0 ? {} : { groups }),
    ...(users.length === 0 ? {} : { users }),
    roles: itemsOf(roles),
    ...(propagate === '0' ? { propagate: false } : {}),
  }
  return {
    what: `who has roles on "${path}"`,
    add: (service) => ({ ...service, access: [...(service.access ?? []), access] }),
  }
}

/** The name of the guest with this VMID; null where the lab has none. */
export function guestOf(lab: Lab, vmid: string): string | null {
  return Object.values(lab.hosts).find(({ guest }) => String(guest?.vmid) === vmid)?.name ?? null
}
