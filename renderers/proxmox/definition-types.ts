import type { ProxmoxService } from './schema.ts'

export type DatacenterOptions = NonNullable<ProxmoxService['datacenter']>

export type StorageDefinition = NonNullable<ProxmoxService['storage']>[string]

export type RealmDefinition = NonNullable<ProxmoxService['realms']>[string]

export type AclEntry = NonNullable<ProxmoxService['access']>[number]

export type HaDefinition = NonNullable<ProxmoxService['ha']>

export type HaResource = HaDefinition['resources'][string]

export type HaPlacement = NonNullable<HaDefinition['placement']>[string]

export type GuestOptions = NonNullable<ProxmoxService['guests']>[string]
