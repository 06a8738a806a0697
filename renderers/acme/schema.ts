/** What lab/services/acme.yaml holds, by schema.json beside this file; written by npm run schema. */
export type AcmeService = {
  readonly email: string
  readonly agreeToTerms: boolean
  readonly directory?: string
  readonly caFile?: string
  readonly certificates: { readonly [name: string]: { readonly names: readonly string[]; readonly dns?: string } }
  readonly dns?: { readonly [name: string]: {} }
}
