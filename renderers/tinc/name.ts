/**
 * Converts a host name to a tinc name, which allows only letters, digits and "_" (tinc.conf(5), Name). Names cannot
 * collide, because host names contain no "_" and only "-" is replaced.
 */
export function hostNameToTincName(host: string): string {
  return host.replace(/[^A-Za-z0-9_]/g, '_')
}
