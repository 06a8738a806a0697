/** What lab/services/ups.yaml holds, by schema.json beside this file; written by npm run schema. */
export type UpsService = {
  readonly host?: string
  readonly driver?: string
  readonly port?: string
  readonly options?: { readonly [name: string]: string | number | boolean }
  readonly network?: string
  readonly server?: { readonly address: string; readonly port?: number; readonly name?: string; readonly user: string }
  readonly feeds: readonly string[]
  readonly batteryTime: string
  readonly shutdownAfter?: string
}
