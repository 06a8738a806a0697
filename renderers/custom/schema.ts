/** What lab/services/custom.yaml holds, by schema.json beside this file; written by npm run schema. */
export type CustomService = {
  readonly [name: string]: {
    readonly title?: string
    readonly hosts: readonly string[]
    readonly layer?: 'monitoring' | 'names' | 'router' | 'vpn' | 'access' | 'interfaces'
    readonly files?: readonly (
      | string
      | {
          readonly path: string
          readonly mode?: string
          readonly owner?: string | number
          readonly secrets?: readonly string[]
        }
    )[]
    readonly packages?: readonly string[] | { readonly [name: string]: string }
    readonly directories?: readonly (
      string | { readonly path: string; readonly owner?: string | number; readonly mode?: string }
    )[]
    readonly check?: readonly {
      readonly title: string
      readonly run: readonly string[]
      readonly exit?: readonly number[]
      readonly stdout?: string
      readonly stderrNot?: string
      readonly withinSeconds?: number
    }[]
    readonly onChange?: readonly (
      | { readonly unit: string; readonly do: 'enable' | 'start' | 'reload' | 'restart' | 'stop' | 'disable' }
      | { readonly run: readonly string[] }
    )[]
    readonly onRemove?: readonly (
      | { readonly unit: string; readonly do: 'enable' | 'start' | 'reload' | 'restart' | 'stop' | 'disable' }
      | { readonly run: readonly string[] }
    )[]
    readonly interrupts?: readonly string[]
    readonly needs?: readonly string[]
    readonly maxSeconds?: number
    readonly probe?: readonly {
      readonly title: string
      readonly run: readonly string[]
      readonly exit?: readonly number[]
      readonly stdout?: string
      readonly stderrNot?: string
      readonly withinSeconds?: number
    }[]
    readonly minimum?: number
    readonly soak?: number
  }
}
