/** Names a file on a host as "host:path", in messages, options and stored records. */

export interface PathOnHost {
  readonly host: string
  readonly path: string
}

export function formatHostPath({ host, path }: PathOnHost): string {
  return `${host}:${path}`
}
