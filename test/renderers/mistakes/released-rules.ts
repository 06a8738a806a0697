/** A released rule keeps its name, because labs name rules in acceptWarnings, and scripts read them from --json. */
import { readFileSync } from 'node:fs'

function readRules(path: string): ReadonlySet<string> {
  return new Set(
    readFileSync(new URL(path, import.meta.url), 'utf8')
      .trim()
      .split('\n'),
  )
}

export const rendererRules = readRules('released-rules.txt')
export const definitionRules = readRules('../../definition/released-rules.txt')
