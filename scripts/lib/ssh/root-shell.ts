/**
 * The command that starts a root shell which reads its script from stdin. Users other than root need a sudo rule for
 * exactly `/bin/sh -s`. Without one the shell runs unprivileged, and the host script reports that. A simulated host
 * needs no sudo, because its root is a folder that the user owns.
 */
export function rootShellCommand({ user }: { readonly user: string }): string {
  return user === 'root' ? 'sh -s' : `sh -c '${sudoScript}'`
}

/** The user's login shell parses this first. csh allows neither a line break nor "!" between single quotes. */
const sudoScript =
  'if [ -z "$QUORATE_ROOT" ] && sudo -n -l /bin/sh -s >/dev/null 2>&1; then exec sudo -n /bin/sh -s; else exec sh -s; fi'
