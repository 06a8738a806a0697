/** Generates the site of a loaded lab, for `site` and `demo`. */
import { resolve } from 'node:path'
import { analyzeFailureScenarios } from '../lib/analysis/analyze-failures.ts'
import type { ValidLab } from '../lib/bundle/load-lab.ts'
import { unusedAcceptanceRule } from '../lib/definition/accepted-warnings.ts'
import { buildLabRequirementReports } from '../lib/review/text/requirements-text.ts'
import { generateDocsSitePages, type DocsSiteHtmlFile } from '../lib/site/generate-pages.ts'
import type { SiteData } from '../lib/site/site-data.ts'
import { writeDocsSiteAtomically } from '../lib/site/write-site.ts'
import type { LabLocation } from './lab-folder.ts'
import { addLateFindings } from './late-findings.ts'

/** Returns the pages that it wrote. Throws a FailureError if `out` contains other files. */
export async function writeLabSite(
  loaded: ValidLab & Omit<LabLocation, 'folder'>,
  extras: Pick<SiteData, 'revision' | 'live' | 'plan' | 'rehearsal'>,
  out: string,
): Promise<readonly DocsSiteHtmlFile[]> {
  const { lab, rendering, definition, renderers } = loaded
  const { evaluated, definition: checked } = await addLateFindings(loaded)
  const pages = generateDocsSitePages({
    ...extras,
    lab,
    title: definition.title,
    rendering,
    renderers,
    problems: [...definition.problems, ...checked.problems.filter(({ rule }) => rule === unusedAcceptanceRule)],
    acceptances: definition.acceptances,
    requirements: buildLabRequirementReports(evaluated, definition.locate),
    failures: analyzeFailureScenarios(lab, rendering, renderers),
    locate: definition.locate,
  })
  await writeDocsSiteAtomically(pages, resolve(out))
  return pages
}
