/** What lab/services/groups.yaml holds, by schema.json beside this file; written by npm run schema. */
export type GroupsService = {
  readonly [name: string]: {
    readonly guests?: readonly string[]
    readonly minimum: number
    readonly probe: {
      readonly port: number
      readonly network?: string
      readonly http?: string
      readonly https?: string
      readonly status?: number
    }
  }
}
