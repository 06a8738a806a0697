/** Names a file on a host as "host:path", in messages, options and stored records. */

export interface PathOnHost {
  readonly host: string
  readonly path: string
}

export function formatHostPath({ host, path }: PathOnHost): string {
  return `${host}:${path}`
}

/** Percent-encodes what a shell would interpret. Quotes would not do, because the workflow's input is split at spaces. */
export function encodeHostPathArgument(name: string): string {
  return name.replaceAll(/[ ()[\]{},~#&']/g, (character) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`)
}

/** No path has a percent sign of its own. */
export function decodeHostPathArgument(argument: string): string {
  return argument.replaceAll(/%([2-7][\dA-F])/gi, (_, code: string) => String.fromCharCode(Number.parseInt(code, 16)))
}
