/** `npm run test:vm -- [--again] [--since COMMIT] [--status] [PATTERN …]` runs the test files of this folder. */
import { launchDirectly, runFilesInTurn } from '../runner/run-in-turn.ts'

await runFilesInTurn(import.meta.dirname, launchDirectly)
