import type { HaproxyService } from './schema.ts'

export type HaproxyMode = NonNullable<FrontendDefinition['mode']>

export type FrontendDefinition = HaproxyService['frontends'][string]

export type ListenDefinition = FrontendDefinition['listen'][number]

export type BackendDefinition = HaproxyService['backends'][string]

export type BackendServerDefinition = BackendDefinition['servers'][string]

/** Each value includes its unit. */
export type HaproxyTimeouts = Readonly<
  Record<'connect' | 'client' | 'server' | 'request' | 'tunnel' | 'reload', string>
>

export const haproxyMetricsPort = 8404
