import { test } from 'uvu'
import { defineMistakeTests } from './define-tests.ts'

defineMistakeTests('conflicts')

test.run()
