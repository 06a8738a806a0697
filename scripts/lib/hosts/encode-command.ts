/** Encodes a command as non-empty, tab-separated fields, the format that the host script and as-host.sh read. */

/**
 * An argument that is empty or contains a tab or newline does not fit in a field. It is sent in base64, and a shell on
 * the host decodes it.
 */
export function encodeArgv(argv: readonly string[]): readonly string[] {
  if (!argv.some(needsEncoding)) return argv
  const words = argv.map((arg) => (needsEncoding(arg) ? base64Prefix + Buffer.from(arg).toString('base64') : arg))
  return ['/bin/sh', '-c', decodeAndExecScript, 'sh', ...words]
}

const base64Prefix = 'base64:'

function needsEncoding(arg: string): boolean {
  return arg === '' || arg.startsWith(base64Prefix) || /[\u0000-\u001f\u007f]/.test(arg)
}

/** Command substitution strips trailing newlines. The appended x preserves them. */
const decodeAndExecScript = [
  'for word; do shift;',
  `case $word in ${base64Prefix}*) word=$(printf %s "\${word#*:}" | base64 -d; printf x); word=\${word%x} ;; esac;`,
  'set -- "$@" "$word"; done; exec "$@"',
].join(' ')
