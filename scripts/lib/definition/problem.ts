/** An error or warning in the lab's files, with its position and a suggested fix. */

export interface Problem {
  readonly severity: 'error' | 'warning'
  /** A stable kebab-case ID, such as "address-outside-network". */
  readonly rule: string
  /** Relative to the repository root, with "/". */
  readonly file: string
  /** Starts at 1. */
  readonly line: number
  /** Starts at 1 and counts characters. */
  readonly column: number
  /** The number of characters that the value occupies on its line, at least 1. */
  readonly length: number
  /** The source line, cut to 120 characters around the column. Empty if the problem has no source line. */
  readonly excerpt: string
  readonly message: string
  readonly help: string
}
