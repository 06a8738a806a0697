/** What lab/services/power.yaml holds, by schema.json beside this file; written by npm run schema. */
export type PowerService = {
  readonly switchOn: { readonly [name: string]: string }
  readonly waitForNodes?: string
  readonly rearmHa?: boolean
}
