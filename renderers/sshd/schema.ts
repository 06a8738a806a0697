/** What lab/services/sshd.yaml holds, by schema.json beside this file; written by npm run schema. */
export type SshdService = {
  readonly hosts: readonly string[]
  readonly listen?: readonly string[]
  readonly users?: readonly string[]
  readonly rootLogin?: boolean
  readonly passwords?: boolean
  readonly keys?: {
    readonly [name: string]: readonly (string | { readonly key: string; readonly hosts: readonly string[] })[]
  }
}
