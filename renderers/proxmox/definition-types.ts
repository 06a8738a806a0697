import type { ProxmoxService } from './schema.ts'

export type PveDatacenterOptions = NonNullable<ProxmoxService['datacenter']>

export type PveStorageDefinition = NonNullable<ProxmoxService['storage']>[string]

export type PveRealmDefinition = NonNullable<ProxmoxService['realms']>[string]

export type PveAclEntry = NonNullable<ProxmoxService['access']>[number]

export type PveHaDefinition = NonNullable<ProxmoxService['ha']>

export type PveHaResource = PveHaDefinition['resources'][string]

export type HaNodePlacementRule = NonNullable<PveHaDefinition['placement']>[string]

export type PveGuestOptionsDefinition = NonNullable<ProxmoxService['guests']>[string]
