import { test } from 'uvu'
import { defineMistakeTests } from './define-tests.ts'

defineMistakeTests('certainty')

test.run()
