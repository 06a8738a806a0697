/** The input and the result of the functions that generate the site's pages. */
import type { Finding, Lab, Renderer } from '../../../renderers/renderer.ts'
import type { LabRendering } from '../bundle/rendering.ts'
import type { Problem } from '../definition/problem.ts'
import type { RequirementReport } from '../review/text/requirements-text.ts'
import type { RolloutPlan } from '../rollout/rollout.ts'
import type { RehearsalReport } from '../rehearsal/report.ts'
import type { WarningAcceptance } from '../definition/accepted-warnings.ts'
import type { FailureImpact } from '../analysis/analyze-failures.ts'
import type { LiveLabState } from './live-state.ts'
import type { Markup } from './markup.ts'

export interface SiteData {
  readonly lab: Lab
  /** The title from lab.yaml, or null if it has none. */
  readonly title: string | null
  /** The repository's revision, such as "a1b2c3d", or null if there is none. */
  readonly revision: string | null
  readonly rendering: LabRendering
  readonly renderers: readonly Renderer[]
  /** Warnings only, because no site is generated for a lab with errors. */
  readonly problems: readonly Problem[]
  readonly acceptances?: readonly WarningAcceptance[]
  readonly requirements: readonly RequirementReport[]
  /** Sorted worst first. */
  readonly failures: readonly FailureImpact[]
  /** Resolves a finding to its file and line. */
  readonly locate: (finding: Finding) => Problem
  /** The state that the hosts reported, or null if they were not queried. */
  readonly live: LiveLabState | null
  /** The rollout plan to show, or null if none was given. A plan without changes is not shown. */
  readonly plan: RolloutPlan | null
  /** The rehearsal report to show, or null if none was given. */
  readonly rehearsal: RehearsalReport | null
}

export interface SitePage {
  readonly file: string
  readonly title: string
  /** The file name of the navigation page that this page belongs under. If absent, the page's own file name is used. */
  readonly navSection?: string
  readonly content: Markup
}
