/** What lab/services/apps.yaml holds, by schema.json beside this file; written by npm run schema. */
export type AppsService = {
  readonly [name: string]: {
    readonly hosts: readonly string[]
    readonly path?: string
    readonly project?: string
    readonly secrets?: readonly string[]
    readonly initial?: readonly string[]
    readonly directories?: readonly (
      string | { readonly path: string; readonly owner?: string | number; readonly mode?: string }
    )[]
    readonly save?: readonly string[]
    readonly healthyWithinSeconds?: number
    readonly probe?: readonly {
      readonly title: string
      readonly run: readonly string[]
      readonly exit?: readonly number[]
      readonly stdout?: string
      readonly stderrNot?: string
      readonly withinSeconds?: number
    }[]
  }
}
