/** Parses the routes to single addresses. Pure. */

export interface LiveHostRoute {
  readonly peer: string
  readonly interface: string
}

/** Parses `ip -o route show`. A multipath route gives one entry for each next hop. */
export function parseHostRoutes(output: string): readonly LiveHostRoute[] {
  return [...output.matchAll(/^([\da-f]*[.:][\da-f.:]+)( .*)/gm)].flatMap(([, peer = '', rest = '']) =>
    (rest.match(/(?<= dev )\S+/g) ?? []).map((name) => ({ peer, interface: name })),
  )
}
