import type { ProxmoxService } from './schema.ts'

export type Datacenter = NonNullable<ProxmoxService['datacenter']>

export type Storage = NonNullable<ProxmoxService['storage']>[string]

export type Realm = NonNullable<ProxmoxService['realms']>[string]

export type Access = NonNullable<ProxmoxService['access']>[number]

export type Ha = NonNullable<ProxmoxService['ha']>

export type Resource = Ha['resources'][string]

export type Placement = NonNullable<Ha['placement']>[string]

export type GuestOptions = NonNullable<ProxmoxService['guests']>[string]
