/** What lab/services/acme.yaml holds, by schema.json beside this file; written by npm run schema. */
export type AcmeService = {
  readonly email: string
  readonly agreeToTerms: boolean
  readonly directory?: string
  readonly caFile?: string
  readonly certificates: { readonly [name: string]: { readonly names: readonly string[]; readonly dns?: string } }
  readonly dns?: {
    readonly [name: string]: {
      readonly cloudflare?: { readonly api?: string }
      readonly rfc2136?: {
        readonly server: string
        readonly port?: number
        readonly key: string
        readonly algorithm?: 'hmac-md5' | 'hmac-sha1' | 'hmac-sha224' | 'hmac-sha256' | 'hmac-sha384' | 'hmac-sha512'
      }
      readonly script?: {
        readonly file: string
        readonly secret?: boolean
        readonly packages?: { readonly [name: string]: string }
      }
      readonly waitSeconds?: number
      readonly nameServers?: readonly string[]
    }
  }
}
