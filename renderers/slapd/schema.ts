/** What lab/services/slapd.yaml holds, by schema.json beside this file; written by npm run schema. */
export type SlapdService = {
  readonly hosts: readonly string[]
  readonly network: string
  readonly base: string
  readonly verify?: boolean
  readonly readers?: { readonly [name: string]: string }
}
