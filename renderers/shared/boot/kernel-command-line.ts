/** Reads the root= parameter from the files that make up the kernel command line. */

export const kernelCommandLinePath = '/etc/kernel/cmdline'

/** Whether grub-mkconfig reads the file as part of its settings. */
export function isGrubDefaultsPath(path: string): boolean {
  return /^\/etc\/default\/grub(?:\.d\/[^/]+\.cfg)?$/.test(path)
}

/** Returns the last root=, which is the one that counts, or null if there is none. */
export function findRootParameter(commandLine: string): string | null {
  const words = commandLine.replaceAll(/^\s*#.*|"/gm, '').split(/\s+/)
  return words.findLast((word) => /^root=./.test(word)) ?? null
}

/** Follows the assignments in GRUB's settings, given in reading order, without running them. */
export function grubCommandLine(texts: readonly string[]): string {
  const variables = new Map<string, string>()
  const assignments = texts
    .join('\n')
    .replaceAll('\\\n', '')
    .matchAll(/^[ \t]*(?:export +)?(\w+)=((?:"[^"]*"|'[^']*'|[^\s"';])*)/gm)
  for (const [, name = '', value = ''] of assignments) {
    const expanded = value.replaceAll(/\$(?:(\w+)|\{(\w+)[^}]*\})/g, (_, plain?: string, braced?: string) =>
      value.startsWith("'") ? '' : `${variables.get(plain ?? braced ?? '') ?? ''} `,
    )
    variables.set(name, expanded.replaceAll(/["']/g, ''))
  }
  return ['GRUB_CMDLINE_LINUX', 'GRUB_CMDLINE_LINUX_DEFAULT'].map((name) => variables.get(name) ?? '').join(' ')
}
