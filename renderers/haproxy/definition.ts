import type { HaproxyService } from './schema.ts'

export type HaproxyMode = NonNullable<HaproxyFrontendDefinition['mode']>

export type HaproxyFrontendDefinition = HaproxyService['frontends'][string]

export type HaproxyListenDefinition = HaproxyFrontendDefinition['listen'][number]

export type HaproxyBackendDefinition = HaproxyService['backends'][string]

export type HaproxyServerDefinition = HaproxyBackendDefinition['servers'][string]

/** Each value includes its unit. */
export type HaproxyTimeouts = Readonly<
  Record<'connect' | 'client' | 'server' | 'request' | 'tunnel' | 'reload', string>
>

export const haproxyMetricsPort = 8404
